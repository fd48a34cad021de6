/**
 * A new conversation with a user goes to the device that she has opened last. So a device tells the Registry every day
 * that it is open. A report also brings back a device that a restored Registry has lost, because the call's signed token contains
 * the device's card, which is the Registry's own signed record of it.
 */
import { linkedController } from "../rules/util/abort.js";
import { DAY_MS } from "../rules/util/time.js";
import { callOnce, rpcOf } from "../backend/calls.js";
import { sleep } from "../time/timer.js";
import type { Connection } from "../backend/transport/connection.js";
import { RegistryService } from "../backend/transport/protobuf.js";
import { delayAfter } from "../backend/transport/retry.js";
import { explain, unexpectedEnd } from "../backend/transport/status.js";

const REPORT_OPENED = rpcOf(RegistryService.method.reportOpened, () => undefined);

/** The longest pause after a report that failed. Until one succeeds, new conversations may go to another device. */
const RETRY_MS_MAX = 60_000;

export class OpenedReports {
  /** Ends the wait after the current report. */
  #wait: AbortController | undefined;

  /** Reports now and then once a day, until the signal aborts. */
  constructor(connection: Connection, signal: AbortSignal) {
    void this.#report(connection, signal);
  }

  /** Reports without waiting for the next day. */
  reportAgain(): void {
    this.#wait?.abort();
  }

  async #report(connection: Connection, signal: AbortSignal): Promise<void> {
    for (let failures = 0; !signal.aborted; ) {
      const pause = connection.nextPause();
      // Made before the call, whose answer may be from before a restore.
      const wait = linkedController(signal);
      this.#wait = wait;
      try {
        await callOnce(connection, REPORT_OPENED, {}, { signal });
        failures = 0;
        await sleep(DAY_MS, wait.signal);
      } catch (thrown) {
        // The connection has logged the call. A device that can never return is told that it is retired, which ends this loop.
        const end = unexpectedEnd(thrown);
        if (end.isFromServer && (end.code === "not-found" || end.code === "permission-denied"))
          connection.log.warn("the Registry does not list this device, so it gets no posts", { reason: explain(end) });
        failures += 1;
        await pause(delayAfter(failures, RETRY_MS_MAX), wait.signal);
      }
      wait.abort();
    }
  }
}
