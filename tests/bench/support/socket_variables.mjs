// The Worker's variables for benchmarks whose WebSockets make any number of calls and do not answer pings.

import { RAISED_LIMITS } from "./load.mjs";

export const SOCKET_VARIABLES = {
  ...RAISED_LIMITS,
  CONCLAVE_MAX_SOCKET_CALLS: 1e9,
  CONCLAVE_KEEPALIVE_INTERVAL_MS: 3_600_000,
  CONCLAVE_MAX_PONG_WAIT_MS: 7_200_000,
};
