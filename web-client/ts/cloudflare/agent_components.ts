/** What an `AgentObject` provides for each opening: the components around its endpoint, and the app's handlers. */
import type { ConversationCache } from "../endpoint/conversation_cache.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import type { WebhookTarget } from "../endpoint/push/targets.js";
import type { LogFields } from "../rules/log/line.js";
import type { MessageHandler } from "../agents/types.js";
import type { ErasureLeftovers } from "./erasure_leftovers.js";
import type { MaintenanceRunner } from "./maintenance.js";
import type { RecordRunner } from "./record_runner.js";
import type { ReplyBudget } from "./reply_budget.js";
import type { StorageCleanup } from "./storage_cleanup.js";
import type { TimerContext } from "./timer_context.js";

/** The endpoint and the other components that exist while the agent is awake. */
export interface AgentComponents {
  readonly endpoint: Endpoint;
  readonly cache: ConversationCache;
  readonly webhook: WebhookTarget;
  readonly budget: ReplyBudget;
  readonly maintenance: MaintenanceRunner;
  readonly storageCleanup: StorageCleanup;
  readonly leftovers: ErasureLeftovers;
  /** Absent if the app's class has no `onRecord`. */
  readonly records: RecordRunner | undefined;
  /** Whether the agent accepts every invitation, that is, whether its `accept` option is `"all"`. */
  readonly admitsAll: boolean;
  /** The maximum number of concurrent calls to the app's `onMessage` and `onTimer`. */
  readonly concurrency: number;
}

/** The handlers that the app defines in its `AgentObject` subclass. */
export interface AppHandlers {
  readonly onMessage: MessageHandler;
  readonly onTimer: (name: string, context: TimerContext) => Promise<void>;
  /** Returns when the next call of `onRecord` is due, or `Infinity` if there is none. */
  readonly recordsDueAt: () => number;
  /** Reports an error. `ids` identifies what failed, for the log. */
  readonly onError: (error: unknown, ids?: LogFields) => void;
}
