/**
 * A stream's connection can die in silence, and its token can be refused. `Stream` adds a timeout and token renewal to either
 * transport, a WebSocket or a response body. Over a WebSocket it can also send.
 */
import { startTimer } from "../../time/timer.js";
import type { ProofSource } from "./agent_proof.js";
import type { CallerIdentity, CredentialSource } from "./credential.js";
import type { ResponseItem } from "./frames.js";
import type { SocketCalls } from "./socket_calls.js";
import { localEnd, unexpectedEnd } from "./status.js";

/** How long a stream may be silent until the server has announced its keepalive interval. */
export const SILENCE_DEFAULT_MS = 30_000;
/** How long a stream may be silent until its probe is answered, in milliseconds. */
const PROBE_ANSWER_MS = 5_000;
/**
 * The maximum number of bytes queued for the reader. WebSockets have no backpressure, so beyond this the stream fails,
 * and its reader resumes from its last position.
 */
const WAITING_BYTES_MAX = 32 * 1024 * 1024;

/** The end of a stream that has not failed: its reader should open another at once. */
export const REOPEN = localEnd("unavailable", "the stream was closed to be opened again");

/** A stream's transport: a WebSocket or a response body. */
export interface Carrier {
  readonly calls?: SocketCalls;
  /** Signals that the reader is waiting for a message. */
  pull(): void;
  send(message: Uint8Array): void;
  close(): void;
}

/** Starts a transport. It passes each arrival to `sink`, until the stream ends or is closed. */
export type Carry = (caller: CallerIdentity, sink: (arrival: ResponseItem) => void) => Carrier;

type Phase =
  /** No message has arrived yet. A refused token is renewed once, and the `sent` messages are then sent again. */
  | { readonly kind: "starting"; readonly sent: Uint8Array[]; readonly isRenewed: boolean }
  | { readonly kind: "open" }
  /** A probe was sent, and the stream fails unless it is answered soon. */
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
  /** Resolves the `next` call that is waiting. */
  #reader: ((arrival: ResponseItem) => void) | undefined;
  /** The promise of that call, which concurrent calls share. */
  #reading: Promise<ResponseItem> | undefined;
  #carrier: Carrier | undefined;
  #phase: Phase = { kind: "starting", sent: [], isRenewed: false };
  #cancelSilenceTimer: (() => void) | undefined;
  #silenceMs = SILENCE_DEFAULT_MS;
  /** A message that the server answers at once. `check` sends it to test the connection. */
  #probe: Uint8Array | undefined;

  constructor(credential: CredentialSource, proofs: ProofSource | undefined, carry: Carry, onClosed: () => void) {
    this.#credential = credential;
    this.#proofs = proofs;
    this.#carry = carry;
    this.#onClosed = onClosed;
    void this.#start();
  }

  /** The unary calls that share the stream's WebSocket. */
  get calls(): SocketCalls | undefined {
    return this.#carrier?.calls;
  }

  /** Returns the next message; after the end, always the final status. Concurrent calls get the same result. */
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
   * Sets the timeout: the stream fails after `silenceMs` without a message. `probe` is a message that the server
   * answers immediately.
   */
  expect(silenceMs: number, probe?: Uint8Array): void {
    this.#silenceMs = silenceMs;
    this.#probe = probe;
    if (this.#reader !== undefined) this.#restartSilenceTimer();
  }

  /**
   * Sends the probe and fails the stream unless it answers soon. Reopens a stream that has no probe, and one that a login has
   * opened: the deployment judges a caller only when a stream opens.
   */
  check(): void {
    if (this.#phase.kind !== "open") return;
    if (this.#probe === undefined || this.#credential.isLogin) return this.reopen();
    this.#phase = { kind: "probing" };
    this.send(this.#probe);
    if (this.#reader !== undefined) this.#restartSilenceTimer();
  }

  /** The reader has read the probe's answer. No other message proves anything: it may have arrived before the network broke. */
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
      if (this.#waitingBytes > WAITING_BYTES_MAX) this.#fail("more has arrived than was read");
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
    this.#cancelSilenceTimer = startTimer(() => this.#fail("the stream gave no sign of life"), silenceMs);
  }
}
