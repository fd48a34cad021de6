/**
 * A new conversation with a user goes to the device that she has used last. So a device tells the Registry when any of its tabs is
 * in use. A report also brings back a device that a restored Registry has lost, because the call's signed token contains
 * the device's card, which is the Registry's own signed record of it.
 */
import { linkedController } from "../rules/util/abort.js";
import { type Activity, ReportThrottle } from "../rules/users/report_throttle.js";
import { callOnce, rpcOf } from "../backend/calls.js";
import { InterruptibleSleep } from "../time/timer.js";
import type { Connection } from "../backend/transport/connection.js";
import { RegistryService } from "../backend/transport/protobuf.js";
import { delayAfter } from "../backend/transport/retry.js";
import { explain, unexpectedEnd } from "../backend/transport/status.js";

const REPORT_OPENED = rpcOf(RegistryService.method.reportOpened, () => undefined);

/** The longest pause after a report that failed. Until one succeeds, new conversations may go to another device. */
const RETRY_MS_MAX = 60_000;

export class OpenedReports {
  readonly #throttle = new ReportThrottle();
  /** The wait for the next report. */
  readonly #wait = new InterruptibleSleep();
  /** Ends the pause after a failed report. Her keys must not, or each would cause a call. */
  #backoff: AbortController | undefined;

  /** Reports until the signal aborts. The engine's start is no reason to, because a push or a hidden tab starts it too. */
  constructor(connection: Connection, signal: AbortSignal) {
    void this.#report(connection, signal);
  }

  note(activity: Activity): void {
    this.#throttle.note(activity, Date.now());
    this.#wait.interrupt();
    if (activity === "restore") this.#backoff?.abort();
  }

  async #report(connection: Connection, signal: AbortSignal): Promise<void> {
    for (let failures = 0; !signal.aborted; ) {
      const dueInMs = this.#throttle.dueInMs(Date.now());
      if (dueInMs > 0) {
        await this.#wait.sleep(dueInMs, signal);
        continue;
      }
      const pause = connection.nextPause();
      // Made before the call, whose answer may be from before a restore.
      const backoff = linkedController(signal);
      this.#backoff = backoff;
      try {
        this.#throttle.onSent();
        await callOnce(connection, REPORT_OPENED, {}, { signal });
        this.#throttle.onAccepted(Date.now());
        failures = 0;
      } catch (thrown) {
        // The connection has logged the call. A device that can never return is told that it is retired, which ends this loop.
        const end = unexpectedEnd(thrown);
        if (end.isFromServer && (end.code === "not-found" || end.code === "permission-denied"))
          connection.log.warn("the Registry does not list this device, so it gets no posts", { reason: explain(end) });
        failures += 1;
        await pause(delayAfter(failures, RETRY_MS_MAX), backoff.signal);
      }
      backoff.abort();
    }
  }
}
