/** The codes in the order of their numbers, 0 to 16. */
export declare const CODES: readonly [
  "ok",
  "cancelled",
  "unknown",
  "invalid-argument",
  "deadline-exceeded",
  "not-found",
  "already-exists",
  "permission-denied",
  "resource-exhausted",
  "failed-precondition",
  "aborted",
  "out-of-range",
  "unimplemented",
  "internal",
  "unavailable",
  "data-loss",
  "unauthenticated",
];
/** A gRPC code by its name. */
export type Code = (typeof CODES)[number];
/** How a call or a stream ended. */
export interface End {
  readonly code: Code;
  /** A human-readable description. */
  readonly message: string;
  /** The encoded `google.rpc.Status`; empty where there is none. */
  readonly details: Uint8Array;
  /**
   * Whether the server sent this status. If not, the response was broken or absent, and the call may have
   * had its effect.
   */
  readonly isFromServer: boolean;
  /** The underlying error, if the status is not from the server. */
  readonly cause?: unknown;
  /** Set if nothing was sent, because there is no token to send. */
  readonly lacksToken?: true;
}
/** A status that the client makes because the server sent none. */
export declare function localEnd(code: Code, message: string, cause?: unknown): End;
/** The code and the message as one text, for people. */
export declare function describe({ code, message }: End): string;
/** The status for a bug, or for a failure of the platform. */
export declare function unexpectedEnd(thrown: unknown): End;
/** Like {@link describe}, with advice if the deployment has refused the credential. */
export declare function explain(end: End): string;
/** A call that failed. */
export declare class CallFailure extends Error {
  readonly end: End;
  /** The Router instance that answered, where the response names it. */
  readonly routerInstance: string | undefined;
  constructor(end: End, routerInstance?: string);
}
/**
 * The status that the head of a response gives, or `undefined` if the body has it. A `grpc-status` header is the deployment's own
 * answer (trailers-only). Any other error head may come from a proxy.
 */
export declare function endOfHead({ status, headers }: Pick<Response, "status" | "headers">): End | undefined;
/**
 * Reads the status from trailers or headers. Returns `undefined` if there is no `grpc-status`. An invalid code becomes
 * `unknown`.
 */
export declare function endOf(header: (name: string) => string | null | undefined): End | undefined;
