/** Connects a program or webhook handler to the client's `serve`, which runs the delivery loop. */
import { type AgentAddress, ConclaveError, type Endpoint } from "@conclave/client";
import { type MessageHandler, serve, type ServeEvent } from "@conclave/client/app";
import type { Allowlist } from "../allowlist.js";
import { toErrorReport } from "../errors.js";
import type { RawInput } from "../strict_input_parsing.js";
import { ShownPostTracker } from "../shown_post_tracker.js";
import { annotatedMessageView } from "../operations.js";
import type { ServedMessageHandler } from "./handlers.js";

export interface ServeSettings {
  /** The timeout for each delivery attempt. */
  readonly timeoutMs: number;
  /** The maximum number of concurrent delivery attempts. */
  readonly concurrency: number;
  /** Whether the handler's output is sent back as a reply. */
  readonly reply: boolean;
  readonly allowlist: Allowlist;
  readonly signal: AbortSignal;
  readonly log: (event: ServeEvent["kind"], id: string, sender: AgentAddress, detail?: string) => void;
}

/**
 * Delivers incoming messages to `handler` until the signal aborts. Throws if the endpoint fails, or if another process
 * is already serving this agent's messages.
 */
export function serveWithHandler(
  endpoint: Endpoint,
  handler: ServedMessageHandler,
  settings: ServeSettings,
): Promise<void> {
  const { reply, allowlist, log, ...options } = settings;
  const shown = new ShownPostTracker("command", "mcp");
  const handle: MessageHandler = async (message, context) => {
    const { id, signal } = context;
    // Record the message as shown for both the command line and MCP, because the program may send its own reply through
    // either.
    await shown.recordMessage(endpoint, message);
    const output = await handler(await annotatedMessageView(endpoint, allowlist, { ...context, message }), signal);
    if (!reply) return undefined;
    // The program has already succeeded, so a reply that cannot be sent is dropped instead of triggering a retry.
    const dropReply = (error: unknown): undefined => {
      log("reply-dropped", id, message.sender, toErrorReport(error).message);
    };
    if (!(await allowlist.requireAllowed(endpoint, message.address).then(() => true, dropReply))) return undefined;
    try {
      return replyText(output);
    } catch (error) {
      // `serve` treats this like any other invalid reply: it reports the error, and apologises to the sender.
      return new ConclaveError("content-invalid", toErrorReport(error).message) as never;
    }
  };
  return serve(endpoint, handle, {
    ...options,
    // Give the agents listed in `--known` their own scheduling group. Being known is too weak a distinction, because
    // any stranger becomes known once it gets a reply.
    preferred: allowlist.listed ?? [],
    canHandle: (delivery) => allowlist.mayShowMessage(delivery),
    onEvent: (event) => log(event.kind, event.id, event.sender, eventDetail(event)),
  });
}

function eventDetail(event: ServeEvent): string | undefined {
  if (event.kind === "acknowledged") return undefined;
  const { message } = toErrorReport(event.error);
  return event.kind === "failed" ? `${message}; next attempt in ${event.retryInMs / 1000} s` : message;
}

/**
 * Converts a handler's output to the text of a reply. Returns `undefined` if the output is blank.
 *
 * @throws if the output is too long or is not valid text.
 */
function replyText(output: RawInput): string | undefined {
  // Like the shell's `$(…)`, strip only trailing line breaks.
  const text = output.text("the reply").replace(/(?<![\r\n])[\r\n]+$/, "");
  return text.trim() === "" ? undefined : text;
}
