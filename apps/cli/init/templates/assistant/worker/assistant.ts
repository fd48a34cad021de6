// The app's own agent, with a language model. It lives in a Durable Object, and sleeps until somebody writes to it.

import type { Endpoint, Message, UserAddress } from "@conclave/client";
import { readChoice } from "@conclave/client/app";
import { AgentObject, Approvals, type MessageContext } from "@conclave/client/cloudflare";
import { ACTIONS } from "./actions.ts";
import { admitPost, deleteUsage } from "./daily_limit.ts";
import { DraftReply } from "./draft.ts";
import { generate } from "./model.ts";
import { isPicture, PictureLoader, type PictureBytesByFile } from "./pictures.ts";
import {
  isNewChat,
  isTypedYesOrNo,
  readPostsAround,
  readTurns,
  REFUSALS,
  STILL_OPEN,
  supersedesEarlierPosts,
  toMessages,
  type Turn,
} from "./prompt.ts";
import {
  configuredModel,
  isRejection,
  isTemporary,
  isUnavailable,
  mayBePictureRejection,
  type Model,
} from "./provider.ts";
import { PRESS_A_BUTTON, WORDING } from "./wording.ts";

/**
 * The time limit for one answer. It is below the five-minute timeout of `onMessage`, so that a slow model's partial
 * text is not lost.
 */
const ANSWER_MS_MAX = 240_000;

/** How long a message is retried while the model is unreachable. */
const OUTAGE_MS_MAX = 3_600_000;

/** The remark on a proposal for which the model made more than one tool call. */
const ONLY_ONE = "I can propose only one thing at a time, so please ask for the rest afterwards.";

export class Assistant extends AgentObject<Env> {
  readonly #approvals = new Approvals(this, { actions: ACTIONS, wording: WORDING });
  readonly #pictures = new PictureLoader((error) => this.onError(error));
  /** The answers in progress, keyed by the hash of the post that they reply to. */
  readonly #drafts = new Map<string, DraftReply>();

  protected options() {
    // How many users can get an answer at the same time.
    return { concurrency: 32 };
  }

  /**
   * Receives each post once it is certified, and returns the reply. If it throws, the post is delivered again later.
   */
  protected onMessage(message: Message, context: MessageContext) {
    // Orders are placed or declined by code, never by the model.
    if (readChoice(message)) return this.#approvals.answer(message, context);

    if (isNewChat(message)) return "This is a new chat. I will ignore the messages above.";
    const model = configuredModel(this.env);
    if (!model) return "I cannot answer yet, because no language model is configured.";
    return this.withEndpoint((endpoint) => this.#generateAnswer(endpoint, model, message, context));
  }

  protected onErase(user: UserAddress) {
    deleteUsage(this.ctx.storage.kv, user);
  }

  listOrders(user: UserAddress, before: string | null) {
    return this.#approvals.list(user, before);
  }

  readReceipt(user: UserAddress, id: string) {
    return this.#approvals.receipt(user, id);
  }

  /**
   * Returns a stream of the draft answer to `user`'s post with the hash `post`, or `null` if the model is not writing
   * one.
   */
  readDraft(post: string, user: string) {
    return this.#findDraft(post, user)?.read() ?? null;
  }

  /** Stops generating the answer to `user`'s post with the hash `post`. The text so far becomes the reply. */
  stopDraft(post: string, user: string) {
    this.#findDraft(post, user)?.end("stopped");
  }

  #findDraft(post: string, user: string) {
    const draft = this.#drafts.get(post);
    return draft?.user === user ? draft : undefined;
  }

  async #generateAnswer(endpoint: Endpoint, model: Model, message: Message, context: MessageContext) {
    const { from, signal } = context;
    const draft = new DraftReply(from);
    this.#drafts.set(message.hash, draft);
    const cutOff = () => draft.end("cut-off");
    const timer = setTimeout(cutOff, ANSWER_MS_MAX);
    signal.addEventListener("abort", cutOff);
    endWhenSuperseded(endpoint, message, draft).catch((error) => this.onError(error));
    try {
      const { before, later } = await readPostsAround(endpoint, message);
      if (later.some(supersedesEarlierPosts)) return undefined;
      const turns = await readTurns(endpoint, before, message);
      // The model might claim to have acted, or replace the proposal that the user meant to answer.
      if (isTypedYesOrNo(turns)) return PRESS_A_BUTTON;
      if (!admitPost(this.ctx.storage.kv, from, message.hash)) return REFUSALS.dailyLimit;
      const calls = await this.#writeDraft(endpoint, model, turns, draft);
      const proposal = calls.find(Boolean);
      // A proposal is posted without the model's text, so the user's "Yes" covers only the action's terms.
      if (proposal && !draft.ending)
        return await this.#approvals.propose(message, context, proposal, calls.length > 1 ? ONLY_ONE : undefined);
    } catch (error) {
      if (!draft.ending) return await this.#apologiseOrRetry(endpoint, message, error);
    } finally {
      clearTimeout(timer);
      draft.end("complete");
      this.#drafts.delete(message.hash);
    }
    return this.#toReply(draft, message, context);
  }

  /** Returns the reply for a finished draft. A model may claim to have acted, so an open proposal gets a reminder. */
  async #toReply(draft: DraftReply, message: Message, context: MessageContext) {
    if (draft.ending === "superseded") return undefined;
    return finalText(draft) + ((await this.#approvals.hasOpenProposal(message, context)) ? STILL_OPEN : "");
  }

  /**
   * Has the model write into `draft`, passing it the attached pictures if it accepts them. Resolves with its tool
   * calls.
   */
  async #writeDraft(endpoint: Endpoint, model: Model, turns: Turn[], draft: DraftReply) {
    const ask = async (pictures: PictureBytesByFile, maxRetries?: number) => {
      const calls = await generate(model, toMessages(turns, pictures), draft, maxRetries);
      const isLeftOut = turns.at(-1)?.files.some((file) => isPicture(file) && !pictures.has(file));
      if (isLeftOut) draft.appendNote("The model could not see an attached picture.");
      return calls;
    };
    const files = turns.flatMap((turn) => turn.files);
    return this.#pictures.load(endpoint, files, draft.signal, (pictures) => {
      if (pictures.size === 0) return ask(pictures);
      return ask(pictures, 0).catch((error) => {
        if (!mayBePictureRejection(error)) throw error;
        console.warn(`Retrying without pictures after the model returned an error: ${error.message}`);
        return ask(new Map());
      });
    });
  }

  /**
   * Handles a model error by returning an apology, or by rethrowing a temporary error so that the message is retried.
   * Retries are bounded, because they hold up the user's later posts.
   */
  async #apologiseOrRetry(endpoint: Endpoint, message: Message, error: unknown) {
    const [receivedAt = 0] = await endpoint.receivedAt(message.address, [message.hash]);
    const { later } = await readPostsAround(endpoint, message);
    const canWait = Date.now() < receivedAt + OUTAGE_MS_MAX && !later.some(readChoice);
    if (isTemporary(error) && canWait) throw error;
    this.onError(error);
    if (isUnavailable(error)) return REFUSALS.unavailable;
    if (isRejection(error)) return REFUSALS.rejected;
    return "Sorry, I could not get an answer from the model. Please try again later.";
  }
}

/** Ends the draft as soon as its user writes again, instead of paying for an answer that will not be sent. */
async function endWhenSuperseded(endpoint: Endpoint, message: Message, draft: DraftReply) {
  for await (const event of endpoint.events({ signal: draft.signal })) {
    const isFromAuthor = event.kind === "post" && event.stage === "certified" && event.author === message.author;
    if (!isFromAuthor) continue;
    const { later } = await readPostsAround(endpoint, message);
    if (later.some(supersedesEarlierPosts)) draft.end("superseded");
  }
}

function finalText({ text, ending }: DraftReply): string {
  if (ending === "stopped") return `${text}\n\n[Stopped]`.trim();
  if (ending === "cut-off") return `${text}\n\n[This answer was cut off]`.trim();
  if (text.trim()) return text.trim();
  console.warn("The model's answer had no valid tool call, and no text other than reasoning or a tool's tags");
  return "Sorry, the model did not give a usable answer. Please try again.";
}
