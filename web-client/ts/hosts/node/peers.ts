/**
 * Several processes can open one store, but only the one with its lock, the *owner*, runs the agent. The others must reach it. So the owner
 * listens on a local socket, and they connect to it. As in a browser, each user of the store is called a *tab*.
 *
 * A closed socket tells each side that the other has gone, so nothing polls while an owner lives. Start at `own`.
 */
import net from "node:net";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { type Channel, type Peers, TABS_MAX } from "../host.js";
import { locked } from "../locked.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { listen, readAddress, removeAddress } from "./address.js";
import { readFrames, writeFrame } from "./frames.js";
import { retryPause, tryLock } from "./lock.js";

/** The operating system closes a dead process's socket at once. The event loop gets this long to see it. */
const FLUSH_MS = 50;

/** How often in a row the lock may be taken while nobody listens: for about ten seconds. */
const MISSES_MAX = 400;

/** Every release must understand this form, so that it can tell that an owner runs another release. */
interface Frame {
  /** The sending tab. */
  readonly from?: string | undefined;
  /** The tab whose channel carries the message; none for the store's channel. */
  readonly tab?: string | undefined;
  readonly message?: unknown;
}

export class ProcessPeers implements Peers {
  readonly #file: string;
  readonly #channels = new Map<string | undefined, (message: unknown) => void>();
  /** The owner has a socket for each tab. Any other tab has one, to the owner. */
  readonly #sockets = new Map<net.Socket, string | undefined>();
  /** This tab's id, from `enter`. */
  #tab: string | undefined;
  /** The last frame on the store's channel. The owner sends it to each new connection, which so learns the owner's state. */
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

  async own(signal: AbortSignal, onCutOff: () => void): Promise<() => void> {
    for (let misses = 0; misses < MISSES_MAX; ) {
      signal.throwIfAborted();
      const unlock = tryLock(this.#file);
      if (unlock !== undefined) return this.#serve(unlock);
      misses = (await this.#followOwner(signal)) ? 0 : misses + 1;
      onCutOff();
      if (!signal.aborted) await retryPause();
    }
    throw locked(
      `the process that has ${this.#file} open cannot be reached: run both outside a sandbox, or close that one`,
    );
  }

  async enter(tab: string): Promise<() => void> {
    this.#tab = tab;
    // The socket shows that the tab is alive.
    return () => undefined;
  }

  onLeft(tab: string, signal: AbortSignal, callback: () => void): void {
    const [socket] = [...this.#sockets].findLast(([, peer]) => peer === tab) ?? [];
    socket?.once("close", callback);
    signal.addEventListener("abort", () => socket?.off("close", callback));
  }

  flush(): Promise<unknown> {
    return setTimeout(FLUSH_MS);
  }

  /** Stays connected to the owner until it goes or the signal aborts. Returns whether it was reached. */
  async #followOwner(signal: AbortSignal): Promise<boolean> {
    const address = readAddress(this.#file);
    if (address === undefined) return false;
    let isReached = false;
    const socket = net.connect({ path: address }, () => (isReached = true));
    const leave = (): void => void socket.destroy();
    signal.addEventListener("abort", leave);
    this.#add(socket);
    await new Promise((resolve) => socket.once("close", resolve));
    signal.removeEventListener("abort", leave);
    return isReached;
  }

  async #serve(unlock: () => void): Promise<() => void> {
    const server = net.createServer((socket) => {
      if (this.#greeting !== undefined) writeFrame(socket, this.#greeting);
      this.#add(socket);
    });
    // Leave room to tell further tabs that there are too many.
    server.maxConnections = 2 * TABS_MAX;
    server.on("error", () => undefined);
    // A sandbox may forbid sockets. The agent still works, and other processes get `store-locked`.
    await listen(server, this.#file).catch((error: unknown) =>
      process.emitWarning(`other processes cannot share ${this.#file}: ${describeError(error)}`),
    );
    return () => {
      server.close();
      removeAddress(this.#file);
      unlock();
      for (const socket of this.#sockets.keys()) socket.destroy();
    };
  }

  #add(socket: net.Socket): void {
    this.#sockets.set(socket, undefined);
    socket.once("close", () => this.#sockets.delete(socket));
    readFrames(socket, (frame) => {
      const { from, tab, message } = (frame ?? {}) as Frame;
      this.#sockets.set(socket, from);
      this.#channels.get(tab)?.(message);
    });
  }
}
