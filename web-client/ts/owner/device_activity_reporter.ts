/**
 * Reports to the Registry when any of a device's tabs is in use, because a new conversation with a user goes to their
 * most recently used device.
 *
 * A report also re-registers a device that the Registry lost in a restore from backup, because the call's signed token
 * contains the device's agent card (the Registry's own signed record of it).
 */
import { linkedController } from "../rules/util/abort.js";
import { type UserActivityKind, ActivityReportThrottle } from "../rules/users/activity_report_throttle.js";
import { callOnce, defineRpc } from "../backend/calls.js";
import { InterruptibleSleep } from "../time/timer.js";
import type { Connection } from "../backend/transport/connection.js";
import { RegistryService } from "../backend/transport/protobuf.js";
import { backoffDelayMs } from "../backend/transport/retry.js";
import { formatStatusWithAdvice, statusFromThrown } from "../backend/transport/status.js";

const REPORT_OPENED = defineRpc(RegistryService.method.reportOpened, () => undefined);

/**
 * The maximum delay before a failed report is retried. Until one succeeds, new conversations may go to another of the
 * user's devices.
 */
const RETRY_MS_MAX = 60_000;

export class ActivityReporter {
  readonly #throttle = new ActivityReportThrottle();
  /** The sleep until the next report is due, which new activity interrupts. */
  readonly #wait = new InterruptibleSleep();
  /**
   * Cuts short the backoff after a failed report. It is aborted when the backend has been restored from a backup, but
   * not on user activity, or every keystroke would cause a call.
   */
  #backoff: AbortController | undefined;

  /**
   * Starts the reporting loop, which runs until `signal` aborts. Starting the engine does not itself trigger a report,
   * because a push or a hidden tab can start it too.
   */
  constructor(connection: Connection, signal: AbortSignal) {
    void this.#runReportLoop(connection, signal);
  }

  recordActivity(activity: UserActivityKind): void {
    this.#throttle.recordActivity(activity, Date.now());
    this.#wait.interrupt();
    if (activity === "restore") this.#backoff?.abort();
  }

  async #runReportLoop(connection: Connection, signal: AbortSignal): Promise<void> {
    for (let failures = 0; !signal.aborted; ) {
      const dueInMs = this.#throttle.dueInMs(Date.now());
      if (dueInMs > 0) {
        await this.#wait.sleep(dueInMs, signal);
        continue;
      }
      const pause = connection.createRetryDelay();
      // Create the controller before the call, so that the backoff is still cancelled if the backend is restored from a
      // backup while the call is in flight. The response may predate that restore.
      const backoff = linkedController(signal);
      this.#backoff = backoff;
      try {
        this.#throttle.onSent();
        await callOnce(connection, REPORT_OPENED, {}, { signal });
        this.#throttle.onAccepted(Date.now());
        failures = 0;
      } catch (thrown) {
        // The connection has already logged the failed call. Retrying does not continue forever: if the Registry will
        // never list this device again, it reports the device as retired, which ends this loop.
        const end = statusFromThrown(thrown);
        if (end.isFromServer && (end.code === "not-found" || end.code === "permission-denied"))
          connection.log.warn("the Registry does not list this device, so it will not receive posts", {
            reason: formatStatusWithAdvice(end),
          });
        failures += 1;
        await pause(backoffDelayMs(failures, RETRY_MS_MAX), backoff.signal);
      }
      backoff.abort();
    }
  }
}
