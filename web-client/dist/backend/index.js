/**
 * The backend client: publishes, queries and subscribes to envelopes, without WebAssembly or a store. It runs in
 * windows, workers and Node.
 *
 * @packageDocumentation
 */
export { Backend } from "./backend.js";
export { Query } from "./query.js";
export { Subscription } from "./subscription.js";
export { topics } from "./topics.js";
export { BackendError, ConclaveError, PublishError } from "../errors.js";
