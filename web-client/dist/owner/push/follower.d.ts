import type { Handle } from "../../conclave_web_client.js";
import type { Connection } from "../../transport/connection.js";
import type { EventHub } from "../event_hub.js";
import { type Target } from "./recipient.js";
export declare class PushFollower {
  #private;
  /** Resolves when the stored state has been reported. Never rejects. */
  readonly loaded: Promise<unknown>;
  constructor(handle: Handle, connection: Connection, events: EventHub);
  /** Returns the key that a browser's subscription must be bound to. */
  serverKey(): Promise<Uint8Array>;
  /** Enables pushes to `target`, or disables them. After a failure that may pass, the background goes on trying. */
  choose(target: Target | null): Promise<void>;
  /** Call it before the endpoint leaves. Resolves when the subscriptions are current or an attempt has failed: with `false` if push was never used. */
  flush(): Promise<boolean>;
}
