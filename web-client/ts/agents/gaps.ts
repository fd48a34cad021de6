/**
 * In a group, `serve` skips the posts of a blocked member or a retired device, and answers the other members. Its next reply stands below a
 * post that no handler has seen, and must not claim that post. A skipped post leaves the inbox, and the agent may restart before that
 * reply. So each such *gap* is stored: at most one value for each group.
 */
import type { Values } from "../endpoint/values.js";
import { toBase64url } from "../rules/util/base64url.js";
import type { Job } from "./rules/fair_scheduler.js";

const isInGroup = ({ conversation }: Job): boolean => conversation.startsWith("group:");

/** A group's address is too long for a key. The value is the `sequence` of the last skipped message. */
async function keyOf({ conversation }: Job): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(conversation));
  return `conversations/gap/${toBase64url(new Uint8Array(hash, 0, 16))}`;
}

export class Gaps {
  readonly #values: Values;

  constructor(values: Values) {
    this.#values = values;
  }

  /** Call it before the skipped message is acknowledged. */
  async open(skipped: Job): Promise<void> {
    if (!isInGroup(skipped)) return;
    await this.#values.update<number>(await keyOf(skipped), (last = 0) => Math.max(last, skipped.sequence));
  }

  /** Whether the conversation of this message has a gap that no reply has admitted yet. */
  async isOpen(message: Job): Promise<boolean> {
    return isInGroup(message) && (await this.#values.get(await keyOf(message))) !== undefined;
  }

  /** The stored reply to this message admits the gaps above the message. */
  async close(answered: Job): Promise<void> {
    await this.#values.update<number>(await keyOf(answered), (last = 0) =>
      last > answered.sequence ? last : undefined,
    );
  }
}
