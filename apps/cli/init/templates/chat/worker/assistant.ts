// The app's own agent. It lives in a Durable Object, and sleeps until somebody writes to it.

import { contentText, type Endpoint, type Message, readContent } from "@conclave/client";
import { judgePost, type MessageContext, type Reply } from "@conclave/client/app";
import { AgentObject } from "@conclave/client/cloudflare";

const DAY_MS = 86_400_000;
const ORDERED = "I have ordered it, and kept the proof that you said yes.";
const NOT_OPEN =
  "That question is not open for you, so I have done nothing. You can answer only your latest one, once, within a day.";

/** What the assistant has asked a user. `request` is the hash of her post that led to it. */
interface Question {
  request: string;
  item: string;
  expiresAt: number;
}

export class Assistant extends AgentObject<Env> {
  /** Gets each post once it is certified, and returns the reply. This is where a model would go. */
  protected onMessage(message: Message, { from }: MessageContext) {
    const text = contentText(message.content);
    const item = /^order (.{1,100})$/i.exec(text)?.[1];
    if (item) return this.#ask(from, item, message);

    const replyTo = readContent(message.content).context?.replyTo;
    if (replyTo && (text === "Yes" || text === "No"))
      return this.use((endpoint) => this.#decide(endpoint, message, replyTo, text === "Yes"));
    // A typed yes names no proposal.
    if (/^(yes|no)\b/i.test(text)) return "That changes nothing. To answer a question, press a button on its card.";

    const words = text.match(/\S+/g)?.length ?? 0;
    return `We have both signed and stored your ${words === 1 ? "word" : `${words} words`}. Try "order a pizza".`;
  }

  /** A new question replaces the user's last one, so unanswered ones do not pile up. src/cards.tsx draws the data. */
  #ask(user: string, item: string, request: Message): Reply {
    const question: Question = { request: request.hash, item, expiresAt: Date.now() + DAY_MS };
    this.ctx.storage.kv.put(`question:${user}`, question);
    return [
      { type: "text", text: "Shall I go ahead?" },
      { type: "data", value: { order: item, for: user } },
    ];
  }

  async #decide(endpoint: Endpoint, answer: Message, replyTo: string, isYes: boolean) {
    const { kv } = this.ctx.storage;
    const { address, author } = answer;
    // After a crash, the same answer comes again.
    if (kv.get(`order:${answer.hash}`)) return ORDERED;

    // She may have retired a stolen device a moment ago.
    const { from, device } = await judgePost(endpoint, address, answer, { maxAgeMs: 0 });
    const question = kv.get<Question>(`question:${from}`);
    if (device !== "ok" || !question || question.expiresAt < Date.now()) return NOT_OPEN;
    // A reply of `onMessage` is stored under the hash of the post that it answers.
    const sent = await endpoint.findSent(address, question.request);
    const proposal = sent && (await endpoint.proof(address, sent.postId, { author: endpoint.address }));
    if (proposal?.hash !== replyTo) return NOT_OPEN;
    if (!isYes) {
      kv.delete(`question:${from}`);
      return "I will not order it.";
    }

    const yes = await endpoint.proof(address, answer.postId, { author });
    // This is the act. With no `await` between them, both writes are stored or neither is.
    kv.put(`order:${answer.hash}`, { user: from, item: question.item, proofs: [proposal.file, yes.file] });
    kv.delete(`question:${from}`);
    return ORDERED;
  }
}
