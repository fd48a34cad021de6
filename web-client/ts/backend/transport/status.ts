/**
 * A call can be ended by the deployment, by a proxy or by a broken network, and only the deployment's own status says what became of the
 * request. `End` describes all three as a gRPC status, and records whether the server sent it. This reads it from headers or trailers.
 */
import { describeError } from "../../rules/util/foreign_error.js";

/** The codes in the order of their numbers, 0 to 16. */
export const CODES = [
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
] as const;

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
  /** Set if there was no token to send, or if the deployment refused a credential that may soon be replaced. */
  readonly awaitsCredential?: true;
}

/** A status that the client makes because the server sent none. */
export function localEnd(code: Code, message: string, cause?: unknown): End {
  return { code, message, details: new Uint8Array(), isFromServer: false, ...(cause === undefined ? {} : { cause }) };
}

/** The code and the message as one text, for people. */
export function describe({ code, message }: End): string {
  return message === "" ? code : `${code}: ${message}`;
}

/** The status for a bug, or for a failure of the platform. */
export function unexpectedEnd(thrown: unknown): End {
  return thrown instanceof CallFailure ? thrown.end : localEnd("internal", describeError(thrown), thrown);
}

/** Like {@link describe}, with advice if the deployment has refused the credential. */
export function explain(end: End): string {
  if (!end.isFromServer || end.code !== "unauthenticated") return describe(end);
  return `${describe(end).replace(/\.$/, "")}. The deployment wants a valid credential: pass a new one if yours has expired`;
}

/** A call that failed. */
export class CallFailure extends Error {
  readonly end: End;
  /** The id of the backend's order of messages, where the response names it. A restore of the backend changes it. */
  readonly routerInstance: string | undefined;

  constructor(end: End, routerInstance?: string) {
    super(explain(end), end.cause === undefined ? undefined : { cause: end.cause });
    this.end = end;
    this.routerInstance = routerInstance;
  }
}

/**
 * The status that the head of a response gives, or `undefined` if the body has it. A `grpc-status` header is the deployment's own
 * answer (trailers-only). Any other error head may come from a proxy.
 */
export function endOfHead({ status, headers }: Pick<Response, "status" | "headers">): End | undefined {
  const fromServer = endOf((name) => headers.get(name));
  // After OK in the headers, the message and the real status are still to come.
  if (fromServer !== undefined && fromServer.code !== "ok") return fromServer;
  // Browsers show a redirect that they did not follow as status 0.
  if (status !== 200) {
    const answer = status === 0 ? "an HTTP redirect" : `HTTP status ${status}`;
    return localEnd(codeOfHttpStatus(status), `${answer}: ${adviceForHttpStatus(status)}`);
  }
  if (/^\s*application\/grpc-web(\+proto)?\s*(;|$)/i.test(headers.get("content-type") ?? "")) return undefined;
  return localEnd("unknown", "the response is not gRPC-Web: check the address");
}

/** The deployment's own failures have a `grpc-status`, so something else gave this answer. */
function adviceForHttpStatus(status: number): string {
  if (status === 413) return "a proxy limits the size of requests";
  if (status >= 502 && status <= 504) return "the deployment is down, or a proxy cannot reach it";
  if (status < 400 || [401, 403, 407].includes(status)) return "check the address, and any proxy that wants a login";
  return "check the address, and any proxy in front of the deployment";
}

/** Maps the HTTP status of a non-gRPC response to a gRPC code. */
function codeOfHttpStatus(status: number): Code {
  switch (status) {
    case 400:
      return "internal";
    case 401:
      return "unauthenticated";
    case 403:
      return "permission-denied";
    case 404:
      return "unimplemented";
    case 429:
    case 502:
    case 503:
    case 504:
      return "unavailable";
    default:
      return "unknown";
  }
}

/**
 * Reads the status from trailers or headers. Returns `undefined` if there is no `grpc-status`. An invalid code becomes
 * `unknown`.
 */
export function endOf(header: (name: string) => string | null | undefined): End | undefined {
  const status = header("grpc-status")?.trim();
  if (status === undefined) return undefined;
  const code = (/^\d+$/.test(status) ? CODES[Number(status)] : undefined) ?? "unknown";
  const message = percentDecoded(header("grpc-message") ?? "");
  return { code, message, details: base64Decoded(header("grpc-status-details-bin") ?? ""), isFromServer: true };
}

/** Decodes percent escapes. Keeps invalid escapes, and turns invalid UTF-8 into replacement characters. */
function percentDecoded(text: string): string {
  const bytes = text.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return new TextDecoder().decode(Uint8Array.from(bytes, (character) => character.charCodeAt(0)));
}

/** Decodes base64 with or without padding. Invalid input gives no bytes. */
function base64Decoded(text: string): Uint8Array {
  try {
    return Uint8Array.from(atob(text.trim()), (character) => character.charCodeAt(0));
  } catch {
    // Expected: the InvalidCharacterError of `atob`.
    return new Uint8Array();
  }
}
