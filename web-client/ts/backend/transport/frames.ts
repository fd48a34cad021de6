/**
 * Encodes and decodes gRPC-Web frames. Browsers have no native gRPC, so calls use gRPC-Web, which puts the messages and
 * the final status into the body as frames: a flag byte, a four-byte big-endian length and the payload. The reader
 * never throws; invalid input ends the response with an error status.
 */
import { type End, endOf, localEnd } from "./status.js";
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
export type Fields = Readonly<Record<string, string>>;

/** The next item of a response: a message or the final status. */
export type ResponseItem = { readonly message: Uint8Array } | { readonly end: End };

/** Builds a frame, copying the payload. */
export function frame(payload: Uint8Array, flag = MESSAGE): Bytes {
  const bytes = new Uint8Array(HEADER_BYTES + payload.length);
  bytes[0] = flag;
  new DataView(bytes.buffer).setUint32(1, payload.length);
  bytes.set(payload, HEADER_BYTES);
  return bytes;
}

/** Prefixes `body` with a head frame, which carries `fields` in place of HTTP headers. */
export function withHead(fields: Fields, body: Uint8Array = new Uint8Array()): Bytes {
  const lines = Object.entries(fields).map(([name, value]) => `${name}:${value}\r\n`);
  const head = frame(new TextEncoder().encode(lines.join("")), HEAD);
  const bytes = new Uint8Array(head.length + body.length);
  bytes.set(head);
  bytes.set(body, head.length);
  return bytes;
}

/**
 * Splits bytes into the headers in their leading head frame and the body that follows it. Returns `undefined` if they
 * do not start with a valid head frame.
 */
export function splitHead(bytes: Bytes): [Headers, Bytes] | undefined {
  if (bytes[0] !== HEAD || bytes.length < HEADER_BYTES) return undefined;
  const end = HEADER_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
  if (end > Math.min(bytes.length, TRAILERS_BYTES_MAX)) return undefined;
  try {
    return [new Headers([...parseLines(bytes.subarray(HEADER_BYTES, end))]), bytes.subarray(end)];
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
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  #end: End | undefined;

  /** Whether the input so far ends on a frame boundary, with no partial frame buffered. */
  get isAtBoundary(): boolean {
    return this.#bytes === 0;
  }

  /** Adds a chunk and returns the frames that it completes. Ignores all input after the final status. */
  push(piece: Uint8Array): ResponseItem[] {
    if (this.#end !== undefined) return [];
    if (piece.length > 0) {
      this.#pieces.push(piece);
      this.#bytes += piece.length;
    }
    const arrived: ResponseItem[] = [];
    while (this.#bytes >= HEADER_BYTES) {
      const header = this.#peek();
      const length = new DataView(header.buffer, header.byteOffset).getUint32(1);
      const refused = judge(header[0] ?? 0, length);
      if (refused !== undefined) {
        arrived.push({ end: this.#stop(refused) });
        break;
      }
      if (this.#bytes < HEADER_BYTES + length) break;
      const payload = this.#take(HEADER_BYTES + length).subarray(HEADER_BYTES);
      if (header[0] === MESSAGE) {
        arrived.push({ message: payload });
        continue;
      }
      arrived.push({ end: this.#stop(endOfTrailers(payload)) });
      break;
    }
    return arrived;
  }

  /** Returns the final status. Call it when the body has ended. */
  finish(): End {
    return (
      this.#end ?? localEnd("unavailable", "the response ended without a status: the outcome of the call is unknown")
    );
  }

  #stop(end: End): End {
    this.#end = end;
    this.#pieces = [];
    this.#bytes = 0;
    return end;
  }

  /**
   * Returns bytes that start with the next frame's header, without consuming them. The header must already be buffered.
   */
  #peek(): Uint8Array {
    const [first] = this.#pieces;
    if (first !== undefined && first.length >= HEADER_BYTES) return first;
    const joined = this.#take(this.#bytes);
    this.#pieces = [joined];
    this.#bytes = joined.length;
    return joined;
  }

  /** Removes and returns the next `length` bytes, which must be buffered. */
  #take(length: number): Uint8Array {
    this.#bytes -= length;
    const [first] = this.#pieces;
    if (first !== undefined && first.length >= length) {
      if (first.length === length) this.#pieces.shift();
      else this.#pieces[0] = first.subarray(length);
      return first.subarray(0, length);
    }
    const taken = new Uint8Array(length);
    let at = 0;
    while (at < length) {
      const piece = this.#pieces.shift();
      if (piece === undefined) break;
      const part = piece.subarray(0, length - at);
      taken.set(part, at);
      at += part.length;
      if (part.length < piece.length) this.#pieces.unshift(piece.subarray(part.length));
    }
    return taken;
  }
}

/** Returns an error status if the frame header is invalid. */
function judge(flag: number, length: number): End | undefined {
  if (flag === MESSAGE || flag === TRAILERS) {
    const most = flag === MESSAGE ? MESSAGE_BYTES_MAX : TRAILERS_BYTES_MAX;
    return length <= most ? undefined : localEnd("internal", `response frame too large (${length} bytes)`);
  }
  const isCompressed = flag === 1 || flag === (TRAILERS | 1);
  return localEnd("internal", isCompressed ? "the response is compressed" : `unknown response frame flag ${flag}`);
}

/** Parses the `name:value` lines in the payload of a head frame or a trailer frame. */
function parseLines(payload: Uint8Array): Map<string, string> {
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
function endOfTrailers(payload: Uint8Array): End {
  const trailers = parseLines(payload);
  return (
    endOf((name) => trailers.get(name)) ??
    localEnd("unavailable", "the trailers have no status: the outcome of the call is unknown")
  );
}
