// The Worker's variables for benchmarks whose WebSockets make any number of calls and do not answer pings.

import { RAISED_LIMITS, WITHOUT_PINGS } from "../../support/counting/budget.mjs";

export const SOCKET_VARIABLES = {
  ...RAISED_LIMITS,
  CONCLAVE_MAX_SOCKET_CALLS: 1e9,
  ...WITHOUT_PINGS,
};
