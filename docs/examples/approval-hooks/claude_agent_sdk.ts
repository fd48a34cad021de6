// A person answers the permission prompts of the Claude Agent SDK, on any of their devices. Set ANTHROPIC_API_KEY, then:
//
//     node claude_agent_sdk.ts URL USER_ID "Delete the build folder"

import { type CanUseTool, query } from "@anthropic-ai/claude-agent-sdk";
import { Endpoint } from "@conclave/client";
import { requestApproval } from "@conclave/client/app";

const [url = "", user = "", prompt = ""] = process.argv.slice(2);
const credential = process.env.CONCLAVE_CREDENTIAL;
const endpoint = await Endpoint.open({ url, name: "claude", ...(credential && { credential }) });

// The SDK calls this only where it would show a prompt. Calls that it allows by itself, such as reading a file, are not asked.
const canUseTool: CanUseTool = async (tool, asked, { signal }) => {
  try {
    const { outcome, input, decisions } = await requestApproval(endpoint, `user:${user}`, {
      // Every prompt gets a new key, so no result is an old one with `wasStored`. Never use `toolUseID`: if a provider repeats
      // it, the second call gets the first one's approval.
      key: crypto.randomUUID(),
      text: `Let Claude use ${tool}?`,
      input: asked,
      editable: tool === "Bash" ? { command: { type: "string" } } : undefined,
      signal,
    });
    // After an edit, only the result's `input` has the approved command.
    if (outcome === "approved" || outcome === "edited")
      return { behavior: "allow", updatedInput: input as typeof asked };
    return { behavior: "deny", message: decisions[0]?.note ?? `The request is ${outcome}.` };
  } catch (error) {
    // For example, an input of more than 30 KB.
    return { behavior: "deny", message: `Nobody could be asked: ${error}` };
  }
};

try {
  // Another mode, or a rule in a settings file, could allow a call without asking.
  for await (const message of query({
    prompt,
    options: { canUseTool, permissionMode: "default", settingSources: [] },
  })) {
    if (message.type === "result" && message.subtype === "success") console.log(message.result);
  }
} finally {
  await endpoint.close();
}
