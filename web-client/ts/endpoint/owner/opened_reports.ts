/** Keeps a device among its user's active ones, which are the five that were opened last, within 30 days. */
import { DAY_MS } from "../../rules/util/time.js";
import { callOnce } from "../backend/calls.js";
import { sleep } from "../time/timer.js";
import type { Connection } from "../transport/connection.js";
import { delayAfter } from "../transport/retry.js";

const REPORT_OPENED = {
  path: "/conclave.registry.v1.RegistryService/ReportOpened",
  request: { fields: {} },
  response: { fields: {} },
} as const;

/** The longest pause after a report that failed. Until one succeeds, a device that had dropped out gets no posts. */
const RETRY_MS_MAX = 60_000;

/** Reports now and then once a day, until the signal aborts. */
export async function reportOpened(connection: Connection, signal: AbortSignal): Promise<void> {
  for (let failures = 0; !signal.aborted; ) {
    const pause = connection.nextPause();
    try {
      await callOnce(connection, REPORT_OPENED, {}, { signal });
      failures = 0;
      await sleep(DAY_MS, signal);
    } catch {
      // Expected: a `CallFailure`, which the connection has logged.
      failures += 1;
      await pause(delayAfter(failures, RETRY_MS_MAX), signal);
    }
  }
}
