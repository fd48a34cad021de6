/**
 * An `ApprovalAgent` asks for approvals, but decides none. Somebody who asks it by mistake would wait until the request expires, so it
 * refuses such requests at once.
 *
 * The answer is an ordinary rejection with a note. It is sent as the reply to the request's post, and nothing is stored in the endpoint's
 * key-value store.
 */
import { ConclaveError, type Content, type Message, readContent } from "@conclave/client";
import type { MessageContext } from "@conclave/client/app";
import {
  type ExtendedEndpoint,
  isoTime,
  type ObjectStorage,
  parseStatement,
  partyOf,
} from "@conclave/client/extension";
import { approvalContent } from "../statements/rules/format.js";
import { checkAuthored, signStatement } from "../statements/statements.js";
import { NO_REFUSALS, planRefusal, type Refusals } from "./rules/refusals.js";

const KEY = "conclave.refusals";

const REASON = "an AgentObject cannot decide approvals";

export class RequestRefuser {
  readonly #endpoint: ExtendedEndpoint;
  readonly #kv: ObjectStorage["kv"];
  readonly #onError: (error: unknown) => void;

  constructor(endpoint: ExtendedEndpoint, { kv }: ObjectStorage, onError: (error: unknown) => void) {
    this.#endpoint = endpoint;
    this.#kv = kv;
    this.#onError = onError;
  }

  /** Whether a message asks this agent for an approval. */
  wants(message: Message): boolean {
    return this.#requestIn(message) !== undefined;
  }

  /** Returns the reply to such a message, if it gets one. */
  async refuse(message: Message, { from, standing }: MessageContext): Promise<Content | undefined> {
    const endpoint = this.#endpoint;
    const statement = this.#requestIn(message);
    const request = statement && (await checkAuthored(endpoint, statement, message.author));
    const ids = { conversation: message.address, post: message.postId };
    if (request === undefined)
      return void endpoint.log.debug("request ignored", { ...ids, reason: "the post's author has not signed it" });

    const before = this.#kv.get<Refusals>(KEY) ?? NO_REFUSALS;
    const at = await endpoint.checkedNow();
    const { isAnswered, isReported, after } = planRefusal(before, standing === "stranger", at);
    if (isAnswered || isReported) this.#kv.put(KEY, after);
    if (isReported)
      this.#onError(new ConclaveError("unimplemented", `${from} has asked for an approval, but ${REASON}`));
    endpoint.log.debug("request refused", { approval: request.hash, ...ids, isAnswered });
    if (!isAnswered) return undefined;

    const rejection = { verdict: "reject", edit: null, note: `Rejected unread: ${REASON}.` } as const;
    const fields = { kind: "decision", at: isoTime(at), request: request.hash, ...rejection } as const;
    return approvalContent([(await signStatement(endpoint, fields)).statement], [], { at, after: message.hash });
  }

  #requestIn({ kind, content }: Message) {
    const statement = parseStatement(readContent(content).approval?.statement, "request");
    return kind === "direct" && statement?.payload.to.includes(partyOf(this.#endpoint)) ? statement : undefined;
  }
}
