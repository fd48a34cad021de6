// The exports of edge/src. The build generates index.js; this file lets the type check run without a build.

export function initSync(options: { module: WebAssembly.Module }): void;
export function __wbg_reset_state(): void;
export function logPanics(): void;
export function handleFetch(
  request: Request,
  env: unknown,
  context: ExecutionContext,
  login?: AppLogin,
): Promise<Response>;
export function handleSuspension(
  env: unknown,
  context: ExecutionContext,
  userId: string,
  isSuspended: boolean,
): Promise<void>;

/**
 * The app's callback that identifies the caller of one call. `authorization` is the call's credential, which may have
 * arrived in a head frame or a WebSocket subprotocol. `socketCallPath` is the RPC's path if the call arrived on a
 * WebSocket.
 */
export type AppLogin = (
  authorization: string | undefined,
  socketCallPath: string | undefined,
) => Promise<{ user: string } | { agent: string } | null>;

export class ObjectHost {
  constructor(name: string, state: DurableObjectState, env: unknown);
  call(method: string, request: Uint8Array): Promise<Uint8Array>;
  onSocketOpen(socket: bigint): void;
  onSocketMessage(socket: bigint, message: Uint8Array): Promise<void>;
  onSocketClose(socket: bigint): void;
  alarm(): Promise<void>;
}

export interface BodySource {
  next(trySend?: (chunk: Uint8Array) => boolean): Promise<Uint8Array | undefined>;
  isDrained(): boolean;
  isTruncated(): boolean;
  status(): number;
  cancel(): void;
}

export interface FileSource {
  next(): Promise<Uint8Array | undefined>;
  isEvicted(): boolean;
  free(): void;
}

export interface RequestSink {
  push(piece: Uint8Array): boolean;
  ready(): Promise<void>;
  end(): void;
  onBinaryMessage(message: Uint8Array): void;
  onTextMessage(): void;
  reject(reason: string): void;
  onClientDisconnected(): void;
}

export interface SocketCalls {
  respond(message: Uint8Array, isCongested: boolean): Promise<Uint8Array>;
}
