/**
 * Leader election among the tabs that share a store. Only one tab may run the store's endpoint, and any tab can close
 * or crash at any time. The tab that holds the store's lock is the *store owner*, and the others attach to it.
 *
 * This is the state machine for one tab. It takes events and messages, and returns the steps that `TabClient` must
 * perform. It does no I/O. Start at `ElectionPhase`.
 */
import { ConclaveError } from "../rules/errors.js";
import { sealedError } from "../owner/sealing_rows.js";
import { storeDeletedError } from "./call_errors.js";
import type { StoreOwnership } from "./store_ownership.js";
import type { OtherVersionMessage, StoreOwnerState, TabMessage } from "./protocol.js";
import { findWelcomeRejection, type SharingOptions } from "./welcome_message.js";

/** A tab's state in the election. An `epoch` is a random id for one tab's term as store owner. */
type ElectionPhase =
  /** The tab neither holds the lock nor is attached to a store owner. Its calls are queued. */
  | { readonly kind: "waiting" }
  /** Another tab owns the store, and has sent this tab a `welcome`. */
  | { readonly kind: "attached"; readonly epoch: string }
  /** The tab holds the lock and is opening the endpoint. */
  | { readonly kind: "opening"; readonly epoch: string }
  /** The tab runs the endpoint, for itself and for the other tabs. */
  | { readonly kind: "serving"; readonly epoch: string; readonly ownership: StoreOwnership }
  /** The tab still holds the lock while its endpoint closes, but no longer serves other tabs. */
  | { readonly kind: "leaving"; readonly epoch: string }
  /**
   * The tab was closed or has failed. If it failed while serving, `ownership` is the endpoint that still has to be
   * closed.
   */
  | { readonly kind: "ended"; readonly ownership: StoreOwnership | undefined };

/** An action that a tab must take in response to a message. */
export type ElectionStep =
  /** Broadcast `message` on the store's channel. */
  | { readonly kind: "broadcast"; readonly message: TabMessage }
  /** Start a session for another tab. */
  | { readonly kind: "accept"; readonly tab: string; readonly ownership: StoreOwnership }
  /** The store owner is alive, so cancel the timeout for finding one. */
  | { readonly kind: "stop-timer" }
  | { readonly kind: "send-hello" }
  | { readonly kind: "connect"; readonly epoch: string }
  | { readonly kind: "disconnect" }
  /** Deliver a response from the store owner to the pending call. */
  | { readonly kind: "receive"; readonly message: TabMessage }
  /** Close the endpoint and release the lock, then end. */
  | { readonly kind: "resign"; readonly failure: ConclaveError }
  | { readonly kind: "end"; readonly failure: ConclaveError };

export class Election {
  readonly #sharing: SharingOptions;
  #phase: ElectionPhase = { kind: "waiting" };
  /** The registered name of the agent that this tab first connected to. */
  #agentName: string | undefined;

  constructor(sharing: SharingOptions) {
    this.#sharing = sharing;
  }

  /** The endpoint that this tab runs, or `undefined` if the tab is not serving or has stopped. */
  get ownership(): StoreOwnership | undefined {
    return "ownership" in this.#phase ? this.#phase.ownership : undefined;
  }

  /** The epoch of the owning tab that this tab is attached to, if any. */
  get attachedEpoch(): string | undefined {
    return this.#phase.kind === "attached" ? this.#phase.epoch : undefined;
  }

  /** This tab's own epoch, while it holds the lock. */
  get #ownEpoch(): string | undefined {
    const phase = this.#phase;
    return phase.kind === "opening" || phase.kind === "serving" || phase.kind === "leaving" ? phase.epoch : undefined;
  }

  /**
   * Returns whether an engine that runs the agent `name` may serve this tab, and remembers the first name. A tab that
   * was suspended while its store was deleted can find a new device in its place.
   */
  acceptsAgent(name: string): boolean {
    return (this.#agentName ??= name) === name;
  }

  /** Records that the connection to the store owner has been lost. */
  onDetached(): void {
    if (this.#phase.kind === "attached") this.#phase = { kind: "waiting" };
  }

  onLockAcquired(epoch: string): void {
    if (this.#phase.kind !== "ended") this.#phase = { kind: "opening", epoch };
  }

  onEndpointOpened(ownership: StoreOwnership): void {
    if (this.#phase.kind === "opening") this.#phase = { kind: "serving", epoch: this.#phase.epoch, ownership };
  }

  onStoppedServing(): void {
    if (this.#phase.kind === "serving") this.#phase = { kind: "leaving", epoch: this.#phase.epoch };
    else if (this.#phase.kind === "ended") this.#phase = { kind: "ended", ownership: undefined };
  }

  onLockReleased(): void {
    if (this.#ownEpoch !== undefined) this.#phase = { kind: "waiting" };
  }

  /** Moves to the `ended` phase. Returns `false` if the tab had already ended. */
  end(): boolean {
    if (this.#phase.kind === "ended") return false;
    this.#phase = { kind: "ended", ownership: this.ownership };
    return true;
  }

  /** Returns the step that broadcasts this tab's state as store owner, or no steps if it does not hold the lock. */
  announce(state: StoreOwnerState): ElectionStep[] {
    const epoch = this.#ownEpoch;
    return epoch === undefined ? [] : [{ kind: "broadcast", message: { kind: "owner", epoch, state } }];
  }

  /** Handles a message on the channel that all of the store's tabs share. */
  onStoreMessage(message: TabMessage | OtherVersionMessage | undefined): ElectionStep[] {
    const phase = this.#phase;
    if (phase.kind === "ended" || message === undefined) return [];
    if (typeof message === "string") return this.#onOtherVersionMessage(message);
    // The deleting tab may be out of date, and must not evict the device that has already replaced its own.
    if (message.kind === "deleting") return message.name === this.#agentName ? this.#yield(storeDeletedError()) : [];
    if (message.kind === "sealing") return this.#yield(sealedError());
    if (message.kind === "hello") {
      if (phase.kind !== "serving") return this.announce("opening");
      return [{ kind: "accept", tab: message.tab, ownership: phase.ownership }];
    }
    // A former owner that has just woken up may have welcomed tabs, which are about to look for the current one.
    if (message.kind === "owner" && message.state === "leaving" && phase.kind === "serving")
      return this.announce("open");
    if (message.kind !== "owner" || this.#ownEpoch !== undefined || !this.#sharing.isShared) return [];

    const steps: ElectionStep[] = [{ kind: "stop-timer" }];
    if (phase.kind === "attached") {
      // The store owner is gone if it announces that it is leaving, or if another epoch appears, which means that it
      // crashed and another tab took the lock.
      const isOwnerGone = message.state === "leaving" ? message.epoch === phase.epoch : message.epoch !== phase.epoch;
      if (!isOwnerGone) return steps;
      this.onDetached();
      steps.push({ kind: "disconnect" });
    }
    if (message.state === "open") steps.push({ kind: "send-hello" });
    return steps;
  }

  /** Handles a message on the channel between this tab and the store owner. */
  onOwnerMessage(message: TabMessage | OtherVersionMessage | undefined): ElectionStep[] {
    if (this.#phase.kind === "ended" || this.#ownEpoch !== undefined || message === undefined) return [];
    if (typeof message === "string") return this.#onOtherVersionMessage(message);
    if (message.kind !== "welcome")
      return "epoch" in message && message.epoch === this.attachedEpoch ? [{ kind: "receive", message }] : [];

    const failure = findWelcomeRejection(message.agent, this.#sharing.agent);
    if (failure !== undefined) return [{ kind: "end", failure }];
    if (!this.acceptsAgent(message.name)) return [{ kind: "end", failure: storeDeletedError() }];
    const { epoch } = message;
    this.#phase = { kind: "attached", epoch };
    return [{ kind: "stop-timer" }, { kind: "connect", epoch }];
  }

  /**
   * Handles a message from a tab that runs a different release. The older release yields, so that a deploy never locks
   * users out until they find and close their other tabs.
   */
  #onOtherVersionMessage(message: OtherVersionMessage): ElectionStep[] {
    switch (message) {
      case "older-hello":
        return this.announce(this.#phase.kind === "serving" ? "open" : "opening");
      case "older-owner":
        // The store owner runs an older release and may have missed this tab's first `hello`, which makes it yield, so
        // send another. The search timeout limits how long this tab waits for it to leave.
        return [{ kind: "send-hello" }];
      case "newer":
        return this.#yield(supersededError());
    }
  }

  /** Returns the steps that leave the store and end with `failure`. An owner that does not share its store keeps it. */
  #yield(failure: ConclaveError): ElectionStep[] {
    if (this.#ownEpoch === undefined) return [{ kind: "end", failure }];
    return this.#sharing.isShared ? [{ kind: "resign", failure }] : [];
  }
}

function supersededError(): ConclaveError {
  return new ConclaveError(
    "newer-schema",
    "a newer release has opened this store in another tab or process: reload this page, or update and restart this program",
  );
}
