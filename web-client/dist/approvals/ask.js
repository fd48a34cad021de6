/**
 * Asks several agents one question. Each is asked in its own direct conversation: a new group would wait for every member, so one
 * absent agent would silence the rest.
 */
import { checkResponse } from "../api/ask/question.js";
import { compile, isEqual, isObject } from "../api/ask/schema.js";
import { handedOut } from "../api/handed_out.js";
import { isTime, readContent } from "../content/read.js";
import { SendError } from "../errors.js";
import { abortable, following } from "../util/abort.js";
import { describeError } from "../util/foreign_error.js";
import { optionCheck } from "../util/options.js";
import { startTimer } from "../util/timer.js";
import { closingOf, Exchange } from "./exchange.js";
import { questionContent } from "./format.js";
import { conflict, parseKey, Subject } from "./subject.js";
const AGENTS_MAX = 256;
const WITHIN_DEFAULT_MS = 30_000;
const checkOptions = /* @__PURE__ */ optionCheck(
  { answers: true, within: true, key: true, input: true, files: true, after: true, signal: true },
  (message) => new SendError("invalid-options", message),
);
/**
 * Asks up to 256 agents one question, each in its direct conversation. Resolves with an outcome for each, in the same order,
 * when all have responded or the time is up. The agents respond with the help of `readQuestion`.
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
 * @throws {@link client!SendError SendError} for invalid arguments, with `idempotency-conflict` if the key was used for another
 * question. Also the errors of `attach`, a `HistoryError` if the endpoint closes, or the signal's reason.
 */
export async function ask(endpoint, agents, question, options = {}) {
  checkOptions(options);
  const { answers = { type: "string" }, within = WITHIN_DEFAULT_MS, signal } = options;
  const { after = (agent) => handedOut(endpoint).get(agent) ?? null } = options;
  if (typeof after !== "function")
    throw new SendError("invalid-options", "`after` is a function of the agent, such as `() => message.hash`");
  requireAgents(agents);
  const at = endpoint.now();
  if (!Number.isInteger(within) || within < 1 || !isTime(at + within))
    throw new SendError("content-invalid", "`within` is not a positive whole number of milliseconds");
  const form = { answers, ...(options.key !== undefined && { key: parseKey(options.key) }) };
  const subject = new Subject(question, options.input, options.files, form);
  const check = checkOf(answers);
  signal?.throwIfAborted();
  const parse = (content) => {
    const { response } = readContent(content);
    return response && checkResponse(response, check);
  };
  /** Returns the deadline of a recorded question, if it is this one. */
  const deadlineOf = async ({ content }) => {
    const { text, files, question } = readContent(content);
    if (question === undefined || !isEqual(question.answers, answers)) throw conflict("another form of answer");
    await subject.requireSame({ text, files, input: question.input });
    return question.deadline;
  };
  // The hyphen keeps a random key apart from every `key`.
  const postKey = form.key === undefined ? `question-${crypto.randomUUID()}` : `question ${form.key}`;
  const exchanges = agents.map((agent) => ({ agent, exchange: new Exchange(endpoint, agent, postKey, parse) }));
  let files;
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
  const asking = following(signal);
  const outcomes = exchanges.map(async ({ agent, exchange }, index) => {
    const sent = await until(endpoint, at + within, asking.signal, (end) =>
      exchange.ask(contents[index], end).catch((thrown) => {
        if (thrown instanceof SendError) return thrown;
        if (!end.aborted) throw thrown;
        return undefined;
      }),
    );
    if (sent instanceof SendError) return { agent, kind: "unsent", error: sent };
    const response =
      sent &&
      (await until(endpoint, await deadlineOf(sent), asking.signal, (end) =>
        responseOf(endpoint, agent, exchange, end),
      ));
    if (response === undefined) return { agent, kind: "silence" };
    handedOut(endpoint).set(agent, response.hash);
    return { agent, ...response };
  });
  return abortable(Promise.all(outcomes), signal).finally(() => asking.abort());
}
function requireAgents(agents) {
  const isList =
    Array.isArray(agents) && agents.every((agent) => typeof agent === "string" && agent.startsWith("agent:"));
  if (!isList || new Set(agents).size < agents.length || agents.length > AGENTS_MAX)
    throw new SendError("invalid-address", `ask up to ${AGENTS_MAX} agents, each once, as \`agent:NAME\``);
}
function checkOf(answers) {
  try {
    if (!isObject(answers)) throw new TypeError("`answers` is not a JSON Schema object");
    return compile(answers);
  } catch (cause) {
    throw new SendError("content-invalid", describeError(cause), { cause });
  }
}
/** Runs `work` with a signal that aborts at the deadline, or with `signal`. */
function until(endpoint, deadline, signal, work) {
  const end = following(signal);
  const cancel = startTimer(() => end.abort(), Math.max(deadline - endpoint.now(), 0));
  return work(end.signal).finally(() => {
    cancel();
    end.abort();
  });
}
async function responseOf(endpoint, agent, exchange, signal) {
  // A `role` event comes first, and again after every change of the store's owner, when other events may be missing.
  for await (const event of endpoint.events({ signal })) {
    const isNews =
      event.kind === "role" || (event.kind === "post" && event.address === agent && event.stage === "certified");
    const response = isNews ? (await exchange.read()).response : undefined;
    if (response !== undefined) return response;
  }
  if (!signal.aborted) throw await closingOf(endpoint);
  return (await exchange.read()).response;
}
