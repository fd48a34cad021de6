/** Connects a program or a server to the client's `serve`, which has the loop. */
import {
  type AgentAddress,
  type Content,
  type Endpoint,
  type Message,
  readQuestion,
  withContext,
} from "@conclave/client";
import { type MessageHandler, serve, type ServeEvent } from "@conclave/client/app";
import type { Allowlist } from "../allowlist.js";
import { report } from "../errors.js";
import { exactJson, type Input } from "../exact.js";
import type { Shown } from "../shown.js";
import { messageView, toContent } from "../views.js";
import type { Handler } from "./handlers.js";

const NO_ANSWER = "this agent has no answer in the required form";

export interface Serving {
  /** The limit for one attempt. */
  readonly timeoutMs: number;
  /** The most attempts at once. */
  readonly concurrency: number;
  /** Whether the handler's output is sent back. */
  readonly reply: boolean;
  readonly allowlist: Allowlist;
  readonly shown: Shown;
  readonly signal: AbortSignal;
  readonly log: (event: ServeEvent["kind"], id: string, sender: AgentAddress, detail?: string) => void;
}

/** Serves until the signal aborts. Throws if the endpoint fails, or if another process already takes this agent's messages. */
export function serveWith(endpoint: Endpoint, handler: Handler, serving: Serving): Promise<void> {
  const { reply, allowlist, shown, log, ...options } = serving;
  const handle: MessageHandler = async (message, { id, standing, signal }) => {
    await shown.note(endpoint, [message]);
    const output = await handler(messageView({ id, standing, message }), signal);
    if (!reply) return undefined;
    // The program has succeeded, so a reply that cannot be sent must not run it again.
    const drop = (error: unknown): undefined => void log("reply-dropped", id, message.sender, report(error).message);
    if (!(await allowlist.require(endpoint, [message.address]).then(() => true, drop))) return undefined;
    try {
      const content = replyContent(message, output);
      return content && withContext(content, { at: endpoint.now(), after: message.hash, replyTo: message.hash });
    } catch (error) {
      drop(error);
      return readQuestion(message)?.refuse(NO_ANSWER);
    }
  };
  return serve(endpoint, handle, {
    ...options,
    // Any stranger becomes known by a reply, so the agents of `--known` have turns of their own.
    preferred: allowlist.listed ?? [],
    admits: (delivery) => allowlist.admits(delivery),
    onEvent: (event) => log(event.kind, event.id, event.sender, detailOf(event)),
  });
}

function detailOf(event: ServeEvent): string | undefined {
  if (event.kind === "acknowledged") return undefined;
  const { message } = report(event.error);
  return event.kind === "failed" ? `${message}; next attempt in ${event.retryInMs / 1000} s` : message;
}

/**
 * For a question, the output is the answer: as JSON if that is exact and fits the schema, otherwise as a string.
 *
 * @throws if the output is too long, or is no valid text.
 */
function replyContent(message: Message, output: Input): Content | undefined {
  // Like the shell's `$(…)`, drop only the line ends after the output.
  const text = output.text("the reply").replace(/(?<![\r\n])[\r\n]+$/, "");
  if (text.trim() === "") return undefined;
  const question = readQuestion(message);
  if (question === undefined) return toContent(text, undefined);
  for (const parse of [() => exactJson("the reply", text), () => text]) {
    try {
      return question.answer(parse());
    } catch {
      // Expected: the output is no valid answer in this form. Try the next.
    }
  }
  return question.refuse(NO_ANSWER);
}
