import type { Socket } from "node:net";
export declare function writeFrame(socket: Socket, value: unknown): void;
/** Calls `onFrame` with each value. Closes the socket at the first malformed frame. */
export declare function readFrames(socket: Socket, onFrame: (value: unknown) => void): void;
