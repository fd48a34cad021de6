/**
 * The code in `app/` must not depend on how an endpoint works inside. So it imports only this file and `verify.ts` from this folder. The
 * package's declarations leave out what is marked as internal.
 */
export { closingOf } from "./closing.js";
export type { DeploymentOptions, EndpointOptions, OpenOptions } from "./opening/open_options.js";
export type { ObjectStorage } from "../hosts/durable_object/storage.js";
export { Endpoint } from "./endpoint.js";
export type { AttachOptions, DownloadOptions } from "./files/files.js";
export type { ExportedHistory, ExportOptions } from "./history/ending.js";
export { HISTORY_PAGE_MAX } from "./history/history.js";
export type { Values } from "./values.js";
export type { StoreOptions } from "./opening/store.js";
export type { PushOptions, WebhookTarget } from "./push/targets.js";
export { sleep, sleepOrThrow, startTimer } from "../time/timer.js";
export { Clock } from "../time/clock.js";

/** @internal */
export { createLog } from "./log.js";
/** @internal */
export { openExisting, openInObject } from "./open_in.js";
/** @internal */
export { shrinkStore } from "../hosts/durable_object/host.js";
/** @internal */
export type { ConversationCache } from "./conversation_cache.js";
/** @internal */
export type { UserAnswer } from "./user_registry.js";
