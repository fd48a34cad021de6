/**
 * A stream's connection can die silently, and its token can be rejected. `Stream` adds an idle timeout and token
 * renewal on top of either transport: a WebSocket or an HTTP response body. Over a WebSocket it can also send messages.
 */
import { startTimer } from "../../time/timer.js";
import type { ProofSource } from "./agent_proof.js";
import type { CallerIdentity, CredentialSource } from "./credential.js";
import type { ResponseItem } from "./frames.js";
import type { SocketCalls } from "./socket_calls.js";
import { localEnd, unexpectedEnd } from "./status.js";

/** The idle timeout that applies until the server has announced its keepalive interval. */
export const SILENCE_DEFAULT_MS = 30_000;
/** The shorter idle timeout that applies while a liveness probe is unanswered. */
const PROBE_ANSWER_MS = 5_000;
/**
 * The maximum number of bytes queued for the reader. WebSockets have no backpressure, so beyond this the stream fails,
 * and its reader resumes from its last position.
 */
const WAITING_BYTES_MAX = 32 * 1024 * 1024;

/**
 * The status of a stream that was closed deliberately so that its reader opens a new one immediately. It is not a
 * failure.
 */
export const REOPEN = localEnd("unavailable", "the stream was closed in order to reconnect");

/** A stream's transport: a WebSocket or a response body. */
export interface Carrier {
  readonly calls?: SocketCalls;
  /** Signals that the reader is waiting for a message. */
  pull(): void;
  send(message: Uint8Array): void;
  close(): void;
}

/** Starts a transport, which passes each message and the final status to `sink` until the stream ends or is closed. */
export type Carry = (caller: CallerIdentity, sink: (arrival: ResponseItem) => void) => Carrier;

type Phase =
  /** No message has arrived yet. If the token is rejected, it is renewed once and the `sent` messages are replayed. */
  | { readonly kind: "starting"; readonly sent: Uint8Array[]; readonly isRenewed: boolean }
  | { readonly kind: "open" }
  /** A liveness probe is in flight, and the stream fails unless the server responds soon. */
  | { readonly kind: "probing" }
  | { readonly kind: "closed" };

/** An open stream with one reader. */
export class Stream {
  readonly #credential: CredentialSource;
  readonly #proofs: ProofSource | undefined;
  readonly #carry: Carry;
  readonly #onClosed: () => void;
  readonly #arrived: ResponseItem[] = [];
  #waitingBytes = 0;
  /** Resolves the pending `next` call. */
  #reader: ((arrival: ResponseItem) => void) | undefined;
  /** The promise of the pending `next` call, shared by concurrent callers. */
  #reading: Promise<ResponseItem> | undefined;
  #carrier: Carrier | undefined;
  #phase: Phase = { kind: "starting", sent: [], isRenewed: false };
  #cancelSilenceTimer: (() => void) | undefined;
  #silenceMs = SILENCE_DEFAULT_MS;
  /** A message to which the server responds immediately. `check` sends it to test the connection. */
  #probe: Uint8Array | undefined;

  constructor(credential: CredentialSource, proofs: ProofSource | undefined, carry: Carry, onClosed: () => void) {
    this.#credential = credential;
    this.#proofs = proofs;
    this.#carry = carry;
    this.#onClosed = onClosed;
    void this.#start();
  }

  /** The unary calls multiplexed over the stream's WebSocket, if it has one. */
  get calls(): SocketCalls | undefined {
    return this.#carrier?.calls;
  }

  /**
   * Returns the next message, or the final status once the stream has ended. Concurrent calls share the same result.
   */
  next(): Promise<ResponseItem> {
    this.#reading ??= new Promise<ResponseItem>((resolve) => {
      const arrival = this.#arrived[0];
      if (arrival === undefined) {
        this.#reader = resolve;
        this.#restartSilenceTimer();
        this.#carrier?.pull();
        return;
      }
      if ("message" in arrival) {
        this.#arrived.shift();
        this.#waitingBytes -= arrival.message.length;
      }
      resolve(arrival);
    }).finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  /** Sends a message on a bidirectional stream. Queues it if the stream has not started yet. */
  send(message: Uint8Array): void {
    if (this.#phase.kind === "starting") this.#phase.sent.push(message);
    this.#carrier?.send(message);
  }

  /**
   * Sets the idle timeout: the stream fails after `silenceMs` without a message. `probe` is a message to which the
   * server responds immediately, used to test the connection.
   */
  expect(silenceMs: number, probe?: Uint8Array): void {
    this.#silenceMs = silenceMs;
    this.#probe = probe;
    if (this.#reader !== undefined) this.#restartSilenceTimer();
  }

  /**
   * Tests the connection by sending the probe, and fails the stream unless the server responds soon. A stream without a
   * probe is reopened instead. So is one authenticated by a user's login, because the deployment checks the caller only
   * when a stream opens.
   */
  check(): void {
    if (this.#phase.kind !== "open") return;
    if (this.#probe === undefined || this.#credential.isLogin) return this.reopen();
    this.#phase = { kind: "probing" };
    this.send(this.#probe);
    if (this.#reader !== undefined) this.#restartSilenceTimer();
  }

  /**
   * Records that the reader has received the response to the probe. No other message proves that the connection is
   * alive, because it may have been buffered before the network failed.
   */
  probeAnswered(): void {
    if (this.#phase.kind === "probing") this.#phase = { kind: "open" };
  }

  /** Ends the stream with `REOPEN`, so that its reader opens another. */
  reopen(): void {
    this.#end({ end: REOPEN });
  }

  /** Ends the stream with the status `cancelled`. */
  close(): void {
    this.#end({ end: localEnd("cancelled", "the stream was closed") });
  }

  async #start(refused?: string): Promise<void> {
    let caller: CallerIdentity;
    try {
      caller = { token: await this.#credential.token(refused), proof: await this.#proofs?.proof() };
    } catch (thrown) {
      return this.#end({ end: unexpectedEnd(thrown) });
    }
    const phase = this.#phase;
    if (phase.kind !== "starting") return;
    const carrier = this.#carry(caller, (arrival) => {
      if (this.#phase.kind !== "closed" && this.#carrier === carrier) this.#take(arrival, caller.token);
    });
    this.#carrier = carrier;
    for (const message of phase.sent) carrier.send(message);
    if (this.#reader !== undefined) carrier.pull();
  }

  #take(arrival: ResponseItem, token: string | undefined): void {
    if ("end" in arrival) {
      const end = this.#proofs?.review(arrival.end) ?? arrival.end;
      const phase = this.#phase;
      const mayRenew = phase.kind === "starting" && !phase.isRenewed && this.#credential.isRenewable;
      if (end.code !== "unauthenticated" || !mayRenew) {
        return this.#end({ end: this.#credential.review(end, this.#proofs?.sign !== undefined) });
      }
      this.#phase = { ...phase, isRenewed: true };
      this.#carrier?.close();
      this.#carrier = undefined;
      void this.#start(token);
      return;
    }
    if (this.#phase.kind === "starting") this.#phase = { kind: "open" };
    this.#credential.accepted();
    if (this.#reader === undefined) {
      this.#waitingBytes += arrival.message.length;
      this.#arrived.push(arrival);
      if (this.#waitingBytes > WAITING_BYTES_MAX) this.#fail("too much unread data is buffered");
    } else this.#resolveReader(arrival);
  }

  #fail(message: string): void {
    this.#end({ end: localEnd("unavailable", message) });
  }

  #end(arrival: ResponseItem): void {
    if (this.#phase.kind === "closed") return;
    this.#phase = { kind: "closed" };
    this.#carrier?.close();
    this.#onClosed();
    this.#arrived.push(arrival);
    this.#resolveReader(arrival);
  }

  /** Resolves the pending `next` call, if there is one. */
  #resolveReader(arrival: ResponseItem): void {
    this.#cancelSilenceTimer?.();
    const reader = this.#reader;
    this.#reader = undefined;
    reader?.(arrival);
  }

  #restartSilenceTimer(): void {
    this.#cancelSilenceTimer?.();
    const silenceMs = this.#phase.kind === "probing" ? PROBE_ANSWER_MS : this.#silenceMs;
    this.#cancelSilenceTimer = startTimer(() => this.#fail("the stream stopped responding"), silenceMs);
  }
}
