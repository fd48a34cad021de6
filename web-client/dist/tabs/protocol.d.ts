/**
 * The messages between the tabs of one store, and their parser.
 *
 * The store's channel carries `hello` (a tab looks for the owner) and `owner` (the owner's state). Each tab also has its own
 * channel to the owner, which starts with `welcome`. There the tab sends `request`, `abort` and `bye`, and the owner sends
 * `response`, `failure` and `events`. These carry an epoch that names one period of ownership, so stale messages are dropped.
 */
/** The version of the tab protocol. Tabs with different versions do not work together. */
export declare const PROTOCOL = 3;
/** The maximum number of open requests per tab, including watches. */
export declare const IN_FLIGHT_MAX = 1024;
/** The most tabs one owner serves. */
export declare const TABS_MAX = 256;
/** The fields of every message, by its kind. */
declare const FIELDS: {
  readonly hello: {
    readonly tab: "string";
  };
  readonly owner: {
    readonly epoch: "string";
    readonly state: "string";
  };
  readonly welcome: {
    readonly epoch: "string";
    readonly agent: "string";
  };
  readonly request: {
    readonly epoch: "string";
    readonly number: "number";
    readonly operation: "string";
    readonly args: "array";
  };
  readonly abort: {
    readonly epoch: "string";
    readonly number: "number";
  };
  readonly bye: {
    readonly epoch: "string";
  };
  readonly response: {
    readonly epoch: "string";
    readonly number: "number";
    readonly result: "any";
  };
  readonly failure: {
    readonly epoch: "string";
    readonly number: "number";
    readonly failure: "object";
  };
  readonly events: {
    readonly epoch: "string";
    readonly number: "number";
    readonly events: "array";
  };
};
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
  [Kind in keyof Fields]: {
    readonly kind: Kind;
  } & {
    readonly [Name in keyof Fields[Kind]]: Fields[Kind][Name] extends keyof Types ? Types[Fields[Kind][Name]] : never;
  };
}[keyof Fields];
/** Sends a message to the other end. */
export type Post = (message: TabMessage) => void;
/** The state that an owner announces for its epoch. */
export type OwnerState = "opening" | "open" | "leaving";
/** Adds the protocol version to an outgoing message. */
export declare function withVersion(message: TabMessage): object;
/**
 * Validates an incoming message. Returns `"foreign"` if it is from an owner with another protocol version, and
 * `undefined` for anything else that is not valid.
 */
export declare function parse(data: unknown): TabMessage | "foreign" | undefined;
export {};
