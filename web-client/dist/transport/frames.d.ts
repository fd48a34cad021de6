/**
 * Writes and reads gRPC-Web frames: a flag byte, a four-byte big-endian length, and the payload. Invalid input ends the
 * response with an error status; it never throws.
 */
import { type End } from "./status.js";
/** The longest message that is read: the most the backend can be configured to send (API-282). */
export declare const MESSAGE_BYTES_MAX: number;
/** The flag of a message. */
export declare const MESSAGE = 0;
/** The flag of trailers. */
export declare const TRAILERS = 128;
/** The content type of a body of frames. */
export declare const GRPC_WEB = "application/grpc-web+proto";
/** The header that names the Router instance that answered. */
export declare const ROUTER_INSTANCE = "conclave-router-instance";
/** Headers by their names in lower case. */
export type Fields = Readonly<Record<string, string>>;
/** The next item of a response: a message or the final status. */
export type Arrival =
  | {
      readonly message: Uint8Array;
    }
  | {
      readonly end: End;
    };
/** `Uint8Array<ArrayBuffer>`, written so that TypeScript before 5.7 can read the package's declarations. */
export type UnsharedBytes = ReturnType<Uint8Array["slice"]>;
/** Builds a frame, copying the payload. */
export declare function frame(payload: Uint8Array, flag?: number): UnsharedBytes;
/** Puts a head frame before a body. */
export declare function withHead(fields: Fields, body?: Uint8Array): UnsharedBytes;
/** Splits bytes into their head frame and the body after it. Returns `undefined` if they start with no valid head frame. */
export declare function splitHead(bytes: UnsharedBytes): [Headers, UnsharedBytes] | undefined;
/** Reads frames from a body that arrives in pieces. The result does not depend on how the body is split. */
export declare class FrameReader {
  #private;
  /** Whether no partial frame is buffered. */
  get isAtBoundary(): boolean;
  /** Adds a piece and returns the frames that it completes. Ignores all input after the final status. */
  push(piece: Uint8Array): Arrival[];
  /** Returns the final status. Call it when the body has ended. */
  finish(): End;
}
