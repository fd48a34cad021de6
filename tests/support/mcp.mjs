// Connects the official MCP client for TypeScript to a server.

import { Client } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";

/** The client's options for each revision of the protocol. */
export const REVISIONS = {
  "2026-07-28": { versionNegotiation: { mode: { pin: "2026-07-28" } } },
  "2025-06-18": { versionNegotiation: { mode: "legacy" }, supportedProtocolVersions: ["2025-06-18"] },
};

/** Starts the server for the duration of a test. `call` returns a tool's result, and throws its error. */
export async function connect(t, server, options) {
  const client = new Client({ name: "test", version: "1" }, options);
  t.after(() => client.close());
  await client.connect(new StdioClientTransport(server));
  const call = async (name, input = {}) => {
    const { isError, content, structuredContent } = await client.callTool({ name, arguments: input });
    if (isError) throw Object.assign(new Error(content[0].text), structuredContent?.error);
    return JSON.parse(content[0].text);
  };
  return { client, call };
}
