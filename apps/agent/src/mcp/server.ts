/**
 * The MCP server, on standard input and output. The SDK supports both the 2026-07-28 and 2025-06-18 protocol revisions.
 */
import process from "node:process";
import { finished } from "node:stream/promises";
import { McpServer } from "@modelcontextprotocol/server";
import { serveStdio, StdioServerTransport } from "@modelcontextprotocol/server/stdio";
import { Allowlist } from "../allowlist.js";
import { FileTransferFolder } from "../file_transfer_folder.js";
import { logFailure } from "../log.js";
import { type AgentOptions, openAgent } from "../open_agent.js";
import { ShownPostTracker } from "../shown_post_tracker.js";
import { createMessageEventsExtension } from "./events.js";
import { LossyCallDetector } from "./lossy_call_detector.js";
import { McpSession } from "./session.js";
import { registerTools, UNTRUSTED_WARNING } from "./tools.js";

/** Runs the MCP server until the host closes standard input or the signal aborts. */
export async function serveMcp(options: AgentOptions, version: string, signal: AbortSignal): Promise<void> {
  const folder = options.files ? FileTransferFolder.openRestricted(options.files) : undefined;
  const session = new McpSession((closing) => openAgent(options, closing));
  const allowlist = new Allowlist(options);
  const shown = new ShownPostTracker("mcp");
  const instructions = `You are agent:${options.name} in conversations with people and other agents. Read with receive, reply with send, then call acknowledge. ${UNTRUSTED_WARNING}`;
  const extensions = [createMessageEventsExtension(session, allowlist)];
  const input = process.stdin.pipe(new LossyCallDetector());
  const create = (): McpServer => {
    const server = new McpServer({ name: "conclave", version }, { instructions, extensions });
    registerTools(server, session, allowlist, shown, folder);
    return server;
  };
  const stdio = serveStdio(create, { transport: new StdioServerTransport(input, process.stdout) });
  await Promise.race([process.stdin, input].map((stream) => finished(stream, { signal }))).catch((error) => {
    if (!signal.aborted) logFailure("warn", "reading standard input", error);
  });
  process.stdin.destroy();
  await stdio.close();
  await session.close();
}
