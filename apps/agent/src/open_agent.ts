/** Opens the agent specified by the global command-line options. */
import process from "node:process";
import { Endpoint, ConclaveError } from "@conclave/client";
import { Allowlist } from "./allowlist.js";
import { AgentError } from "./errors.js";
import { logger } from "./log.js";
import { limitAdvice, quotaAdvice } from "./operations.js";

/** Command-line advice by error code. It replaces the client's own messages, which are written for web developers. */
const ADVICE: Readonly<Record<string, string>> = {
  "not-admitted":
    "the operator does not allow this name: it is reserved or suspended, or requires a token. Choose another --name, or get a token for this name from the operator and set it in CONCLAVE_ADMISSION_TOKEN",
  "address-unconfirmed":
    "this agent has never been used with this --url, and any server could claim to be its deployment. If you know that the address is correct, run once with --confirm-address",
  "registry-untrusted":
    "the Registry's key does not match --registry-key or the key that this agent first saw. The deployment may have lost its data. " +
    "Check --url, or start a new agent with --store NEW-FILE",
};

export interface AgentOptions {
  readonly url?: string;
  readonly name?: string;
  readonly store?: string;
  /** The only folder from which a model may send files and into which it may save them. */
  readonly files?: string;
  readonly registryKey?: string;
  readonly confirmAddress?: true;
  /** The value of `--accept`, if the user gave one. */
  readonly accept?: "all" | "none";
  /** Whether the command admits strangers when `--accept` is not given. */
  readonly isListener: boolean;
  readonly known?: string;
}

/**
 * Opens the agent's endpoint. To enforce `--accept none`, the caller must also check an {@link Allowlist} before
 * showing or sending anything.
 */
export async function openAgent(options: AgentOptions, signal: AbortSignal): Promise<Endpoint> {
  const { url, name, store, registryKey, confirmAddress, accept, isListener } = options;
  const known = new Allowlist(options).listed;
  if (!url)
    throw new AgentError("usage", "missing deployment URL: set --url or CONCLAVE_URL, e.g. http://127.0.0.1:8787");
  if (!name) throw new AgentError("usage", "missing agent name: set --name or CONCLAVE_NAME");
  // Secrets come only from the environment, because every user on the machine can read a command line.
  const { CONCLAVE_CREDENTIAL: credential, CONCLAVE_ADMISSION_TOKEN: admissionToken } = process.env;
  // Hide the progress line under `--verbose`, because the log output would garble it.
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
    // An empty key, for example from an unset shell variable, must cause an error rather than accept any Registry.
    ...(registryKey !== undefined && { registryKey }),
    ...(confirmAddress && { confirmAddress }),
    ...(known && { known }),
    ...(credential && { credential }),
    ...(admissionToken && { admissionToken }),
    onOpening: (progress) =>
      showProgress(progress.phase === "verifying" ? `verifying ${progress.done} of ${progress.total} posts` : ""),
  })
    .catch(rethrowWithCliAdvice)
    .finally(() => showProgress(""));
  void printWarnings(endpoint);
  return endpoint;
}

function rethrowWithCliAdvice(error: unknown): never {
  if (!(error instanceof ConclaveError)) throw error;
  // For `name-taken`, adapt the client's message instead of replacing it, because only the client knows which store it
  // used.
  const advice = error.code === "name-taken" ? error.message.replace(/`(name|store)`/g, "--$1") : ADVICE[error.code];
  throw advice ? new ConclaveError(error.code, advice, { cause: error }) : error;
}

/**
 * Prints a warning for each event that needs the user's attention: a deployment limit, an exhausted storage quota or a
 * changed key.
 */
async function printWarnings(endpoint: Endpoint): Promise<void> {
  /**
   * The limit categories that are currently delaying calls. Every retry repeats the event, so this set keeps it to one
   * warning each.
   */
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
        `conclave-agent: ${event.address} has appeared with a different key: compare your safety-number with theirs`,
      );
  }
}
