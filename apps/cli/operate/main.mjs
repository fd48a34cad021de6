// Parses the command line, runs one command and prints its result.

import { AgentRouteClient } from "../shared/agent_route_client.mjs";
import { EXIT, describeOptions, parse, reportFailures, parseWholeNumber } from "../shared/command_line.mjs";
import { escapeControls } from "../shared/escape.mjs";
import { UsageFailure } from "../shared/failure.mjs";
import { enableVerboseLog } from "../shared/log.mjs";
import { operatorTokenFor } from "../shared/secrets.mjs";
import { confirm, endProgress, formatTable } from "../shared/terminal.mjs";
import { ARGUMENT_READERS, COMMANDS, COMMON_OPTIONS, OPTIONS } from "./commands.mjs";
import { DeploymentClient } from "./deployment_client.mjs";

/** Runs the command in `args` and returns the exit code. `program` is the program name to show in help text. */
export function main(/** @type {string} */ program, /** @type {string[]} */ args) {
  return reportFailures(program, args, () => run(program, args));
}

async function run(/** @type {string} */ program, /** @type {string[]} */ args) {
  const {
    values,
    positionals: [name, ...rest],
  } = parse(args, OPTIONS);
  if (name !== undefined && !Object.hasOwn(COMMANDS, name)) throw new UsageFailure(`unknown command "${name}"`);
  if (name === undefined || values.help) {
    console.log(name === undefined ? overviewHelp(program) : helpFor(program, name));
    return values.help ? EXIT.done : EXIT.usage;
  }
  const command = COMMANDS[name];
  const foreign = Object.keys(values).find((given) => !commandOptions(name).some((option) => option === given));
  if (foreign) throw new UsageFailure(`${name} has no option --${foreign}`);
  if (values["keep-registry"] && values["replace-registry"]) {
    throw new UsageFailure("--keep-registry and --replace-registry cannot be used together");
  }
  const count = command.argument?.endsWith("...") ? Math.min(rest.length, 1) : rest.length;
  if (count !== (command.argument ? 1 : 0) || rest.includes("")) {
    throw new UsageFailure(`${name} takes ${command.argument ? `one ${command.argument}` : "no arguments"}`);
  }
  if (values.verbose) enableVerboseLog();
  const url = values.url ?? process.env.CONCLAVE_URL ?? "http://127.0.0.1:8787";
  const token = process.env.CONCLAVE_OPERATOR_TOKEN ?? operatorTokenFor(url);
  const result = await command.run({
    deployment: new DeploymentClient(url, token),
    agent: new AgentRouteClient(url, token, { isConfirmed: true }),
    argument: ARGUMENT_READERS[command.argument ?? ""]?.(rest[0]) ?? rest[0],
    allArguments: rest,
    keepRegistry: values["keep-registry"] ?? false,
    replaceRegistry: values["replace-registry"] ?? false,
    backendOnly: values["backend-only"] ?? false,
    acceptPause: values["accept-pause"] ?? false,
    limit: parseWholeNumber("--limit", values.limit ?? "20", 1_000),
    days: parseWholeNumber("--days", values.days ?? "7", 365),
    now: values.now ?? false,
    isInteractive: Boolean(process.stdin.isTTY) && !values.yes,
    confirm: values.yes ? async () => {} : confirm,
  });
  endProgress();
  console.log(escapeControls(values.json ? JSON.stringify(result.json, null, 2) : result.text));
  return result.hasWarnings ? EXIT.warnings : EXIT.done;
}

const commandOptions = (/** @type {string} */ name) => [...(COMMANDS[name].options ?? []), ...COMMON_OPTIONS];
const commandUsage = (/** @type {string} */ name) => `${name} ${COMMANDS[name].argument ?? ""}`.trimEnd();
const describeNamedOptions = (/** @type {readonly (keyof typeof OPTIONS)[]} */ names) =>
  describeOptions(names.map((name) => OPTIONS[name]));

function overviewHelp(/** @type {string} */ program) {
  return [
    "Inspects, repairs, backs up, restores and reshards a running deployment.",
    `Usage: ${program} COMMAND [OPTIONS]`,
    `Commands:\n${formatTable(
      Object.entries(COMMANDS).map(([name, { summary }]) => ["", commandUsage(name), summary]),
      3,
    )}`,
    describeNamedOptions(COMMON_OPTIONS),
    "Set the environment variable CONCLAVE_OPERATOR_TOKEN to the deployment's secret of that name.\n" +
      "If `conclave init`, `dev` or `deploy` generated the token in this folder, it is looked up automatically by address.",
    `Examples:\n  ${program} status --url https://conclave.example.workers.dev\n  ${program} backup backups/monday`,
  ].join("\n\n");
}

function helpFor(/** @type {string} */ program, /** @type {string} */ name) {
  const { summary, details } = COMMANDS[name];
  const parts = [
    `${summary}.`,
    `Usage: ${program} ${commandUsage(name)} [OPTIONS]`,
    details,
    describeNamedOptions(commandOptions(name)),
  ];
  return parts.filter(Boolean).join("\n\n");
}
