/** Opens the agent that the common options describe. */
import process from "node:process";
import { Endpoint } from "@conclave/client";
import { toAgent } from "./addresses.js";
import { AgentError } from "./errors.js";
import { shareAdvice } from "./operations.js";

export interface AgentOptions {
  readonly url?: string;
  readonly name?: string;
  readonly store?: string;
  readonly registryKey?: string;
  readonly accept: "all" | "none";
  readonly known?: string;
}

export async function openAgent({ url, name, store, registryKey, accept, known }: AgentOptions, signal: AbortSignal): Promise<Endpoint> {
  if (!url) throw new AgentError("usage", "name the deployment with --url or CONCLAVE_URL, such as http://127.0.0.1:8787");
  if (!name) throw new AgentError("usage", "name this agent with --name or CONCLAVE_NAME");
  // Secrets have no options, because every user of the machine can read a command line.
  const { CONCLAVE_CREDENTIAL: credential, CONCLAVE_ADMISSION_TOKEN: admissionToken } = process.env;
  const showProgress = (text: string): void => void (process.stderr.isTTY && process.stderr.write(`\r\x1b[K${text}`));
  const endpoint = await Endpoint.open({
    url,
    name,
    accept,
    signal,
    ...(store && { store }),
    ...(registryKey && { registryKey }),
    ...(known && { known: known.split(",").map(toAgent) }),
    ...(credential && { credential }),
    ...(admissionToken && { admissionToken }),
    onOpening: (progress) => showProgress(progress.phase === "verifying" ? `verifying ${progress.done} of ${progress.total} posts` : ""),
  }).finally(() => showProgress(""));
  void warn(endpoint);
  return endpoint;
}

/** Reports what only the agent's owner can resolve. */
async function warn(endpoint: Endpoint): Promise<void> {
  for await (const event of endpoint.events()) {
    if (event.kind === "share" && event.usedUpBy !== null) console.error(`conclave-agent: ${shareAdvice(event.address)}`);
    if (event.kind === "key-change") console.error(`conclave-agent: ${event.address} has appeared with another key: compare your safety-number with theirs`);
  }
}
