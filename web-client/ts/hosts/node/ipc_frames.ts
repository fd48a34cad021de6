/**
 * The wire format for messages between processes that share a store: one line of JSON per message, over a local socket.
 * Node, Bun and Deno have no common serialisation format for structured clones.
 *
 * JSON cannot represent `undefined`, infinity, bytes or errors, so these are encoded as arrays whose first element is a
 * type tag. Real arrays are tagged in the same way.
 */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { isBytes, isError } from "../../rules/util/type_guards.js";

/**
 * The maximum size of a frame, and of the data buffered for a peer that is not reading. Exceeding it closes the socket.
 */
const BYTES_MAX = 256 << 20;

const LINE_FEED = 0x0a;

export function writeFrame(socket: Socket, value: unknown): void {
  if (socket.writableLength > BYTES_MAX) socket.destroy();
  else if (socket.writable) socket.write(`${JSON.stringify(toTaggedJson(value))}\n`);
}

/** Calls `onFrame` with each value received on `socket`. Closes the socket on the first malformed frame. */
export function readFrames(socket: Socket, onFrame: (value: unknown) => void): void {
  let pieces: Buffer[] = [];
  let length = 0;
  // Socket errors can be ignored, because each is followed by a `close` event.
  socket.on("error", () => undefined);
  socket.on("data", (chunk: Buffer) => {
    let rest = chunk;
    for (let end = rest.indexOf(LINE_FEED); end >= 0 && !socket.destroyed; end = rest.indexOf(LINE_FEED)) {
      let value: unknown;
      try {
        value = fromTaggedJson(JSON.parse(Buffer.concat([...pieces, rest.subarray(0, end)]).toString()));
      } catch {
        // Expected: parsing throws a SyntaxError if the peer does not speak this protocol.
        return void socket.destroy();
      }
      [pieces, length, rest] = [[], 0, rest.subarray(end + 1)];
      onFrame(value);
    }
    pieces.push(rest);
    length += rest.length;
    if (length > BYTES_MAX) socket.destroy();
  });
}

function toTaggedJson(value: unknown): unknown {
  if (value === undefined) return ["undefined"];
  if (value === Infinity) return ["infinity"];
  if (isError(value)) return ["error", value.message];
  if (isBytes(value)) return ["bytes", Buffer.from(value).toString("base64")];
  return Array.isArray(value) ? ["array", value.map(toTaggedJson)] : mapMembers(value, toTaggedJson);
}

function fromTaggedJson(value: unknown): unknown {
  if (!Array.isArray(value)) return mapMembers(value, fromTaggedJson);
  const [type, content] = value as unknown[];
  if (type === "undefined") return undefined;
  if (type === "infinity") return Infinity;
  if (type === "error") return new Error(String(content));
  if (type === "bytes") return new Uint8Array(Buffer.from(String(content), "base64"));
  if (type === "array" && Array.isArray(content)) return content.map(fromTaggedJson);
  throw new TypeError("unknown type");
}

function mapMembers(value: unknown, map: (member: unknown) => unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, map(member)]));
}
