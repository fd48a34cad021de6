// `conclave check`: exercises the main features of a running deployment, and prints a report that contains no secrets.

/** @import { Result, Step } from "./step.mjs" */
import { checkAgent } from "../operate/agent_health.mjs";
import { DeploymentClient } from "../operate/deployment_client.mjs";
import { parseAgentName } from "../shared/addresses.mjs";
import { AgentRouteClient } from "../shared/agent_route_client.mjs";
import { EXIT, defineCommand, parseWholeNumber } from "../shared/command_line.mjs";
import { UsageFailure, parseSecureUrl } from "../shared/failure.mjs";
import { VERBOSE_OPTION, enableVerboseLog } from "../shared/log.mjs";
import { manifest } from "../shared/package_contents.mjs";
import { secretFor } from "../shared/secrets.mjs";
import { ConversationSteps } from "./conversation_steps.mjs";
import { EnvelopeSteps } from "./envelope_steps.mjs";
import { DeploymentConnection } from "./connection.mjs";
import { StepFailure, runStep, StepSkipped } from "./step.mjs";

/** The exit status that a shell reports for a command interrupted by Ctrl-C. */
const EXIT_INTERRUPTED = 130;

const DETAILS = `URL is the backend's address, including its prefix. The check authenticates with these environment variables:
  CONCLAVE_CREDENTIAL      An API key or a token. Defaults to the key that \`conclave deploy\` saved in this folder for URL.
  CONCLAVE_COOKIE          For an app with a login: the \`cookie\` header from a test user's browser.
  CONCLAVE_OPERATOR_TOKEN  Needed to check your agent, or if the Registry requires a token to register a name.
                           Defaults to the token saved in this folder for URL.

The check leaves behind two retired devices or two registered names, some envelopes and a file, and lists them in its
report. With --agent, it sends that agent one message, so run it while nobody else is using the agent.

Exits with 0 if no step failed (even if some were skipped), 1 if any step failed, and 130 after Ctrl-C.

Example for the chat template:
  conclave check https://my-app.example.org/conclave --agent assistant`;

const check = defineCommand(
  {
    about: "Tests the main features of a running deployment, and reports timings, failures and how to fix them.",
    argument: "URL",
    options: {
      agent: { type: "string", usage: "--agent NAME", help: "Test webhooks by waking this AgentObject" },
      timeout: { type: "string", usage: "--timeout SECONDS", help: "Timeout for each step [default: 30]" },
      json: { type: "boolean", usage: "--json", help: "Print the report as JSON" },
      verbose: VERBOSE_OPTION,
    },
    details: DETAILS,
  },
  async ({ agent, timeout = "30", json, verbose }, address) => {
    if (verbose) enableVerboseLog();
    const { origin, pathname } = parseSecureUrl(address, "URL");
    const url = origin + pathname.replace(/\/+$/, "");
    const seconds = parseWholeNumber("--timeout", timeout, 600);

    const connection = new DeploymentConnection(url, {
      credential: readSecret("CONCLAVE_CREDENTIAL") ?? secretFor(url, "CONCLAVE_AUTH_API_KEY_app"),
      cookie: readSecret("CONCLAVE_COOKIE"),
    });
    // Do not fall back to the token in .dev.vars: a different local backend would reject it, failing a step that would
    // otherwise be skipped.
    const operatorToken = readSecret("CONCLAVE_OPERATOR_TOKEN") ?? secretFor(url, "CONCLAVE_OPERATOR_TOKEN");
    connection.addSecrets(operatorToken);
    const envelopes = new EnvelopeSteps(connection);
    const conversations = new ConversationSteps(connection, {
      agent: agent ? `agent:${parseAgentName(agent)}` : undefined,
      storesFiles: () => envelopes.configuration?.attachments !== undefined,
      admissionToken: async (name) =>
        operatorToken && (await new DeploymentClient(url, operatorToken).call("name-token", { name, seconds })).token,
    });

    // The listener fires only once, so a second Ctrl-C terminates the process even during clean-up.
    const interrupted = new AbortController();
    process.once("SIGINT", () => interrupted.abort());
    const print = (/** @type {string} */ text) => json || console.log(text);
    const startedAt = new Date().toISOString();
    print(`Checking ${url} at ${startedAt}\n`);

    /** @type {Result[]} */
    const results = [];
    // An agent registers on first use, so the "agent" step opens it before the "webhook" step posts to it.
    for (const step of [...envelopes.steps, agentHealthStep(url, operatorToken), ...conversations.steps]) {
      const isReady = !step.needs || results.some((result) => result.step === step.needs && result.outcome === "ok");
      const reason = interrupted.signal.aborted ? "interrupted" : !isReady && `depends on the "${step.needs}" step`;
      /** @type {Result} */
      const result = reason
        ? { step: step.name, outcome: "skipped", detail: reason }
        : await runStep(step, connection, seconds, interrupted.signal);
      results.push(result);
      print(formatResult(result));
    }

    const left = [...envelopes.leftoverDataNotes, ...(await conversations.cleanUp())];
    const versions = {
      command: manifest.version,
      backend: envelopes.configuration ? connection.formatRedacted(envelopes.configuration.serverVersion) : "unknown",
      node: `${process.versions.node} on ${process.platform}-${process.arch}`,
      cloudflare: connection.location ?? "not detected",
    };
    console.log(
      json
        ? JSON.stringify({ url, startedAt, versions, results, left }, null, 2)
        : formatSummary(results, versions, left),
    );
    if (interrupted.signal.aborted) return EXIT_INTERRUPTED;
    return results.some(({ outcome }) => outcome === "failed") ? EXIT.failed : EXIT.done;
  },
);

/**
 * Runs the check, then exits explicitly, because a connection that a broken deployment never closes would keep the
 * process alive.
 * @type {typeof check}
 */
export async function main(program, args) {
  const code = await check(program, args);
  await new Promise((resolve) => process.stdout.write("", resolve));
  process.exit(code);
}

/**
 * Returns the step that checks the health of the deployment's agent. Unlike the "webhook" step, it runs even without
 * --agent.
 * @param {string} url
 * @param {string | undefined} token
 * @returns {Step}
 */
function agentHealthStep(url, token) {
  async function run() {
    if (token === undefined) throw new StepSkipped("needs CONCLAVE_OPERATOR_TOKEN");
    const { state, problem } = await checkAgent(new AgentRouteClient(url, token));
    if (state === "no-route") throw new StepSkipped("no `routeOperator` route found");
    if (state === "fails") throw new StepFailure("agent-fails", String(problem));
    if (state === "unreachable") throw new StepFailure("agent-unreachable", String(problem));
    return "the agent opens and is listed in the Registry";
  }
  return { name: "agent", needs: "reach", run };
}

/**
 * Reads a secret from an environment variable and checks that it is valid in an HTTP header. The error never quotes the
 * value.
 */
function readSecret(/** @type {string} */ variable) {
  const value = process.env[variable]?.trim() || undefined;
  if (value !== undefined && !/^[ -~]+$/.test(value))
    throw new UsageFailure(`${variable} must be a single line of printable ASCII`);
  return value;
}

function formatResult(/** @type {Result} */ result) {
  const head = `${result.step.padEnd(10)}${result.outcome.padEnd(9)}`;
  if (result.outcome !== "failed") return head + result.detail;
  return [head + result.problem, `Fix:  ${result.advice}`, `Seen: ${result.seen}`].join(`\n${" ".repeat(head.length)}`);
}

/** @param {Result[]} results @param {Record<string, string>} versions @param {string[]} left */
function formatSummary(results, { command, backend, node, cloudflare }, left) {
  const counts = ["ok", "failed", "skipped"].map(
    (outcome) => `${results.filter((result) => result.outcome === outcome).length} ${outcome}`,
  );
  return [
    `\n${counts.join(", ")}.`,
    `CLI ${command}, backend ${backend}, Node ${node}. Cloudflare data centre: ${cloudflare}.`,
    ...(left.length > 0 ? ["Left on the deployment:", ...left.map((item) => `  ${item}`)] : []),
    "This report contains your deployment's address, but no credentials, cookies or user ids. You can share it with Conclave's maintainers.",
  ].join("\n");
}
