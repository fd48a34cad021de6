/** Connects a program or a server to the client's `serve`, which has the loop. */
import { type AgentAddress, ConclaveError, type Endpoint } from "@conclave/client";
import { type MessageHandler, serve, type ServeEvent } from "@conclave/client/app";
import type { Allowlist } from "../allowlist.js";
import { report } from "../errors.js";
import type { Input } from "../exact.js";
import { Shown } from "../shown.js";
import { messageView } from "../views.js";
import type { Handler } from "./handlers.js";

export interface Serving {
  /** The limit for one attempt. */
  readonly timeoutMs: number;
  /** The most attempts at once. */
  readonly concurrency: number;
  /** Whether the handler's output is sent back. */
  readonly reply: boolean;
  readonly allowlist: Allowlist;
  readonly signal: AbortSignal;
  readonly log: (event: ServeEvent["kind"], id: string, sender: AgentAddress, detail?: string) => void;
}

/** Serves until the signal aborts. Throws if the endpoint fails, or if another process already takes this agent's messages. */
export function serveWith(endpoint: Endpoint, handler: Handler, serving: Serving): Promise<void> {
  const { reply, allowlist, log, ...options } = serving;
  const shown = new Shown("command", "mcp");
  const handle: MessageHandler = async (message, { id, standing, signal }) => {
    // The program may reply by itself, with either the command or the MCP tool.
    await shown.record(endpoint, message.address, [message]);
    const output = await handler(messageView({ id, standing, message }), signal);
    if (!reply) return undefined;
    // The program has succeeded, so a reply that cannot be sent must not run it again.
    const drop = (error: unknown): undefined => {
      log("reply-dropped", id, message.sender, report(error).message);
    };
    if (!(await allowlist.require(endpoint, message.address).then(() => true, drop))) return undefined;
    try {
      return replyText(output);
    } catch (error) {
      // `serve` treats this like any other invalid reply: it reports the error, and apologises to the sender.
      return new ConclaveError("content-invalid", report(error).message) as never;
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

/** @throws if the output is too long, or is no valid text. */
function replyText(output: Input): string | undefined {
  // Like the shell's `$(…)`, drop only the line ends after the output.
  const text = output.text("the reply").replace(/(?<![\r\n])[\r\n]+$/, "");
  return text.trim() === "" ? undefined : text;
}
