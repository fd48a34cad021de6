/**
 * Represents how a call ended, and parses that status from headers or trailers.
 *
 * A call can be ended by the deployment, a proxy or a network failure, but only the deployment's own status says what
 * happened to the request. `CallStatus` expresses all three as a gRPC status, and records whether the server sent it.
 */
import { describeError } from "../../rules/util/foreign_error.js";

/** The gRPC status codes, indexed by their numeric value (0 to 16). */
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

/** The name of a gRPC status code. */
export type GrpcStatusCode = (typeof CODES)[number];

/** The final status of a call or stream. */
export interface CallStatus {
  readonly code: GrpcStatusCode;
  /** A human-readable description. */
  readonly message: string;
  /** The encoded `google.rpc.Status`, or empty if there is none. */
  readonly details: Uint8Array;
  /**
   * Whether the server sent this status. If not, the response was malformed or missing, and the call may still have
   * taken effect.
   */
  readonly isFromServer: boolean;
  /** The underlying error, if the status is not from the server. */
  readonly cause?: unknown;
  /** Set if no token could be obtained, or if the deployment rejected a credential that may soon be replaced. */
  readonly awaitsCredential?: true;
}

/** Creates a client-side status for a call that ended without one from the server. */
export function localStatus(code: GrpcStatusCode, message: string, cause?: unknown): CallStatus {
  return { code, message, details: new Uint8Array(), isFromServer: false, ...(cause === undefined ? {} : { cause }) };
}

/** Formats the status code and message as a human-readable string. */
export function formatStatus({ code, message }: CallStatus): string {
  return message === "" ? code : `${code}: ${message}`;
}

/**
 * Converts a thrown value to a status. Anything but a `CallFailure` is a bug or a platform failure, and becomes
 * `internal`.
 */
export function statusFromThrown(thrown: unknown): CallStatus {
  return thrown instanceof CallFailure ? thrown.status : localStatus("internal", describeError(thrown), thrown);
}

/** Formats a status like {@link formatStatus}, adding advice if the deployment rejected the credential. */
export function formatStatusWithAdvice(status: CallStatus): string {
  if (!status.isFromServer || status.code !== "unauthenticated") return formatStatus(status);
  return `${formatStatus(status).replace(/\.$/, "")}. The deployment requires a valid credential: pass a new one if yours has expired`;
}

/** The error thrown when a call fails. */
export class CallFailure extends Error {
  readonly status: CallStatus;
  /**
   * The Router instance id, if the response included one. It identifies the backend's message order, and changes when
   * the backend is restored.
   */
  readonly routerInstance: string | undefined;

  constructor(status: CallStatus, routerInstance?: string) {
    super(formatStatusWithAdvice(status), status.cause === undefined ? undefined : { cause: status.cause });
    this.status = status;
    this.routerInstance = routerInstance;
  }
}

/**
 * Derives a call's final status from the HTTP status and headers, or returns `undefined` if the status will follow in
 * the body. A `grpc-status` header comes from the deployment itself (a trailers-only response), whereas any other error
 * response may come from a proxy.
 */
export function statusFromResponseHead({
  status,
  headers,
}: Pick<Response, "status" | "headers">): CallStatus | undefined {
  const fromServer = parseStatus((name) => headers.get(name));
  // An OK status in the headers is not final: the message and the real status follow in the body.
  if (fromServer !== undefined && fromServer.code !== "ok") return fromServer;
  // Browsers report a redirect that they did not follow as status 0.
  if (status !== 200) {
    const description = status === 0 ? "an HTTP redirect" : `HTTP status ${status}`;
    return localStatus(codeFromHttpStatus(status), `${description}: ${adviceForHttpStatus(status)}`);
  }
  if (/^\s*application\/grpc-web(\+proto)?\s*(;|$)/i.test(headers.get("content-type") ?? "")) return undefined;
  return localStatus("unknown", "the response is not gRPC-Web: check the address");
}

/**
 * Returns troubleshooting advice for an HTTP error without a `grpc-status`. The deployment includes one when a call
 * fails, so this response usually means a wrong address or comes from a proxy.
 */
function adviceForHttpStatus(status: number): string {
  if (status === 413) return "a proxy limits the size of requests";
  if (status >= 502 && status <= 504) return "the deployment is down, or a proxy cannot reach it";
  if (status < 400 || [401, 403, 407].includes(status)) return "check the address, and any proxy that requires a login";
  return "check the address, and any proxy in front of the deployment";
}

/** Maps the HTTP status of a non-gRPC response to a gRPC code. */
function codeFromHttpStatus(status: number): GrpcStatusCode {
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
export function parseStatus(header: (name: string) => string | null | undefined): CallStatus | undefined {
  const status = header("grpc-status")?.trim();
  if (status === undefined) return undefined;
  const code = (/^\d+$/.test(status) ? CODES[Number(status)] : undefined) ?? "unknown";
  const message = percentDecode(header("grpc-message") ?? "");
  return { code, message, details: base64Decode(header("grpc-status-details-bin") ?? ""), isFromServer: true };
}

/**
 * Decodes percent escapes, leaving invalid escapes as they are and turning invalid UTF-8 into replacement characters.
 */
function percentDecode(text: string): string {
  const bytes = text.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return new TextDecoder().decode(Uint8Array.from(bytes, (character) => character.charCodeAt(0)));
}

/** Decodes base64 with or without padding. Returns an empty array for invalid input. */
function base64Decode(text: string): Uint8Array {
  try {
    return Uint8Array.from(atob(text.trim()), (character) => character.charCodeAt(0));
  } catch {
    // Expected: `atob` throws an InvalidCharacterError for invalid base64, which is treated as empty.
    return new Uint8Array();
  }
}
