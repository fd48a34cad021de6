/**
 * Collects what an export's checkpoints prove about each post (decision 0098). The wasm module decides which records a
 * checkpoint *dates*, and which of their signatures it lists. Does no I/O.
 */
import type { Member, TimestampLine } from "../rules/evidence/history_lines.js";
import { signerStates } from "../rules/evidence/signer_states.js";
import type { AgentAddress } from "../rules/types.js";

/** What a file's checkpoints prove about one post. */
export interface PostCoverage {
  /**
   * A time by which the post had all the signatures that it needs, by the Registry's clock, in RFC 3339 format and UTC.
   * It is not when the post was written or arrived. `undefined` if no checkpoint dates the post.
   */
  readonly signedBefore: string | undefined;
  /** The members whose signatures on the post existed while the Registry still listed them as active. */
  readonly signers: readonly AgentAddress[];
}

const UNCOVERED: PostCoverage = { signedBefore: undefined, signers: [] };

export class CoverageCollector {
  readonly #byIndex = new Map<number, PostCoverage>();

  /** Adds a verified checkpoint. `dated` has an index and a bitmask of `members` for each record that it dates. */
  add(checkpoint: TimestampLine, members: Iterable<Member>, dated: Uint32Array): void {
    const { time } = checkpoint;
    const states = signerStates(members, checkpoint);
    for (let at = 0; at < dated.length; at += 2) {
      const [index = 0, mask = 0] = dated.subarray(at, at + 2);
      const { signedBefore = time, signers } = this.at(index);
      const active = states.filter(({ state }, bit) => state === "active" && (mask >>> bit) & 1);
      this.#byIndex.set(index, {
        signedBefore: time < signedBefore ? time : signedBefore,
        signers: [...new Set([...signers, ...active.map(({ agent }) => agent)])],
      });
    }
  }

  at(index: number): PostCoverage {
    return this.#byIndex.get(index) ?? UNCOVERED;
  }
}
