/**
 * Asks several agents one question. Each is asked in its own direct conversation: a new group would wait for every member, so one
 * absent agent would silence the rest. Responses are read from the history, so they do not compete with `messages()`.
 */
import type { Endpoint } from "../../endpoint.js";
import { SendError } from "../../errors.js";
import type { AgentAddress, Content } from "../../types.js";
import { abortable } from "../../util/abort.js";
import { startTimer } from "../../util/timer.js";
import { encodeContent } from "../content.js";
import { questionContent, type QuestionResponse, readResponse } from "./question.js";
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
  /** Stops waiting. Questions that are already recorded are still sent. */
  readonly signal?: AbortSignal;
}

/** What came of a question to one agent. */
export type AskOutcome = {
  readonly agent: AgentAddress;
} /** `postId` names the certified post with the response, for `Endpoint.proof`. */ & (
  | (QuestionResponse & { readonly postId: string })
  /** No response was certified by the deadline. */
  | { readonly kind: "silence" }
  /** The question could not be sent, for example because no agent has this name. */
  | { readonly kind: "unsent"; readonly error: SendError }
);

/** See `Endpoint.ask`. */
export async function ask(
  endpoint: Endpoint,
  agents: readonly AgentAddress[],
  question: string,
  options: AskOptions,
): Promise<AskOutcome[]> {
  const { answers = { type: "string" }, within = WITHIN_DEFAULT_MS, signal } = options;
  const isList =
    Array.isArray(agents) && agents.every((agent) => typeof agent === "string" && agent.startsWith("agent:"));
  if (!isList || new Set(agents).size < agents.length || agents.length > AGENTS_MAX) {
    throw new SendError("invalid-address", `ask up to ${AGENTS_MAX} agents, each once, as \`agent:NAME\``);
  }
  if (!Number.isInteger(within) || within < 1 || within > WITHIN_MAX_MS)
    throw new SendError("content-invalid", `\`within\` is not 1 to ${WITHIN_MAX_MS} milliseconds`);
  const id = crypto.randomUUID();
  const content = questionContent(id, question, answers, Date.now() + within);
  encodeContent(content);
  let check: Check;
  try {
    if (!isObject(answers)) throw new TypeError("`answers` is not a JSON Schema object");
    check = compile(answers);
  } catch (cause) {
    throw new SendError("content-invalid", (cause as Error).message, { cause });
  }
  signal?.throwIfAborted();
  const end = new AbortController();
  const stop = (): void => end.abort();
  const cancel = startTimer(stop, within);
  try {
    const posts = await abortable(postCounts(endpoint), signal);
    const read = (post: Content): QuestionResponse | undefined => readResponse(post, id, check);
    const outcomes = agents.map((agent) => askOne(endpoint, agent, posts.get(agent) ?? 0, content, read, end.signal));
    return await abortable(Promise.all(outcomes), signal);
  } finally {
    stop();
    cancel();
  }
}

/** `after` is the number of posts before the question. */
async function askOne(
  endpoint: Endpoint,
  agent: AgentAddress,
  after: number,
  question: Content,
  read: (content: Content) => QuestionResponse | undefined,
  signal: AbortSignal,
): Promise<AskOutcome> {
  try {
    await endpoint.send(agent, question, { signal });
  } catch (error) {
    if (error === signal.reason) return { agent, kind: "silence" };
    if (!(error instanceof SendError)) throw error;
    if (error.code !== "delivery-pending") return { agent, kind: "unsent", error };
  }
  const find = async (): Promise<AskOutcome | undefined> => {
    if (((await postCounts(endpoint)).get(agent) ?? 0) <= after) return undefined;
    for await (const { author, content, postId } of endpoint.history(agent, { after })) {
      after += 1;
      const response = author === agent ? read(content) : undefined;
      if (response !== undefined) return { agent, postId, ...response };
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
