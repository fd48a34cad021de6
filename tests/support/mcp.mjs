// Connects the official MCP client for TypeScript to a server.

/** @import { TestContext } from "node:test" */
/** @import { ClientOptions } from "@modelcontextprotocol/client" */
/** @import { StdioServerParameters } from "@modelcontextprotocol/client/stdio" */
import { Client } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";

/** @type {Record<string, ClientOptions>} The client's options for each revision of the protocol. */
export const REVISIONS = {
  "2026-07-28": { versionNegotiation: { mode: { pin: "2026-07-28" } } },
  "2025-06-18": { versionNegotiation: { mode: "legacy" }, supportedProtocolVersions: ["2025-06-18"] },
};

/**
 * Starts an MCP server for the duration of a test and connects a client to it. The returned `call` function invokes a
 * tool, and returns its result or throws its error.
 * @param {TestContext} t @param {StdioServerParameters} server @param {ClientOptions} options
 */
export async function connect(t, server, options) {
  const client = new Client({ name: "test", version: "1" }, options);
  t.after(() => client.close());
  await client.connect(new StdioClientTransport(server));
  /** @param {string} name */
  const call = async (name, input = {}) => {
    const { isError, content, structuredContent } = await client.callTool({ name, arguments: input });
    const { text } = /** @type {{ text: string }} */ (content[0]);
    if (isError) throw Object.assign(new Error(text), /** @type {{ error?: object }} */ (structuredContent)?.error);
    return JSON.parse(text);
  };
  return { client, call };
}
