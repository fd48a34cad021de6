/** The door between `Endpoint` and the code for apps: `app/` imports nothing else from this folder, except `verify.ts`. */
export { callOnce, type Rpc } from "./backend/calls.js";
export {
  checkOpenOptions,
  type DeploymentOptions,
  type EndpointOptions,
  type OpenOptions,
} from "./deployment/open_options.js";
export { objectHost } from "./durable_object/host.js";
export type { ObjectStorage } from "./durable_object/storage.js";
export { Endpoint } from "./endpoint.js";
export { type AttachOptions, bytesOf, type DownloadOptions, labelOf } from "./files/files.js";
export { HISTORY_PAGE_MAX } from "./history/history.js";
export { browser } from "./host/browser.js";
export { singleRow } from "./host/rows.js";
export { HOST } from "./host/select.js";
export type { Notes } from "./notes.js";
export { type Internals, internals } from "./opening/internals.js";
export type { StoreOptions } from "./opening/store.js";
export { handedOut } from "./posts/handed_out.js";
export type { KeyedPost } from "./posts/sending.js";
export type { WebhookTarget } from "./push.js";
export { record } from "./record.js";
export { delay } from "./time/delay.js";
export { startTimer } from "./time/timer.js";
export { Connection } from "./transport/connection.js";
export { credentialCodeOf } from "./transport/retry.js";
export { explain, unexpectedEnd } from "./transport/status.js";
