/** Keeps a device among its user's active ones, which are the five that were opened last, within 30 days. */
import { ConclaveError } from "../../rules/errors.js";
import type { Listed } from "../../rules/users/device_list.js";
import { Deferred } from "../../rules/util/deferred.js";
import { DAY_MS } from "../../rules/util/time.js";
import { callOnce } from "../backend/calls.js";
import { devicesIn, USER, type WireUser } from "../backend/user.js";
import { sleep } from "../time/timer.js";
import type { Connection } from "../transport/connection.js";
import { delayAfter } from "../transport/retry.js";

const REPORT_OPENED = {
  path: "/conclave.registry.v1.RegistryService/ReportOpened",
  request: { fields: {} },
  response: USER,
} as const;

/** The longest pause after a report that failed. Until one succeeds, a device that had dropped out gets no posts. */
const RETRY_MS_MAX = 60_000;

export class OpenedReports {
  #latest: Promise<readonly Listed[]>;

  /** Reports now and then once a day, until the signal aborts. */
  constructor(connection: Connection, signal: AbortSignal) {
    const first = new Deferred<readonly Listed[]>();
    this.#latest = first.promise;
    void this.#report(connection, signal, first);
  }

  /** The user's devices, as the Registry answered the latest report. It waits for the first answer. */
  latest(): Promise<readonly Listed[]> {
    return this.#latest;
  }

  async #report(connection: Connection, signal: AbortSignal, first: Deferred<readonly Listed[]>): Promise<void> {
    for (let failures = 0; !signal.aborted; ) {
      const pause = connection.nextPause();
      try {
        const devices = devicesIn((await callOnce(connection, REPORT_OPENED, {}, { signal })) as WireUser);
        first.resolve(devices);
        this.#latest = Promise.resolve(devices);
        failures = 0;
        await sleep(DAY_MS, signal);
      } catch {
        // Expected: a `CallFailure`, which the connection has logged.
        failures += 1;
        await pause(delayAfter(failures, RETRY_MS_MAX), signal);
      }
    }
    first.reject(new ConclaveError("closed", "the device was closed or retired before it could report its opening"));
  }
}
