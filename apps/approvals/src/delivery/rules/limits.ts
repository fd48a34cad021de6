/** One party must not fill the asker's store, or the queue of another party's device. These limits meet, and a simulation makes them small, so they are one value. */

export interface ApprovalLimits {
  /** The open requests that one user or agent may have caused. */
  readonly openPerCauser: number;
  /** The open requests of one asker for one addressee. */
  readonly openPerAddressee: number;
  /** The devices of one user that one request goes to. Only that user can use them up. */
  readonly devicesPerRequest: number;
  /** The replies of `onApproval` that may wait for one device. */
  readonly messagesPerDevice: number;
}

export const APPROVAL_LIMITS: ApprovalLimits = {
  openPerCauser: 100,
  openPerAddressee: 1_000,
  devicesPerRequest: 100,
  messagesPerDevice: 256,
};
