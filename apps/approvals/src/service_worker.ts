/**
 * The handler for a push in an app with approvals. It also shows open requests, and closes the notifications of ended ones.
 * The handlers for a click and for a changed subscription are in `@conclave/client/service-worker`.
 *
 * @module approvals/service-worker
 */
export { handlePush } from "./notifications/push.js";
