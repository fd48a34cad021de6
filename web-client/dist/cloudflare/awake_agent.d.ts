/** One opening of an object's agent. It handles messages until nothing has happened for a while, and closes. Start at `#run`. */
import type { WebhookTarget } from "../api/push.js";
import type { Endpoint } from "../endpoint.js";
import { type ApprovalHandlers, ObjectApprovals } from "./approvals.js";
import { type Handlers } from "./responder.js";
import type { Schedule } from "./schedule.js";
interface Opened {
  readonly endpoint: Endpoint;
  readonly webhook: WebhookTarget;
}
/** The app's side of an agent. */
export interface App extends Handlers, ApprovalHandlers {
  /** Whether the app has an `onApproval`. */
  readonly asksForApprovals: boolean;
}
export declare class AwakeAgent {
  #private;
  /** Resolves when the endpoint is closed and the next alarm is set. */
  readonly closed: Promise<void>;
  constructor(open: () => Promise<Opened>, schedule: Schedule, app: App);
  /** A closing agent takes no more work. */
  get isClosing(): boolean;
  /** Keeps the agent open for a while longer. */
  needed(): void;
  /** Keeps the agent open until `action` ends. */
  use<T>(action: (opened: Opened, approvals: ObjectApprovals) => T | Promise<T>): Promise<T>;
}
export {};
