/**
 * A provider and hooks for React 18 and later. They are safe in StrictMode, in hot reloads and on a server.
 *
 * @module react
 */
export type { Approval, ApprovalFile } from "../approvals/approval.js";
export { ConclaveError } from "../errors.js";
export type * from "../threads/types.js";
export {
  ConclaveProvider,
  type ConclaveProviderProps,
  type ConnectionState,
  useConnection,
  useEndpoint,
} from "./provider.js";
export { useApprovals } from "./use_approvals.js";
export { useThread, type UseThreadOptions, useThreads } from "./use_threads.js";
export { type DevicesState, type OwnDevice, useDevices } from "./use_devices.js";
