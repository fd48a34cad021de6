/**
 * The messages that a store's tabs exchange in order to reach the store owner (the one tab that runs the engine), and
 * their parser.
 *
 * The store's channel carries `hello` (a tab is looking for the owner), `owner` (the owner's state), and `deleting`
 * and `sealing` (the tabs must leave). Each tab also has a private channel to the owner, which starts with `welcome`.
 * On that channel the tab sends `call`, `abort` and `bye`, and the owner sends `response`, `failure` and `events`.
 * These carry an epoch, which identifies one term of ownership, so that stale messages can be dropped. Between a page
 * and its own worker, the same messages travel over a port; see `direct_worker_port.ts`.
 */

/**
 * The version of the tab protocol. Tabs with different versions cannot cooperate, so the older one yields. Increment it
 * when an operation changes, or when the format of this package's entries in `Endpoint.values` does. Otherwise a tab
 * could write the new format through a store owner that has not migrated the store.
 */
export const PROTOCOL = 23;

/** The maximum number of in-flight calls per tab. Watches do not count, because each view has one. */
export const IN_FLIGHT_MAX = 1024;

/** The field types of each kind of message. */
const FIELDS = {
  hello: { tab: "string" },
  owner: { epoch: "string", state: "string" },
  sealing: {},
  // In these two, `name` is the name under which the agent is registered, which differs between a user's devices.
  deleting: { name: "string" },
  welcome: { epoch: "string", agent: "string", name: "string" },
  call: { epoch: "string", number: "number", operation: "string", args: "array" },
  abort: { epoch: "string", number: "number" },
  bye: { epoch: "string" },
  response: { epoch: "string", number: "number", result: "any" },
  failure: { epoch: "string", number: "number", failure: "object" },
  /**
   * What the tab's watches have reported, as `WatchReport`s. `offset` is the number of reports sent to the tab before
   * these, which lets it detect a lost message.
   */
  events: { epoch: "string", offset: "number", events: "array" },
} as const;

interface FieldTypes {
  readonly string: string;
  readonly number: number;
  readonly object: object;
  readonly array: readonly unknown[];
  readonly any: unknown;
}

type FieldsByMessageKind = typeof FIELDS;

/** A message between the tabs of a store. */
export type TabMessage = {
  [Kind in keyof FieldsByMessageKind]: { readonly kind: Kind } & {
    readonly [Name in keyof FieldsByMessageKind[Kind]]: FieldsByMessageKind[Kind][Name] extends keyof FieldTypes
      ? FieldTypes[FieldsByMessageKind[Kind][Name]]
      : never;
  };
}[keyof FieldsByMessageKind];

/** The number of a watch's `call` message, and the events or the change to a view that the watch reports. */
export type WatchReport = readonly [number: number, report: unknown];

/** The operations that report to the tab until it aborts them, instead of responding. */
export type WatchOperation = "watch" | "watchView";

/** Sends a message to the other end. */
export type SendMessage = (message: TabMessage) => void;

/** The state that a store owner broadcasts to the other tabs. */
export type StoreOwnerState = "opening" | "open" | "leaving";

/** Adds the protocol version to an outgoing message. */
export function withVersion(message: TabMessage): object {
  return { protocol: PROTOCOL, ...message };
}

/** A message from a tab with a different protocol version, reduced to what can be understood across versions. */
export type OtherVersionMessage = "newer" | "older-owner" | "older-hello";

/**
 * Validates an incoming message. Returns `undefined` if it is invalid, or if it comes from another protocol version and
 * has no meaning across versions.
 */
export function parseTabMessage(data: unknown): TabMessage | OtherVersionMessage | undefined {
  if (typeof data !== "object" || data === null) return undefined;
  const message = data as Record<string, unknown>;
  const { protocol, kind, state } = message;
  if (typeof kind !== "string" || !Object.hasOwn(FIELDS, kind)) return undefined;
  if (protocol !== PROTOCOL) {
    // `hello`, `welcome` and `owner` must stay recognisable in every protocol version.
    const isOwner = kind === "welcome" || (kind === "owner" && state !== "leaving");
    if (typeof protocol !== "number" || !(isOwner || kind === "hello")) return undefined;
    return protocol > PROTOCOL ? "newer" : isOwner ? "older-owner" : "older-hello";
  }
  for (const [name, type] of Object.entries(FIELDS[kind as keyof FieldsByMessageKind])) {
    const value = message[name];
    const actual = Array.isArray(value) ? "array" : typeof value;
    if (type !== "any" && (actual !== type || value === null)) return undefined;
  }
  return message as unknown as TabMessage;
}
