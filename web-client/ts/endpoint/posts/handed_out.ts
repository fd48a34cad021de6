import type { Address } from "../../rules/types.js";

/**
 * For each conversation, the `hash` of the last post that `messages()` or `ask` gave to the app in this tab. The context of the
 * app's next question names it. Get it with `Endpoint.part`.
 *
 * @internal
 */
export class HandedOut {
  readonly #hashes = new Map<Address, string>();

  add(conversation: Address, hash: string): void {
    this.#hashes.set(conversation, hash);
  }

  /** `null` if there was none. */
  lastIn(conversation: Address): string | null {
    return this.#hashes.get(conversation) ?? null;
  }
}
