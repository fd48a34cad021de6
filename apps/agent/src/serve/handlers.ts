/** The two handlers to which `serve` can deliver a message: a local program and a webhook. */
import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import process from "node:process";
import { markHiddenInJson } from "@conclave/client";
import { AgentError } from "../errors.js";
import { RawInput } from "../strict_input_parsing.js";
import type { MessageView } from "../json_views.js";

/**
 * Delivers one message to a program or webhook. Resolves with the output if the message was accepted, and rejects if
 * delivery fails or the signal aborts.
 */
export type ServedMessageHandler = (message: MessageView, signal: AbortSignal) => Promise<RawInput>;

/** The minimum secret length that the Standard Webhooks specification allows. */
const SECRET_BYTES_MIN = 24;

/**
 * Returns a handler that runs a shell command with the message as JSON on standard input. No part of the message is
 * interpolated into the command.
 *
 * If `isCaptured` is set, the program's standard output is captured, and the program has finished once that stream is
 * closed, as with the shell's `$(…)`. Otherwise its output goes to this process's standard error.
 */
export function programHandler(
  command: string,
  environment: NodeJS.ProcessEnv,
  isCaptured: boolean,
): ServedMessageHandler {
  // Give the shell its own process group, so that everything it starts can be killed together.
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
    // Ignore write errors, because the program does not have to read its input.
    child.stdin?.on("error", () => undefined).end(`${markHiddenInJson(message)}\n`);
    try {
      const [output, [status, killer]] = await Promise.all([
        child.stdout ? RawInput.drain(child.stdout) : RawInput.read([]),
        once(child, "close", { signal }),
      ]);
      if (status !== 0) throw new Error(`the program exited with ${killer ?? `status ${status}`}`);
      return output;
    } finally {
      if (signal.aborted && child.pid !== undefined) kill(detached ? -child.pid : child.pid);
    }
  };
}

/**
 * Returns a handler that POSTs the message to `url`, signed according to Standard Webhooks. Retries reuse the same
 * `webhook-id`.
 */
export function webhookHandler(url: string, isCaptured: boolean, secret = ""): ServedMessageHandler {
  if (!/^https?:$/.test(URL.parse(url)?.protocol ?? ""))
    throw new AgentError("usage", "--webhook must be an http or https URL");
  const key = Buffer.from(/^whsec_([A-Za-z0-9+/]+=*)$/.exec(secret)?.[1] ?? "", "base64");
  if (key.length < SECRET_BYTES_MIN) {
    throw new AgentError(
      "usage",
      'set CONCLAVE_WEBHOOK_SECRET here and on the receiving server, for example to "whsec_$(openssl rand -base64 32)"',
    );
  }
  return async (message, signal) => {
    const now = new Date();
    const seconds = String(Math.floor(now.getTime() / 1000));
    const body = markHiddenInJson({ type: "message.received", timestamp: now, data: message });
    const signature = createHmac("sha256", key).update(`${message.id}.${seconds}.${body}`).digest("base64");
    const headers = {
      "content-type": "application/json",
      "accept-encoding": "identity",
      "user-agent": "conclave-agent",
      "webhook-id": message.id,
      "webhook-timestamp": seconds,
      "webhook-signature": `v1,${signature}`,
    };
    const response = await sendPostRequest(url, headers, body, signal);
    try {
      // Redirects count as failures, because following one to a login page would end in a misleading 200.
      const { statusCode = 0 } = response;
      if (statusCode < 200 || statusCode > 299) throw new Error(`the server responded with status ${statusCode}`);
      const charset = /;\s*charset="?([\w-]+)/i.exec(response.headers["content-type"] ?? "")?.[1];
      return await RawInput.read(isCaptured ? response : [], charset);
    } finally {
      response.destroy();
    }
  };
}

/**
 * Sends a POST request with no timeout other than `signal`. Avoids `fetch`, which times out after five minutes and
 * blocks some ports.
 */
function sendPostRequest(
  url: string,
  headers: Readonly<Record<string, string>>,
  body: string,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  // Loaded lazily, because importing these modules would slow down every command's startup.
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
    // Expected: the process has already exited.
  }
}
