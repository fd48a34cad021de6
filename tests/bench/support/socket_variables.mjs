// The Worker's variables for benchmarks whose WebSockets make any number of calls and do not answer pings.

import fs from "node:fs";
import { RAISED_LIMITS } from "./load.mjs";

export const SOCKET_VARIABLES = {
  ...RAISED_LIMITS,
  CONCLAVE_MAX_SOCKET_CALLS: 1e9,
  CONCLAVE_KEEPALIVE_INTERVAL_MS: 3_600_000,
  CONCLAVE_MAX_PONG_WAIT_MS: 7_200_000,
};

/**
 * Returns `SOCKET_VARIABLES` under the names that the Worker in the folder `worker` accepts, which changed after 0.7.0.
 */
export function socketVariablesFor(worker) {
  const modules = fs.globSync(`${worker}/**/*.wasm`);
  if (modules.some((file) => fs.readFileSync(file).includes("MAX_SOCKET_CALLS"))) return SOCKET_VARIABLES;
  const { CONCLAVE_MAX_SOCKET_CALLS: calls, ...others } = SOCKET_VARIABLES;
  return { ...others, CONCLAVE_SOCKET_CALLS: calls };
}
