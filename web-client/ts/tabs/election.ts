/**
 * Only one tab may run a store's endpoint, and any tab can close or crash at any time. So the tabs elect a leader: the tab that holds
 * the store's lock is the *owner*, and the others attach to it.
 *
 * This is one tab's part in that election. It takes facts and messages, and returns the steps that `TabClient` must take. It does no
 * I/O. Start at `Phase`.
 */
import { ConclaveError } from "../rules/errors.js";
import type { Ownership } from "./ownership.js";
import type { ForeignMessage, OwnerState, TabMessage } from "./protocol.js";
import { refusalIn, type Sharing } from "./welcome.js";

/** An `epoch` is a random name for one tab's period of ownership. */
type Phase =
  /** The tab has neither an owner nor the lock. Its calls wait. */
  | { readonly kind: "waiting" }
  /** Another tab is the owner, and has welcomed this one. */
  | { readonly kind: "attached"; readonly epoch: string }
  /** The tab holds the lock, and opens the endpoint. */
  | { readonly kind: "opening"; readonly epoch: string }
  /** The tab runs the endpoint, for itself and for the other tabs. */
  | { readonly kind: "serving"; readonly epoch: string; readonly ownership: Ownership }
  /** The tab still holds the lock while its endpoint closes. It serves no other tab. */
  | { readonly kind: "leaving"; readonly epoch: string }
  /** The tab was closed or has failed. If it failed while it was serving, its endpoint must still be closed. */
  | { readonly kind: "ended"; readonly ownership: Ownership | undefined };

/** What a tab must do about a message. */
export type Step =
  /** Send this on the store's channel. */
  | { readonly kind: "broadcast"; readonly message: TabMessage }
  /** Start a session for another tab. */
  | { readonly kind: "accept"; readonly tab: string; readonly ownership: Ownership }
  /** The store has a living owner, so stop the timer that limits the wait for one. */
  | { readonly kind: "stop-timer" }
  | { readonly kind: "send-hello" }
  | { readonly kind: "connect"; readonly epoch: string }
  | { readonly kind: "disconnect" }
  /** Pass an answer of the owner to its call. */
  | { readonly kind: "receive"; readonly message: TabMessage }
  /** Close the endpoint and release the lock, then end. */
  | { readonly kind: "resign"; readonly failure: ConclaveError }
  | { readonly kind: "end"; readonly failure: ConclaveError };

export class Election {
  readonly #sharing: Sharing;
  #phase: Phase = { kind: "waiting" };

  constructor(sharing: Sharing) {
    this.#sharing = sharing;
  }

  /** The endpoint that this tab runs, until it stops serving. */
  get ownership(): Ownership | undefined {
    return "ownership" in this.#phase ? this.#phase.ownership : undefined;
  }

  /** The epoch of the other tab that this one is attached to. */
  get attachedEpoch(): string | undefined {
    return this.#phase.kind === "attached" ? this.#phase.epoch : undefined;
  }

  /** This tab's own epoch, while it holds the lock. */
  get #ownEpoch(): string | undefined {
    const phase = this.#phase;
    return phase.kind === "opening" || phase.kind === "serving" || phase.kind === "leaving" ? phase.epoch : undefined;
  }

  /** The connection to the owner is gone. */
  detached(): void {
    if (this.#phase.kind === "attached") this.#phase = { kind: "waiting" };
  }

  lockAcquired(epoch: string): void {
    if (this.#phase.kind !== "ended") this.#phase = { kind: "opening", epoch };
  }

  endpointOpened(ownership: Ownership): void {
    if (this.#phase.kind === "opening") this.#phase = { kind: "serving", epoch: this.#phase.epoch, ownership };
  }

  stoppedServing(): void {
    if (this.#phase.kind === "serving") this.#phase = { kind: "leaving", epoch: this.#phase.epoch };
    else if (this.#phase.kind === "ended") this.#phase = { kind: "ended", ownership: undefined };
  }

  lockReleased(): void {
    if (this.#ownEpoch !== undefined) this.#phase = { kind: "waiting" };
  }

  /** Returns false if the tab has ended before. */
  end(): boolean {
    if (this.#phase.kind === "ended") return false;
    this.#phase = { kind: "ended", ownership: this.ownership };
    return true;
  }

  /** Tells the other tabs the owner's state. A tab without the lock says nothing. */
  announce(state: OwnerState): Step[] {
    const epoch = this.#ownEpoch;
    return epoch === undefined ? [] : [{ kind: "broadcast", message: { kind: "owner", epoch, state } }];
  }

  /** A message has arrived on the channel that all tabs of the store share. */
  onStoreMessage(message: TabMessage | ForeignMessage | undefined): Step[] {
    const phase = this.#phase;
    if (phase.kind === "ended" || message === undefined) return [];
    if (typeof message === "string") return this.#onForeignMessage(message);
    if (message.kind === "hello") {
      if (phase.kind !== "serving") return this.announce("opening");
      return [{ kind: "accept", tab: message.tab, ownership: phase.ownership }];
    }
    if (message.kind !== "owner" || this.#ownEpoch !== undefined || !this.#sharing.isShared) return [];

    const steps: Step[] = [{ kind: "stop-timer" }];
    if (phase.kind === "attached") {
      // Either this tab's owner says that it leaves, or it has crashed and another tab has the lock.
      const isOwnerGone = message.state === "leaving" ? message.epoch === phase.epoch : message.epoch !== phase.epoch;
      if (!isOwnerGone) return steps;
      this.detached();
      steps.push({ kind: "disconnect" });
    }
    if (message.state === "open") steps.push({ kind: "send-hello" });
    return steps;
  }

  /** A message has arrived on the channel between this tab and the owner. */
  onOwnerMessage(message: TabMessage | ForeignMessage | undefined): Step[] {
    if (this.#phase.kind === "ended" || this.#ownEpoch !== undefined || message === undefined) return [];
    if (typeof message === "string") return this.#onForeignMessage(message);
    if (message.kind !== "welcome")
      return "epoch" in message && message.epoch === this.attachedEpoch ? [{ kind: "receive", message }] : [];

    const failure = refusalIn(message.agent, this.#sharing.agent);
    if (failure !== undefined) return [{ kind: "end", failure }];
    const { epoch } = message;
    this.#phase = { kind: "attached", epoch };
    return [{ kind: "stop-timer" }, { kind: "connect", epoch }];
  }

  /** The older release gives way, so that a deploy never locks a person out until she finds her other tabs. */
  #onForeignMessage(message: ForeignMessage): Step[] {
    switch (message) {
      case "older-hello":
        return this.announce(this.#phase.kind === "serving" ? "open" : "opening");
      case "older-owner":
        // That owner may have missed the first `hello`. The timer limits the wait for it to leave.
        return [{ kind: "send-hello" }];
      case "newer":
        if (this.#ownEpoch === undefined) return [{ kind: "end", failure: superseded() }];
        return this.#sharing.isShared ? [{ kind: "resign", failure: superseded() }] : [];
    }
  }
}

function superseded(): ConclaveError {
  return new ConclaveError(
    "newer-schema",
    "a newer release has opened this store in another tab or process: reload this page, or update and restart this program",
  );
}
