// The frames and statuses that gRPC and gRPC-Web share.

/** The largest message that the SDKs send or accept. */
export const MESSAGE_BYTES_MAX = 25 * 2 ** 20;

/** The first byte of a frame. */
export const Flag = { message: 0, trailers: 0x80 } as const;

export const Code = {
  ok: 0,
  invalidArgument: 3,
  permissionDenied: 7,
  resourceExhausted: 8,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

/** The error of a failed call. Its code and message are returned to the caller. */
export class Status extends Error {
  readonly code: number;
  /** How long to wait before retrying, if the call was rate limited. */
  readonly retryMs: number | undefined;

  constructor(code: number, message: string, retryMs?: number) {
    super(message);
    this.code = code;
    this.retryMs = retryMs;
  }
}

const HEADER_BYTES = 5;

export function frame(flag: number, body: Uint8Array) {
  const header = Buffer.alloc(HEADER_BYTES, flag);
  header.writeUInt32BE(body.length, 1);
  return Buffer.concat([header, body]);
}

/**
 * Splits a byte stream into frames. `admit` is called with each frame's length before memory is allocated for it, and
 * may throw.
 */
export async function* readFrames(chunks: AsyncIterable<Uint8Array>, admit: (bytes: number) => void) {
  const header = Buffer.alloc(HEADER_BYTES);
  let target = header;
  let filled = 0;
  for await (let chunk of chunks) {
    while (chunk.length > 0) {
      const part = chunk.subarray(0, target.length - filled);
      target.set(part, filled);
      filled += part.length;
      chunk = chunk.subarray(part.length);
      if (target === header && filled === HEADER_BYTES) {
        const length = header.readUInt32BE(1);
        if (length > MESSAGE_BYTES_MAX) throw new Status(Code.outOfRange, `a message of ${length} bytes is too large`);
        admit(length);
        [target, filled] = [Buffer.alloc(length), 0];
      }
      if (target !== header && filled === target.length) {
        yield { flag: header.readUInt8(0), body: target };
        [target, filled] = [header, 0];
      }
    }
  }
}
