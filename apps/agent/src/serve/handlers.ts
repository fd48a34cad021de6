/** The two ways to hand a message over: to a program, and to a server. */
import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import process from "node:process";
import { markedJson } from "@conclave/client";
import { AgentError } from "../errors.js";
import { Input } from "../exact.js";
import type { MessageView } from "../views.js";

/** Resolves with its output if the message was accepted. Rejects when the signal aborts. */
export type Handler = (message: MessageView, signal: AbortSignal) => Promise<Input>;

/** The shortest secret that Standard Webhooks allows. */
const SECRET_BYTES_MIN = 24;

/**
 * Runs a shell command with the message as JSON on its standard input. Nothing of the message becomes part of the command.
 * If `isCaptured`, it has ended when its standard output is closed, as with the shell's `$(…)`. Otherwise it writes to this command's standard error.
 */
export function programHandler(command: string, environment: NodeJS.ProcessEnv, isCaptured: boolean): Handler {
  // In a process group of its own, everything that the shell started can be stopped together.
  const detached = process.platform !== "win32";
  return async (message, signal) => {
    const env = {
      ...process.env,
      ...environment,
      CONCLAVE_MESSAGE_ID: message.id,
      CONCLAVE_MESSAGE_ADDRESS: message.address,
      CONCLAVE_MESSAGE_SENDER: message.sender,
      CONCLAVE_MESSAGE_KNOWN: String(message.known),
    };
    const child = spawn(command, {
      shell: true,
      detached,
      env,
      stdio: ["pipe", isCaptured ? "pipe" : process.stderr.fd, "inherit"],
    });
    // The program need not read its input.
    child.stdin?.on("error", () => undefined).end(`${markedJson(message)}\n`);
    try {
      const [output, [status, killer]] = await Promise.all([
        Input.read(child.stdout ?? []),
        once(child, "close", { signal }),
      ]);
      if (status !== 0) throw new Error(`the program ended with ${killer ?? `status ${status}`}`);
      return output;
    } finally {
      if (signal.aborted && child.pid !== undefined) kill(detached ? -child.pid : child.pid);
    }
  };
}

/** Posts the message to a URL, signed as Standard Webhooks says. Every attempt has the same `webhook-id`. */
export function webhookHandler(url: string, isCaptured: boolean, secret = ""): Handler {
  if (!/^https?:$/.test(URL.parse(url)?.protocol ?? ""))
    throw new AgentError("usage", "--webhook needs an http or https URL");
  const key = Buffer.from(/^whsec_([A-Za-z0-9+/]+=*)$/.exec(secret)?.[1] ?? "", "base64");
  if (key.length < SECRET_BYTES_MIN) {
    throw new AgentError(
      "usage",
      'set CONCLAVE_WEBHOOK_SECRET here and at the server, for example to "whsec_$(openssl rand -base64 32)"',
    );
  }
  return async (message, signal) => {
    const now = new Date();
    const seconds = String(Math.floor(now.getTime() / 1000));
    const body = markedJson({ type: "message.received", timestamp: now, data: message });
    const signature = createHmac("sha256", key).update(`${message.id}.${seconds}.${body}`).digest("base64");
    const headers = {
      "content-type": "application/json",
      "accept-encoding": "identity",
      "user-agent": "conclave-agent",
      "webhook-id": message.id,
      "webhook-timestamp": seconds,
      "webhook-signature": `v1,${signature}`,
    };
    const response = await post(url, headers, body, signal);
    try {
      // A redirect is not followed: one to a login page would end in a 200.
      const { statusCode = 0 } = response;
      if (statusCode < 200 || statusCode > 299) throw new Error(`the server answered with status ${statusCode}`);
      const charset = /;\s*charset="?([\w-]+)/i.exec(response.headers["content-type"] ?? "")?.[1];
      return await Input.read(isCaptured ? response : [], charset);
    } finally {
      response.destroy();
    }
  };
}

/** Only the signal limits the wait. `fetch` would give up after five minutes, and refuses some ports. */
function post(
  url: string,
  headers: Readonly<Record<string, string>>,
  body: string,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  // An `import` of these modules would slow down the start of every command.
  const { request } =
    new URL(url).protocol === "https:" ? process.getBuiltinModule("node:https") : process.getBuiltinModule("node:http");
  return new Promise((resolve, reject) => {
    request(url, { method: "POST", headers, signal }, resolve).on("error", reject).end(body);
  });
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // Expected: the process has just ended.
  }
}
