/**
 * One user or agent must not fill the store of an agent that asks for approvals, or the queue of somebody else's device. These limits
 * prevent that. They are one object, so that a simulation can make them all small.
 */

export interface ApprovalLimits {
  /** The open requests that one user or agent may have caused. */
  readonly openPerCauser: number;
  /** The open requests of one asker for one addressee. */
  readonly openPerAddressee: number;
  /** The devices of one user that one request goes to. Only that user can use them up. */
  readonly devicesPerRequest: number;
  /** Of the devices that newer ones have pushed out, this many get a request to find out whether they are still open. */
  readonly displacedDevices: number;
  /** The replies of `onApproval` that may wait for one device. */
  readonly messagesPerDevice: number;
}

export const APPROVAL_LIMITS: ApprovalLimits = {
  openPerCauser: 100,
  openPerAddressee: 1_000,
  devicesPerRequest: 100,
  displacedDevices: 20,
  messagesPerDevice: 256,
};
