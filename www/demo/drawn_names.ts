/** Random names for the agents that the demo opens by itself. A registration is permanent and rate-limited, so they are used again. */
import { ConclaveError } from "@conclave/client";

const LETTERS = "abcdefghijkmnpqrstuvwxyz23456789";

/** After these errors the stored names are of no use: the browser or the server has lost its data, or the agent has moved. */
const LOST_NAMES = ["name-taken", "registry-untrusted", "agent-lost", "moved"];

export const isNameLost = (failure: unknown): boolean =>
  failure instanceof ConclaveError && LOST_NAMES.includes(failure.code);

/** Names with one random end, which is stored under `key`. */
export class DrawnNames {
  readonly #key: string;
  #suffix: string | undefined;

  constructor(key: string) {
    this.#key = key;
    this.exist();
  }

  /** Whether this browser has names. Another window may have drawn them since this page loaded. */
  exist(): boolean {
    try {
      this.#suffix = localStorage.getItem(this.#key)?.match(/^[a-z0-9]{6}$/)?.[0];
    } catch {
      // Expected: the browser blocks storage. Opening an agent reports that.
    }
    return this.#suffix !== undefined;
  }

  /** Draws and stores new names. */
  draw(): void {
    this.#suffix = Array.from(crypto.getRandomValues(new Uint8Array(6)), (byte) => LETTERS[byte % LETTERS.length]).join(
      "",
    );
    localStorage.setItem(this.#key, this.#suffix);
  }

  of(prefix: string): string {
    return `${prefix}-${this.#suffix}`;
  }

  /** Whether `name` is the one with this prefix. A stranger may have a similar one. */
  is(name: string, prefix: string): boolean {
    return this.#suffix !== undefined && name === this.of(prefix);
  }
}
