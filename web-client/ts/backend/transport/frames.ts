/**
 * Encodes and decodes gRPC-Web frames. Browsers have no native gRPC, so calls use gRPC-Web, which puts the messages and
 * the final status into the body as frames: a flag byte, a four-byte big-endian length and the payload. The reader
 * never throws; invalid input ends the response with an error status.
 */
import { type CallStatus, parseStatus, localStatus } from "./status.js";
import type { Bytes } from "../../rules/util/bytes.js";

/** The maximum accepted message size, which is the most that the backend can be configured to send (API-282). */
export const MESSAGE_BYTES_MAX = 25 * 1024 * 1024;
/** The maximum accepted size of a trailer frame or head frame. */
const TRAILERS_BYTES_MAX = 64 * 1024;
const HEADER_BYTES = 5;
/** The flag byte of a message frame. */
export const MESSAGE = 0;
/** The flag byte of a trailer frame. */
export const TRAILERS = 0x80;
/**
 * The flag byte of a head frame, our extension to gRPC-Web. A head frame carries a call's headers on a WebSocket, or
 * where real HTTP headers would trigger a CORS preflight (docs/decisions/0012).
 */
const HEAD = 0x40;
/** The content type of a gRPC-Web body. */
export const GRPC_WEB = "application/grpc-web+proto";
/**
 * The header that carries the Router instance, which identifies the backend's current message ordering and changes when
 * the backend is restored.
 */
export const ROUTER_INSTANCE = "conclave-router-instance";

/** Header values, keyed by lowercase name. */
export type HeaderFields = Readonly<Record<string, string>>;

/** The next item of a response: a message or the final status. */
export type ResponseItem = { readonly message: Uint8Array } | { readonly end: CallStatus };

/** Builds a frame, copying the payload. */
export function encodeFrame(payload: Uint8Array, flag = MESSAGE): Bytes {
  const bytes = new Uint8Array(HEADER_BYTES + payload.length);
  bytes[0] = flag;
  new DataView(bytes.buffer).setUint32(1, payload.length);
  bytes.set(payload, HEADER_BYTES);
  return bytes;
}

/** Prefixes `body` with a head frame, which carries `fields` in place of HTTP headers. */
export function prependHeadFrame(fields: HeaderFields, body: Uint8Array = new Uint8Array()): Bytes {
  const lines = Object.entries(fields).map(([name, value]) => `${name}:${value}\r\n`);
  const head = encodeFrame(new TextEncoder().encode(lines.join("")), HEAD);
  const bytes = new Uint8Array(head.length + body.length);
  bytes.set(head);
  bytes.set(body, head.length);
  return bytes;
}

/**
 * Splits bytes into the headers in their leading head frame and the body that follows it. Returns `undefined` if they
 * do not start with a valid head frame.
 */
export function splitHeadFrame(bytes: Bytes): [Headers, Bytes] | undefined {
  if (bytes[0] !== HEAD || bytes.length < HEADER_BYTES) return undefined;
  const end = HEADER_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
  if (end > Math.min(bytes.length, TRAILERS_BYTES_MAX)) return undefined;
  try {
    return [new Headers([...parseHeaderLines(bytes.subarray(HEADER_BYTES, end))]), bytes.subarray(end)];
  } catch {
    // Expected: a TypeError from `Headers` for a malformed name or value.
    return undefined;
  }
}

/**
 * Parses gRPC-Web frames from a body that arrives in chunks. The result does not depend on where the chunk boundaries
 * fall.
 */
export class FrameReader {
  /** Buffered chunks that do not form a complete frame yet. */
  #chunks: Uint8Array[] = [];
  #bytes = 0;
  #status: CallStatus | undefined;

  /** Whether the input so far ends on a frame boundary, with no partial frame buffered. */
  get isAtBoundary(): boolean {
    return this.#bytes === 0;
  }

  /** Adds a chunk and returns the frames that it completes. Ignores all input after the final status. */
  push(chunk: Uint8Array): ResponseItem[] {
    if (this.#status !== undefined) return [];
    if (chunk.length > 0) {
      this.#chunks.push(chunk);
      this.#bytes += chunk.length;
    }
    const arrived: ResponseItem[] = [];
    while (this.#bytes >= HEADER_BYTES) {
      const header = this.#peek();
      const length = new DataView(header.buffer, header.byteOffset).getUint32(1);
      const rejected = validateFrameHeader(header[0] ?? 0, length);
      if (rejected !== undefined) {
        arrived.push({ end: this.#stop(rejected) });
        break;
      }
      if (this.#bytes < HEADER_BYTES + length) break;
      const payload = this.#take(HEADER_BYTES + length).subarray(HEADER_BYTES);
      if (header[0] === MESSAGE) {
        arrived.push({ message: payload });
        continue;
      }
      arrived.push({ end: this.#stop(statusFromTrailers(payload)) });
      break;
    }
    return arrived;
  }

  /** Returns the final status. Call it when the body has ended. */
  finish(): CallStatus {
    return (
      this.#status ??
      localStatus("unavailable", "the response ended without a status: the outcome of the call is unknown")
    );
  }

  #stop(end: CallStatus): CallStatus {
    this.#status = end;
    this.#chunks = [];
    this.#bytes = 0;
    return end;
  }

  /**
   * Returns bytes that start with the next frame's header, without consuming them. The header must already be buffered.
   */
  #peek(): Uint8Array {
    const [first] = this.#chunks;
    if (first !== undefined && first.length >= HEADER_BYTES) return first;
    const joined = this.#take(this.#bytes);
    this.#chunks = [joined];
    this.#bytes = joined.length;
    return joined;
  }

  /** Removes and returns the next `length` bytes, which must be buffered. */
  #take(length: number): Uint8Array {
    this.#bytes -= length;
    const [first] = this.#chunks;
    if (first !== undefined && first.length >= length) {
      if (first.length === length) this.#chunks.shift();
      else this.#chunks[0] = first.subarray(length);
      return first.subarray(0, length);
    }
    const taken = new Uint8Array(length);
    let at = 0;
    while (at < length) {
      const chunk = this.#chunks.shift();
      if (chunk === undefined) break;
      const part = chunk.subarray(0, length - at);
      taken.set(part, at);
      at += part.length;
      if (part.length < chunk.length) this.#chunks.unshift(chunk.subarray(part.length));
    }
    return taken;
  }
}

/** Returns an error status if the frame header is invalid. */
function validateFrameHeader(flag: number, length: number): CallStatus | undefined {
  if (flag === MESSAGE || flag === TRAILERS) {
    const most = flag === MESSAGE ? MESSAGE_BYTES_MAX : TRAILERS_BYTES_MAX;
    return length <= most ? undefined : localStatus("internal", `response frame too large (${length} bytes)`);
  }
  const isCompressed = flag === 1 || flag === (TRAILERS | 1);
  return localStatus("internal", isCompressed ? "the response is compressed" : `unknown response frame flag ${flag}`);
}

/** Parses the `name:value` lines in the payload of a head frame or a trailer frame. */
function parseHeaderLines(payload: Uint8Array): Map<string, string> {
  const trailers = new Map<string, string>();
  for (const line of new TextDecoder().decode(payload).split("\n")) {
    const colon = line.indexOf(":");
    const name = line.slice(0, Math.max(colon, 0)).trim().toLowerCase();
    // Skip an invalid name instead of sanitising it, which could turn it into `grpc-status`.
    if (/^[!-~]+$/.test(name) && !trailers.has(name)) trailers.set(name, line.slice(colon + 1).trim());
  }
  return trailers;
}

/** Parses the status in a trailer frame. */
function statusFromTrailers(payload: Uint8Array): CallStatus {
  const trailers = parseHeaderLines(payload);
  return (
    parseStatus((name) => trailers.get(name)) ??
    localStatus("unavailable", "the trailers have no status: the outcome of the call is unknown")
  );
}
