/** React calls `approvals` at every render, and must get the same object each time. So an endpoint keeps one list for each set of options. */
import { ApprovalList, type Approvals, type Sources } from "./list.js";
import type { ReceiverParts } from "./request_receiver.js";

export class Lists {
  readonly #parts: ReceiverParts;
  readonly #lists = new Map<string, Approvals>();

  constructor(parts: ReceiverParts) {
    this.#parts = parts;
  }

  of(sources: Sources): Approvals {
    const name = JSON.stringify(sources);
    const known = this.#lists.get(name);
    if (known !== undefined) return known;
    const list = new ApprovalList(this.#parts, sources);
    list.start();
    this.#lists.set(name, list.approvals);
    return list.approvals;
  }
}
