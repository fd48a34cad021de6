// One honest approval, signed without a deployment, of which a test can replace any part.

import {
  decisionContent,
  signalContent,
  questionContent,
} from "../../target/client-package/dist/rules/approvals/format.js";
import { encrypt, newKey, sha256 } from "../../target/client-package/dist/rules/content/cipher.js";
import { FakeConversation, FakeRegistry } from "./receipts.mjs";

/** @import { Member, Post } from "./receipts.mjs" */

export const DANA = "dana@example.org";
export const TEXT = "Buy 3 chairs for 1,240 EUR?";
export const QUOTE = new File(["%PDF three chairs"], "quote.pdf");

export const registry = new FakeRegistry();
const at = registry.startMs + 60_000;
export const DEADLINE = at + 600_000;

const [bytes, key] = [new Uint8Array(await QUOTE.arrayBuffer()), newKey()];
/** The part that names `QUOTE`. */
export const quotePart = {
  name: QUOTE.name,
  type: "application/pdf",
  size: QUOTE.size,
  sha256: await sha256(bytes),
  digest: await sha256(await encrypt(key, bytes)),
  key,
};

/** A conversation between an asker and a decider. Each method certifies a post, and takes the fields that differ from the honest one. */
export class Scene {
  /** @param {{ asker?: Member, decider?: Member, others?: Member[] }} members */
  constructor({ asker = registry.program("shop"), decider = registry.device(DANA), others = [] } = {}) {
    this.asker = asker;
    this.decider = decider;
    this.conversation = new FakeConversation(asker, decider, ...others);
  }

  request({ text = TEXT, files = [quotePart], ...form } = {}) {
    const honest = {
      answers: { enum: ["approve", "reject"] },
      deadline: DEADLINE,
      key: "order-7",
      input: { total: 1240 },
    };
    return this.conversation.post(
      this.asker,
      questionContent(text, files, { ...honest, ...form }, { at, after: null }),
    );
  }

  /** @param {Post} request */
  decision({ hash }, { author = this.decider, ...fields } = {}) {
    const content = decisionContent({
      request: hash,
      outcome: "approved",
      reason: undefined,
      at: at + 60_000,
      ...fields,
    });
    return this.conversation.post(author, content);
  }

  /** @param {Post} request @param {Post} decision */
  outcome(request, { hash }, { author = this.asker, ...fields } = {}) {
    const content = signalContent(
      { kind: "outcome", question: request.hash, outcome: "approved", decision: hash, ...fields },
      { at: at + 61_000, after: hash },
    );
    return this.conversation.post(author, content);
  }

  /** The three posts. @param {{ request?: object, decision?: object, outcome?: object }} changes */
  posts(changes = {}) {
    const request = this.request(changes.request);
    const decision = this.decision(request, changes.decision);
    return [request, decision, this.outcome(request, decision, changes.outcome)];
  }

  /** The text of a receipt. */
  receipt(posts = this.posts(), users = [DANA], timestamped = true) {
    return registry.receipt(this.conversation, posts, users, timestamped);
  }
}
