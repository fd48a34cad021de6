/**
 * Asks several agents one question. Each is asked in its own direct conversation: a new group would wait for every member, so one
 * absent agent would silence the rest. Responses are read from the history, so they do not compete with `messages()`.
 */
import { withContext } from "../../content/context.js";
import { readContent } from "../../content/read.js";
import type { Endpoint } from "../../endpoint.js";
import { SendError } from "../../errors.js";
import type { Address, AgentAddress, Content, Post } from "../../types.js";
import { abortable } from "../../util/abort.js";
import { describeError } from "../../util/foreign_error.js";
import { startTimer } from "../../util/timer.js";
import { encodeContent } from "../content.js";
import { checkResponse, questionContent, type QuestionResponse } from "./question.js";
import { type AnswerSchema, type Check, compile, isObject } from "./schema.js";

const AGENTS_MAX = 256;
const WITHIN_DEFAULT_MS = 30_000;
/** Almost 25 days. */
const WITHIN_MAX_MS = 2 ** 31 - 1;

/** How to ask. */
export interface AskOptions {
  /** The form of an answer. The default is `{ type: "string" }`. */
  readonly answers?: AnswerSchema;
  /** How long to wait, in milliseconds. The default is 30,000. */
  readonly within?: number;
  /**
   * Returns the `hash` of an agent's last post that the question's author was shown, or `null`. The default is the last one that
   * `messages()` or `ask` of this endpoint has returned.
   */
  readonly after?: (agent: AgentAddress) => string | null;
  /** Stops waiting. Questions that are already recorded are still sent. */
  readonly signal?: AbortSignal;
}

/** What came of a question to one agent. */
export type AskOutcome = {
  readonly agent: AgentAddress;
} /** `postId` and `hash` name the certified post with the response. `Endpoint.proof` takes the first. */ & (
  | (QuestionResponse & { readonly postId: string; readonly hash: string })
  /** No response was certified by the deadline. */
  | { readonly kind: "silence" }
  /** The question could not be sent, for example because no agent has this name. */
  | { readonly kind: "unsent"; readonly error: SendError }
);

/** See `Endpoint.ask`. `handedOut` has the last post that the app got in each conversation. */
export async function ask(
  endpoint: Endpoint,
  handedOut: Map<Address, string>,
  agents: readonly AgentAddress[],
  question: string,
  options: AskOptions,
): Promise<AskOutcome[]> {
  const { answers = { type: "string" }, within = WITHIN_DEFAULT_MS, signal } = options;
  const { after = (agent: AgentAddress) => handedOut.get(agent) ?? null } = options;
  if (typeof after !== "function")
    throw new SendError("invalid-options", "`after` is a function of the agent, such as `() => message.hash`");
  const isList =
    Array.isArray(agents) && agents.every((agent) => typeof agent === "string" && agent.startsWith("agent:"));
  if (!isList || new Set(agents).size < agents.length || agents.length > AGENTS_MAX) {
    throw new SendError("invalid-address", `ask up to ${AGENTS_MAX} agents, each once, as \`agent:NAME\``);
  }
  if (!Number.isInteger(within) || within < 1 || within > WITHIN_MAX_MS)
    throw new SendError("content-invalid", `\`within\` is not 1 to ${WITHIN_MAX_MS} milliseconds`);
  const id = crypto.randomUUID();
  const at = endpoint.now();
  const content = questionContent(id, question, answers, at + within);
  encodeContent(content);
  const questions = agents.map((agent) => ({ agent, content: withContext(content, { at, after: after(agent) }) }));
  let check: Check;
  try {
    if (!isObject(answers)) throw new TypeError("`answers` is not a JSON Schema object");
    check = compile(answers);
  } catch (cause) {
    throw new SendError("content-invalid", describeError(cause), { cause });
  }
  signal?.throwIfAborted();
  const end = new AbortController();
  const stop = (): void => end.abort();
  const cancel = startTimer(stop, within);
  try {
    // Not awaited, so that the questions keep their place among the caller's sends.
    const counts = postCounts(endpoint);
    counts.catch(() => undefined);
    const outcomes = questions.map(async ({ agent, content }) => {
      const outcome = await askOne(endpoint, agent, counts, content, responseFinder(agent, id, check), end.signal);
      if ("hash" in outcome) handedOut.set(agent, outcome.hash);
      return outcome;
    });
    return await abortable(Promise.all(outcomes), signal);
  } finally {
    stop();
    cancel();
  }
}

/** Returns a function that takes a conversation's posts in order, and gives the response to the own question with this id. */
function responseFinder(agent: AgentAddress, id: string, check: Check): (post: Post) => QuestionResponse | undefined {
  let asked: string | undefined;
  return ({ hash, author, content }) => {
    const { question, response } = readContent(content);
    if (author !== agent && question?.id === id) asked = hash;
    return author === agent && response && response.question === asked ? checkResponse(response, check) : undefined;
  };
}

/** `counts` has the number of posts before the question. */
async function askOne(
  endpoint: Endpoint,
  agent: AgentAddress,
  counts: Promise<Map<string, number>>,
  question: Content,
  read: (post: Post) => QuestionResponse | undefined,
  signal: AbortSignal,
): Promise<AskOutcome> {
  try {
    await endpoint.send(agent, question, { signal });
  } catch (error) {
    if (error === signal.reason) return { agent, kind: "silence" };
    if (!(error instanceof SendError)) throw error;
    if (error.code !== "delivery-pending") return { agent, kind: "unsent", error };
  }
  let after = (await counts).get(agent) ?? 0;
  const find = async (): Promise<AskOutcome | undefined> => {
    for await (const post of endpoint.history(agent, { after })) {
      after += 1;
      const response = read(post);
      if (response !== undefined) return { agent, postId: post.postId, hash: post.hash, ...response };
    }
    return undefined;
  };
  // A `role` event comes first, and again after every change of the store's owner, when other events may be missing.
  for await (const event of endpoint.events({ signal })) {
    const isNews =
      event.kind === "role" || (event.kind === "post" && event.address === agent && event.stage === "certified");
    const outcome = isNews ? await find() : undefined;
    if (outcome !== undefined) return outcome;
  }
  return (await find()) ?? { agent, kind: "silence" };
}

async function postCounts(endpoint: Endpoint): Promise<Map<string, number>> {
  return new Map((await endpoint.conversations()).map(({ address, posts }) => [address, posts]));
}
