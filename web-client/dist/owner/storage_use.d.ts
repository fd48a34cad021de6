/** Tracks how much of the storage quota is used. Checks on opening, then after a fixed number of writes. */
import type { ConclaveError } from "../errors.js";
import type { StorageUseEvent } from "../events.js";
import type { Host } from "../host/host.js";
export declare class StorageUse {
  #private;
  constructor(host: Host, store: string, emit: (event: StorageUseEvent) => void);
  /** Counts stored transitions, and refreshes the estimate when it is due. */
  stored(transitions: number): void;
  /** Emits the host's storage estimate, if it gives one. Does nothing while another refresh is running. */
  refresh(): Promise<void>;
  /** Reports the storage as full if the error or its cause is `quota-exceeded`. */
  failed(error: ConclaveError): void;
}
