/** Opens the agent that the common options describe. */
import process from "node:process";
import { Endpoint, ConclaveError } from "@conclave/client";
import { Allowlist } from "./allowlist.js";
import { AgentError } from "./errors.js";
import { logger } from "./log.js";
import { limitAdvice, quotaAdvice } from "./operations.js";

/** The client's advice for these errors is meant for the author of a page. */
const ADVICE: Readonly<Record<string, string>> = {
  "not-admitted":
    "the operator does not allow this name: it is reserved, is suspended or needs a token. Choose another --name, or set CONCLAVE_ADMISSION_TOKEN to a valid token for it from the operator",
  "address-unconfirmed":
    "this agent was never opened at this --url. Any server can claim to be its deployment. If you know that the address is right, run once with --confirm-address",
  "registry-untrusted":
    "the Registry's key differs from --registry-key or from the one that this agent first saw. The deployment may have lost its data. " +
    "Check --url, or start a new agent with --store NEW-FILE",
};

export interface AgentOptions {
  readonly url?: string;
  readonly name?: string;
  readonly store?: string;
  /** The only folder whose files a model may send, and into which it saves. */
  readonly files?: string;
  readonly registryKey?: string;
  readonly confirmAddress?: true;
  /** What the user chose, if anything. */
  readonly accept?: "all" | "none";
  /** Whether the command admits strangers if the user made no choice. */
  readonly isListener: boolean;
  readonly known?: string;
}

/** With `--accept none`, the caller must also ask an {@link Allowlist} before it shows or sends anything. */
export async function openAgent(options: AgentOptions, signal: AbortSignal): Promise<Endpoint> {
  const { url, name, store, registryKey, confirmAddress, accept, isListener } = options;
  const known = new Allowlist(options).listed;
  if (!url)
    throw new AgentError("usage", "name the deployment with --url or CONCLAVE_URL, such as http://127.0.0.1:8787");
  if (!name) throw new AgentError("usage", "name this agent with --name or CONCLAVE_NAME");
  // Secrets have no options, because every user of the machine can read a command line.
  const { CONCLAVE_CREDENTIAL: credential, CONCLAVE_ADMISSION_TOKEN: admissionToken } = process.env;
  // The lines of `--verbose` would run into the progress line.
  const showsProgress = process.stderr.isTTY && logger.debug === undefined;
  const showProgress = (text: string): void => {
    if (showsProgress) process.stderr.write(`\r\x1b[K${text}`);
  };
  const endpoint = await Endpoint.open({
    url,
    name: name.replace(/^agent:/, ""),
    accept: accept ?? (isListener ? "all" : "none"),
    signal,
    logger,
    ...(store && { store }),
    // An empty key, such as that of an unset shell variable, must fail and not accept any Registry.
    ...(registryKey !== undefined && { registryKey }),
    ...(confirmAddress && { confirmAddress }),
    ...(known && { known }),
    ...(credential && { credential }),
    ...(admissionToken && { admissionToken }),
    onOpening: (progress) =>
      showProgress(progress.phase === "verifying" ? `verifying ${progress.done} of ${progress.total} posts` : ""),
  })
    .catch(withOwnAdvice)
    .finally(() => showProgress(""));
  void warn(endpoint);
  return endpoint;
}

function withOwnAdvice(error: unknown): never {
  if (!(error instanceof ConclaveError)) throw error;
  // Only the client knows which store it has used.
  const advice = error.code === "name-taken" ? error.message.replace(/`(name|store)`/g, "--$1") : ADVICE[error.code];
  throw advice ? new ConclaveError(error.code, advice, { cause: error }) : error;
}

/** Reports what only the agent's owner can resolve. */
async function warn(endpoint: Endpoint): Promise<void> {
  /** The limits that calls wait for. Each retry repeats the event, and one warning is enough. */
  const limits = new Set<string>();
  for await (const event of endpoint.events()) {
    if (event.kind === "limit" && event.retryAt === null) limits.delete(event.category);
    else if (event.kind === "limit" && !limits.has(event.category)) {
      limits.add(event.category);
      console.error(`conclave-agent: ${limitAdvice(event)}`);
    }
    if (event.kind === "quota" && event.usedUpBy !== null)
      console.error(`conclave-agent: ${quotaAdvice(event.address)}`);
    if (event.kind === "key-change")
      console.error(
        `conclave-agent: ${event.address} has appeared with another key: compare your safety-number with theirs`,
      );
  }
}
