/**
 * Connects the processes that share a store. Only the *store owner*, the process that holds the store's lock, runs the
 * agent. It listens on a local socket, to which the other processes connect. As in the browser, each client of the
 * store is called a *tab*.
 *
 * Each side learns that the other has gone when the socket closes, so there is no polling while the owner is alive.
 * Start reading at `acquireOwnership`.
 */
import net from "node:net";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { type Channel, type PeerConnector, TABS_MAX } from "../host.js";
import { storeLockedError } from "../locked_error.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { listenAndPublishAddress, readAddress, removeAddress } from "./owner_socket_address.js";
import { readFrames, writeFrame } from "./ipc_frames.js";
import { retryPause, tryLock } from "./lock.js";

/**
 * How long `waitForDeadTabDetection` gives the event loop to notice a dead process's socket, which the operating system
 * closes immediately.
 */
const FLUSH_MS = 50;

/**
 * The maximum number of consecutive attempts (about ten seconds' worth) that may find the lock held but no process
 * listening.
 */
const MISSES_MAX = 400;

/**
 * A message on the socket, with its routing information. This format must stay the same across releases, so that a tab
 * can detect that the store owner runs a different release.
 */
interface Frame {
  /** The id of the sending tab. */
  readonly from?: string | undefined;
  /** The id of the tab whose channel carries the message, or `undefined` for the store-wide channel. */
  readonly tab?: string | undefined;
  readonly message?: unknown;
}

export class ProcessPeers implements PeerConnector {
  readonly #file: string;
  readonly #channels = new Map<string | undefined, (message: unknown) => void>();
  /**
   * The open sockets, each with the id of the tab at the other end. The store owner has one per tab, and every other
   * tab has a single socket to the owner.
   */
  readonly #sockets = new Map<net.Socket, string | undefined>();
  /** This tab's id, as passed to `markAlive`. */
  #tab: string | undefined;
  /**
   * The last frame posted on the store-wide channel. The store owner replays it to each new connection, so that the
   * joining tab learns the owner's state.
   */
  #greeting: Frame | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  channel(tab: string | undefined, onMessage: (message: unknown) => void): Channel {
    this.#channels.set(tab, onMessage);
    return {
      postMessage: (message) => {
        const frame = { from: this.#tab, tab, message };
        if (tab === undefined) this.#greeting = frame;
        for (const [socket, peer] of this.#sockets) {
          if (tab === undefined || tab === peer || tab === this.#tab) writeFrame(socket, frame);
        }
      },
      close: () => this.#channels.delete(tab),
    };
  }

  async acquireOwnership(signal: AbortSignal, onCutOff: () => void): Promise<() => void> {
    for (let misses = 0; misses < MISSES_MAX; ) {
      signal.throwIfAborted();
      const unlock = tryLock(this.#file);
      if (unlock !== undefined) return this.#serve(unlock);
      misses = (await this.#connectToOwner(signal)) ? 0 : misses + 1;
      onCutOff();
      if (!signal.aborted) await retryPause();
    }
    throw storeLockedError(
      `the process that has ${this.#file} open cannot be reached: run both outside a sandbox, or close that one`,
    );
  }

  async markAlive(tab: string): Promise<() => void> {
    this.#tab = tab;
    // There is nothing to release, because the open socket itself shows that the tab is alive.
    return () => undefined;
  }

  onTabLeft(tab: string, signal: AbortSignal, callback: () => void): void {
    const [socket] = [...this.#sockets].findLast(([, peer]) => peer === tab) ?? [];
    socket?.once("close", callback);
    signal.addEventListener("abort", () => socket?.off("close", callback));
  }

  waitForDeadTabDetection(): Promise<unknown> {
    return setTimeout(FLUSH_MS);
  }

  /**
   * Connects to the store owner and stays connected until the owner goes away or `signal` aborts. Returns whether the
   * connection was established.
   */
  async #connectToOwner(signal: AbortSignal): Promise<boolean> {
    const address = readAddress(this.#file);
    if (address === undefined) return false;
    let isReached = false;
    const socket = net.connect({ path: address }, () => (isReached = true));
    const leave = (): void => void socket.destroy();
    signal.addEventListener("abort", leave);
    this.#addSocket(socket);
    await new Promise((resolve) => socket.once("close", resolve));
    signal.removeEventListener("abort", leave);
    return isReached;
  }

  async #serve(unlock: () => void): Promise<() => void> {
    const server = net.createServer((socket) => {
      if (this.#greeting !== undefined) writeFrame(socket, this.#greeting);
      this.#addSocket(socket);
    });
    // Accept more connections than the tab limit, so that excess tabs can be told that the limit has been reached.
    server.maxConnections = 2 * TABS_MAX;
    server.on("error", () => undefined);
    // A sandbox may forbid sockets. In that case the agent still works, but other processes get
    // `store-locked`.
    await listenAndPublishAddress(server, this.#file).catch((error: unknown) =>
      process.emitWarning(`other processes cannot share ${this.#file}: ${describeError(error)}`),
    );
    return () => {
      server.close();
      removeAddress(this.#file);
      unlock();
      for (const socket of this.#sockets.keys()) socket.destroy();
    };
  }

  #addSocket(socket: net.Socket): void {
    this.#sockets.set(socket, undefined);
    socket.once("close", () => this.#sockets.delete(socket));
    readFrames(socket, (frame) => {
      const { from, tab, message } = (frame ?? {}) as Frame;
      this.#sockets.set(socket, from);
      this.#channels.get(tab)?.(message);
    });
  }
}
