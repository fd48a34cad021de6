/**
 * Remembers why the endpoint's last publish did not succeed. The engine retries publishes by itself, so nothing else
 * would tell a post's author what it is waiting for. Does no I/O.
 */
import type { CallFailure, CallStatus } from "../backend/transport/status.js";
import type { Refusal } from "../rules/unsent_posts.js";

function refusalCode(status: CallStatus): Refusal["code"] {
  if (status.awaitsCredential) return "credential-failed";
  if (!status.isFromServer) return "network-unavailable";
  return status.code === "resource-exhausted" ? status.code : "unavailable";
}

export class PublishRefusals {
  /** The functions to call when `last` has changed. */
  readonly listeners = new Set<() => void>();
  /** The publishes that are waiting for one of the deployment's limits. */
  readonly #limited = new Set<object>();
  #last: Refusal | undefined;

  get last(): Refusal | undefined {
    return this.#last;
  }

  onLimit(call: object, category: string): void {
    this.#limited.add(call);
    this.#set({ code: "resource-exhausted", message: `the deployment's limit on ${category} has been reached` });
  }

  /** Records the end of a publish, with its `failure` if it has one. */
  onEnd(call: object, failure?: CallFailure): void {
    this.#limited.delete(call);
    if (failure === undefined) return this.reset();
    const { status, message } = failure;
    // The engine itself cancels a publish, and recovers from a restored backend.
    if (status.code === "cancelled" || status.code === "failed-precondition") return;
    this.#set({ code: refusalCode(status), message });
  }

  /** Forgets the last refusal, unless a publish is still waiting for a limit. */
  reset(): void {
    if (this.#limited.size === 0) this.#set(undefined);
  }

  #set(refusal: Refusal | undefined): void {
    if (refusal?.code === this.#last?.code && refusal?.message === this.#last?.message) return;
    this.#last = refusal;
    for (const listener of this.listeners) listener();
  }
}
