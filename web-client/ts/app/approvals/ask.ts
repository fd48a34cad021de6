/**
 * The public function `ask`, a scatter-gather: it sends one question to several agents, and collects their responses until a
 * deadline.
 *
 * Each agent is asked in its own direct conversation, through an `Exchange`. A new group would wait for every member, so one absent
 * agent would block the rest.
 */
import { checkResponse, type QuestionResponse } from "../../rules/content/question.js";
import { type AnswerSchema, type Check, compile, isEqual, isObject } from "../../rules/content/schema.js";
import { closingOf, type Endpoint, HandedOut, type KeyedPost } from "../../endpoint/index.js";
import { isTime } from "../../rules/content/fields.js";
import { type FilePart, readContent } from "../../rules/content/read.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import type { AgentAddress, Content } from "../../rules/types.js";
import { abortable, linkedController } from "../../rules/util/abort.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { optionCheck } from "../../rules/util/options.js";
import { judgePost } from "../users/judge.js";
import { Exchange, isUnsent } from "./exchange.js";
import { questionContent } from "../../rules/approvals/format.js";
import { conflict, parseKey, Subject } from "./subject.js";

const AGENTS_MAX = 256;
const WITHIN_DEFAULT_MS = 30_000;

/** A response's device is looked up anew. Unlike with 0, the stored answer is used if the Registry gives none. */
const FRESH_MS = 1;

/** How to ask. */
export interface AskOptions {
  /** The form of an answer. The default is `{ type: "string" }`. */
  readonly answers?: AnswerSchema;
  /** How long to wait, in milliseconds. The default is 30,000. A question that `key` resumes keeps its first deadline. */
  readonly within?: number;
  /** Makes the call safe to repeat, also after a restart: each agent is asked once. It has 1 to 128 characters. */
  readonly key?: string;
  /** The JSON data that the question is about. */
  readonly input?: unknown;
  /** Files of up to 25 MiB each. A `File` gives its name. */
  readonly files?: readonly Blob[];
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
  | { readonly kind: "unsent"; readonly error: ConclaveError }
);

const checkOptions = /* @__PURE__ */ optionCheck<AskOptions>({
  answers: true,
  within: true,
  key: true,
  input: true,
  files: true,
  after: true,
  signal: true,
});

/**
 * Asks up to 256 agents one question, each in its direct conversation. Resolves with an outcome for each, in the same order,
 * when all have responded or the time is up. The agents respond with the help of `readQuestion`.
 *
 * The response of a device that is retired, suspended or not accepted yet, is `invalid`.
 *
 * Questions and responses are ordinary certified posts. So responses are also delivered as messages, even late ones, and a call
 * that repeats a `key` finds them. A question without `key` and `files` keeps its place among the caller's sends.
 *
 * @example
 * ```ts
 * const outcomes = await ask(alice, ["agent:bob", "agent:carol"], "Ship it?", { answers: { type: "boolean" }, within: 10_000 });
 * const yes = outcomes.filter((outcome) => outcome.kind === "answer" && outcome.value === true);
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} for invalid arguments, with `idempotency-conflict` if the key was used for another
 * question. Also the errors of `attach`, a `ConclaveError` if the endpoint closes, or the signal's reason.
 */
export async function ask(
  endpoint: Endpoint,
  agents: readonly AgentAddress[],
  question: string,
  options: AskOptions = {},
): Promise<AskOutcome[]> {
  checkOptions(options);
  const { answers = { type: "string" }, within = WITHIN_DEFAULT_MS, signal } = options;
  const { after = (agent: AgentAddress) => endpoint.part(HandedOut).lastIn(agent) } = options;
  if (typeof after !== "function")
    throw invalidOptions("`after` is a function of the agent, such as `() => message.hash`");
  requireAgents(agents);
  const at = endpoint.now();
  if (!Number.isInteger(within) || within < 1 || !isTime(at + within))
    throw new ConclaveError("content-invalid", "`within` is not a positive whole number of milliseconds");
  const form = { answers, ...(options.key !== undefined && { key: parseKey(options.key) }) };
  const subject = new Subject(question, options.input, options.files, (text, input, files) =>
    questionContent(text, files, { ...form, input, deadline: at + within }, { at, after: null }),
  );
  const check = checkOf(answers);
  signal?.throwIfAborted();

  const parse = (content: Content) => {
    const { response } = readContent(content);
    return response && checkResponse(response, check);
  };
  /** Returns the deadline of a recorded question, if it is this one. */
  const deadlineOf = async ({ content }: KeyedPost): Promise<number> => {
    const { text, files, question } = readContent(content);
    if (question === undefined || !isEqual(question.answers, answers)) throw conflict("another form of answer");
    await subject.requireSame({ text, files, input: question.input });
    return question.deadline;
  };
  // The hyphen keeps a random key apart from every `key`.
  const postKey = form.key === undefined ? `question-${crypto.randomUUID()}` : `question ${form.key}`;
  const exchanges = agents.map((agent) => ({ agent, exchange: new Exchange(endpoint, agent, postKey, parse) }));
  let files: readonly FilePart[] | undefined;
  if (form.key !== undefined) {
    // A conflict with one agent's question stops the call before any other agent is asked.
    for (const { exchange } of exchanges) {
      const earlier = await exchange.find();
      if (earlier === undefined) continue;
      await deadlineOf(earlier);
      files = readContent(earlier.content).files;
    }
  }
  files ??= subject.hasFiles ? await subject.attach(endpoint, signal) : [];
  const contents = agents.map((agent) =>
    questionContent(
      question,
      files,
      { ...form, input: subject.input, deadline: at + within },
      { at, after: after(agent) },
    ),
  );

  const asking = linkedController(signal);
  const outcomes = exchanges.map(async ({ agent, exchange }, index): Promise<AskOutcome> => {
    const sent = await until(endpoint, at + within, asking.signal, (end) =>
      exchange.ask(contents[index] as Content, end).catch((thrown: unknown) => {
        if (isUnsent(thrown)) return thrown;
        if (!end.aborted) throw thrown;
        return undefined;
      }),
    );
    if (sent instanceof ConclaveError) return { agent, kind: "unsent", error: sent };
    const response =
      sent &&
      (await until(endpoint, await deadlineOf(sent), asking.signal, (end) =>
        responseOf(endpoint, agent, exchange, end),
      ));
    const post = exchange.responsePost;
    if (response === undefined || post === undefined) return { agent, kind: "silence" };
    const { device } = await judgePost(endpoint, agent, post, { maxAgeMs: FRESH_MS, signal: asking.signal });
    if (device !== "ok")
      return { agent, kind: "invalid", reason: `the device is ${device}`, postId: post.postId, hash: post.hash };
    endpoint.part(HandedOut).add(agent, response.hash);
    return { agent, ...response };
  });
  return abortable(Promise.all(outcomes), signal).finally(() => asking.abort());
}

function requireAgents(agents: unknown): void {
  const isList =
    Array.isArray(agents) && agents.every((agent) => typeof agent === "string" && agent.startsWith("agent:"));
  if (!isList || new Set(agents).size < agents.length || agents.length > AGENTS_MAX)
    throw new ConclaveError("invalid-address", `ask up to ${AGENTS_MAX} agents, each once, as \`agent:NAME\``);
}

function checkOf(answers: unknown): Check {
  try {
    if (!isObject(answers)) throw new TypeError("`answers` is not a JSON Schema object");
    return compile(answers);
  } catch (cause) {
    throw new ConclaveError("content-invalid", describeError(cause), { cause });
  }
}

/** Runs `work` with a signal that aborts at the deadline, or with `signal`. */
function until<T>(
  endpoint: Endpoint,
  deadline: number,
  signal: AbortSignal,
  work: (end: AbortSignal) => Promise<T>,
): Promise<T> {
  return endpoint.clock.withDeadline({ ms: Math.max(deadline - endpoint.now(), 0) }, signal, work);
}

/** Waits for the agent's response. Resolves with `undefined` if there is none when `signal` aborts. */
async function responseOf(
  endpoint: Endpoint,
  agent: AgentAddress,
  exchange: Exchange<QuestionResponse>,
  signal: AbortSignal,
) {
  // The stream always begins with a `role` event, so the history is read once at the start.
  for await (const event of endpoint.events({ signal })) {
    const mayHaveResponse =
      event.kind === "role" ||
      event.kind === "missed" ||
      (event.kind === "post" && event.address === agent && event.stage === "certified");
    const response = mayHaveResponse ? await exchange.read() : undefined;
    if (response !== undefined) return response;
  }
  if (!signal.aborted) throw await closingOf(endpoint);
  return exchange.read();
}
