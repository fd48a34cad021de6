/**
 * A stream's connection can die silently, and its token can be rejected. `Stream` adds an idle timeout and token
 * renewal on top of either transport: a WebSocket or an HTTP response body. Over a WebSocket it can also send messages.
 */
import { startTimer } from "../../time/timer.js";
import type { AgentProofSource } from "./agent_proof.js";
import type { CallerIdentity, CredentialSource } from "./credential.js";
import type { ResponseItem } from "./frames.js";
import type { SocketCalls } from "./socket_calls.js";
import { localStatus, statusFromThrown } from "./status.js";

/** The idle timeout that applies until the server has announced its keepalive interval. */
export const IDLE_TIMEOUT_DEFAULT_MS = 30_000;
/** The shorter idle timeout that applies while a liveness probe is unanswered. */
const PROBE_TIMEOUT_MS = 5_000;
/**
 * The maximum number of bytes queued for the reader. WebSockets have no backpressure, so beyond this the stream fails,
 * and its reader resumes from its last position.
 */
const WAITING_BYTES_MAX = 32 * 1024 * 1024;

/**
 * The status of a stream that was closed deliberately so that its reader opens a new one immediately. It is not a
 * failure.
 */
export const REOPEN = localStatus("unavailable", "the stream was closed in order to reconnect");

/** A stream's transport: a WebSocket or a response body. */
export interface StreamTransport {
  readonly calls?: SocketCalls;
  /** Signals that the reader is waiting for a message. */
  pull(): void;
  send(message: Uint8Array): void;
  close(): void;
}

/** Starts a transport, which passes each message and the final status to `sink` until the stream ends or is closed. */
export type TransportOpener = (caller: CallerIdentity, sink: (item: ResponseItem) => void) => StreamTransport;

type StreamPhase =
  /** No message has arrived yet. If the token is rejected, it is renewed once and the `sent` messages are replayed. */
  | { readonly kind: "starting"; readonly sent: Uint8Array[]; readonly isRenewed: boolean }
  | { readonly kind: "open" }
  /** A liveness probe is in flight, and the stream fails unless the server responds soon. */
  | { readonly kind: "probing" }
  | { readonly kind: "closed" };

/** An open stream with one reader. */
export class Stream {
  readonly #credential: CredentialSource;
  readonly #proofs: AgentProofSource | undefined;
  readonly #openTransport: TransportOpener;
  readonly #onClosed: () => void;
  readonly #queue: ResponseItem[] = [];
  #waitingBytes = 0;
  /** Resolves the pending `next` call. */
  #reader: ((item: ResponseItem) => void) | undefined;
  /** The promise of the pending `next` call, shared by concurrent callers. */
  #reading: Promise<ResponseItem> | undefined;
  #transport: StreamTransport | undefined;
  #phase: StreamPhase = { kind: "starting", sent: [], isRenewed: false };
  #cancelIdleTimer: (() => void) | undefined;
  #idleTimeoutMs = IDLE_TIMEOUT_DEFAULT_MS;
  /** A message to which the server responds immediately. `checkLiveness` sends it to test the connection. */
  #probe: Uint8Array | undefined;

  constructor(
    credential: CredentialSource,
    proofs: AgentProofSource | undefined,
    openTransport: TransportOpener,
    onClosed: () => void,
  ) {
    this.#credential = credential;
    this.#proofs = proofs;
    this.#openTransport = openTransport;
    this.#onClosed = onClosed;
    void this.#start();
  }

  /** The unary calls multiplexed over the stream's WebSocket, if it has one. */
  get calls(): SocketCalls | undefined {
    return this.#transport?.calls;
  }

  /**
   * Returns the next message, or the final status once the stream has ended. Concurrent calls share the same result.
   */
  next(): Promise<ResponseItem> {
    this.#reading ??= new Promise<ResponseItem>((resolve) => {
      const item = this.#queue[0];
      if (item === undefined) {
        this.#reader = resolve;
        this.#restartIdleTimer();
        this.#transport?.pull();
        return;
      }
      if ("message" in item) {
        this.#queue.shift();
        this.#waitingBytes -= item.message.length;
      }
      resolve(item);
    }).finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  /** Sends a message on a bidirectional stream. Queues it if the stream has not started yet. */
  send(message: Uint8Array): void {
    if (this.#phase.kind === "starting") this.#phase.sent.push(message);
    this.#transport?.send(message);
  }

  /**
   * Sets the idle timeout: the stream fails after `idleTimeoutMs` without a message. `probe` is a message to which the
   * server responds immediately, used to test the connection.
   */
  setIdleTimeout(idleTimeoutMs: number, probe?: Uint8Array): void {
    this.#idleTimeoutMs = idleTimeoutMs;
    this.#probe = probe;
    if (this.#reader !== undefined) this.#restartIdleTimer();
  }

  /**
   * Tests the connection by sending the probe, and fails the stream unless the server responds soon. A stream without a
   * probe is reopened instead. So is one authenticated by a user's login, because the deployment otherwise rechecks the
   * caller only once a minute.
   */
  checkLiveness(): void {
    this.calls?.doubtLogin();
    if (this.#phase.kind !== "open") return;
    if (this.#probe === undefined || this.#credential.isLogin) return this.reopen();
    this.#phase = { kind: "probing" };
    this.send(this.#probe);
    if (this.#reader !== undefined) this.#restartIdleTimer();
  }

  /**
   * Records that the reader has received the response to the probe. No other message proves that the connection is
   * alive, because it may have been buffered before the network failed.
   */
  onProbeResponse(): void {
    if (this.#phase.kind === "probing") this.#phase = { kind: "open" };
  }

  /** Ends the stream with `REOPEN`, so that its reader opens another. */
  reopen(): void {
    this.#end({ end: REOPEN });
  }

  /** Ends the stream with the status `cancelled`. */
  close(): void {
    this.#end({ end: localStatus("cancelled", "the stream was closed") });
  }

  async #start(rejected?: string): Promise<void> {
    let caller: CallerIdentity;
    try {
      caller = { token: await this.#credential.token(rejected), proof: await this.#proofs?.proof() };
    } catch (thrown) {
      return this.#end({ end: statusFromThrown(thrown) });
    }
    const phase = this.#phase;
    if (phase.kind !== "starting") return;
    const transport = this.#openTransport(caller, (item) => {
      if (this.#phase.kind !== "closed" && this.#transport === transport) this.#handleItem(item, caller.token);
    });
    this.#transport = transport;
    for (const message of phase.sent) transport.send(message);
    if (this.#reader !== undefined) transport.pull();
  }

  #handleItem(item: ResponseItem, token: string | undefined): void {
    if ("end" in item) {
      const end = this.#proofs?.handleRejectionStatus(item.end) ?? item.end;
      const phase = this.#phase;
      const mayRenew = phase.kind === "starting" && !phase.isRenewed && this.#credential.isRenewable;
      if (end.code !== "unauthenticated" || !mayRenew) {
        return this.#end({ end: this.#credential.classifyAuthFailure(end, this.#proofs?.sign !== undefined) });
      }
      this.#phase = { ...phase, isRenewed: true };
      this.#transport?.close();
      this.#transport = undefined;
      void this.#start(token);
      return;
    }
    if (this.#phase.kind === "starting") this.#phase = { kind: "open" };
    this.#credential.markAccepted();
    if (this.#reader === undefined) {
      this.#waitingBytes += item.message.length;
      this.#queue.push(item);
      if (this.#waitingBytes > WAITING_BYTES_MAX) this.#fail("too much unread data is buffered");
    } else this.#resolveReader(item);
  }

  #fail(message: string): void {
    this.#end({ end: localStatus("unavailable", message) });
  }

  #end(item: ResponseItem): void {
    if (this.#phase.kind === "closed") return;
    this.#phase = { kind: "closed" };
    this.#transport?.close();
    this.#onClosed();
    this.#queue.push(item);
    this.#resolveReader(item);
  }

  /** Resolves the pending `next` call, if there is one. */
  #resolveReader(item: ResponseItem): void {
    this.#cancelIdleTimer?.();
    const reader = this.#reader;
    this.#reader = undefined;
    reader?.(item);
  }

  #restartIdleTimer(): void {
    this.#cancelIdleTimer?.();
    const idleTimeoutMs = this.#phase.kind === "probing" ? PROBE_TIMEOUT_MS : this.#idleTimeoutMs;
    this.#cancelIdleTimer = startTimer(() => this.#fail("the stream stopped responding"), idleTimeoutMs);
  }
}
