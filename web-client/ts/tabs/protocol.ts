/**
 * Only one of a store's tabs, the *owner*, runs the engine, and the others must reach it. These are the messages between the tabs, and
 * their parser.
 *
 * The store's channel carries `hello` (a tab looks for the owner) and `owner` (the owner's state). Each tab also has its own
 * channel to the owner, which starts with `welcome`. There the tab sends `call`, `abort` and `bye`, and the owner sends
 * `response`, `failure` and `events`. These carry an epoch that names one period of ownership, so stale messages are dropped.
 * Between a page and its own worker, the same messages take a port; see `direct_port.ts`.
 */

/**
 * The version of the tab protocol. Tabs with different versions do not work together: the lower one gives way. Raise it when an
 * operation changes, or the format of the package's `Endpoint.values`. Otherwise a tab would write the new format through an owner that
 * has not migrated the store.
 */
export const PROTOCOL = 14;

/** The maximum number of open calls per tab, including watches. */
export const IN_FLIGHT_MAX = 1024;

/** The fields of every message, by its kind. */
const FIELDS = {
  hello: { tab: "string" },
  owner: { epoch: "string", state: "string" },
  welcome: { epoch: "string", agent: "string" },
  call: { epoch: "string", number: "number", operation: "string", args: "array" },
  abort: { epoch: "string", number: "number" },
  bye: { epoch: "string" },
  response: { epoch: "string", number: "number", result: "any" },
  failure: { epoch: "string", number: "number", failure: "object" },
  /** `offset` counts the watch's earlier events, so that a tab notices a lost message. */
  events: { epoch: "string", number: "number", offset: "number", events: "array" },
} as const;

interface Types {
  readonly string: string;
  readonly number: number;
  readonly object: object;
  readonly array: readonly unknown[];
  readonly any: unknown;
}

type Fields = typeof FIELDS;

/** A message of this protocol. */
export type TabMessage = {
  [Kind in keyof Fields]: { readonly kind: Kind } & {
    readonly [Name in keyof Fields[Kind]]: Fields[Kind][Name] extends keyof Types ? Types[Fields[Kind][Name]] : never;
  };
}[keyof Fields];

/** Sends a message to the other end. */
export type SendMessage = (message: TabMessage) => void;

/** The state that an owner announces for its epoch. */
export type OwnerState = "opening" | "open" | "leaving";

/** Adds the protocol version to an outgoing message. */
export function withVersion(message: TabMessage): object {
  return { protocol: PROTOCOL, ...message };
}

/** A sign of life from a tab with another protocol version. */
export type ForeignMessage = "newer" | "older-owner" | "older-hello";

/** Validates an incoming message. Returns `undefined` for one that is not valid, or that says nothing across versions. */
export function parse(data: unknown): TabMessage | ForeignMessage | undefined {
  if (typeof data !== "object" || data === null) return undefined;
  const message = data as Record<string, unknown>;
  const { protocol, kind, state } = message;
  if (typeof kind !== "string" || !Object.hasOwn(FIELDS, kind)) return undefined;
  if (protocol !== PROTOCOL) {
    // `hello`, `welcome` and `owner` must be recognizable in every protocol version.
    const isOwner = kind === "welcome" || (kind === "owner" && state !== "leaving");
    if (typeof protocol !== "number" || !(isOwner || kind === "hello")) return undefined;
    return protocol > PROTOCOL ? "newer" : isOwner ? "older-owner" : "older-hello";
  }
  for (const [name, type] of Object.entries(FIELDS[kind as keyof Fields])) {
    const value = message[name];
    const actual = Array.isArray(value) ? "array" : typeof value;
    if (type !== "any" && (actual !== type || value === null)) return undefined;
  }
  return message as unknown as TabMessage;
}
