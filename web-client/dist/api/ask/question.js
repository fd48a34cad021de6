/** Questions and their responses as the content of ordinary posts. `docs/agents.md` shows the JSON. */
import { withContext } from "../../content/context.js";
import { readContent } from "../../content/read.js";
import { SendError } from "../../errors.js";
import { encodeContent } from "../content.js";
import { compile } from "./schema.js";
/**
 * Returns the question in a post, or `undefined` if the post is no valid question.
 *
 * @example
 * ```ts
 * const question = readQuestion(message);
 * if (question) await endpoint.send(message.address, question.answer(42));
 * ```
 */
export function readQuestion({ hash, content }) {
  if (typeof hash !== "string") throw new TypeError("`readQuestion` takes a post, such as a message, not its content");
  const { text, files, question } = readContent(content);
  if (question === undefined) return undefined;
  const { input, answers, deadline } = question;
  const respond = (fields) =>
    withContext([{ type: "data", value: { ...fields, question: hash } }], {
      at: Date.now(),
      after: hash,
      replyTo: hash,
    });
  return {
    text,
    input,
    files,
    answers,
    deadline,
    answer(given) {
      const value = given;
      const problem = compile(answers)(value, "the answer");
      if (problem !== undefined) throw new SendError("content-invalid", problem);
      const answer = respond({ conclave: "answer", value });
      // Fail here and not in `send`, while the caller can still refuse.
      encodeContent(answer);
      return answer;
    },
    refuse: (reason) => respond({ conclave: "refusal", reason: String(reason) }),
  };
}
/** Checks a response against the form that its question asked for. */
export function checkResponse(response, check) {
  if (response.kind === "refusal") return { kind: "refusal", reason: response.reason };
  const problem = check(response.value, "the answer");
  return problem === undefined ? { kind: "answer", value: response.value } : { kind: "invalid", reason: problem };
}
