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
const canUseTool: CanUseTool = async (tool, input, { toolUseID, signal }) => {
  try {
    const { outcome, decisions } = await requestApproval(endpoint, `user:${user}`, {
      key: toolUseID,
      text: "Let Claude use this tool?",
      input: { tool, input },
      signal,
    });
    if (outcome === "approved") return { behavior: "allow", updatedInput: input };
    return { behavior: "deny", message: decisions[0]?.note ?? `The request is ${outcome}.` };
  } catch (error) {
    // For example, an input of more than 32 KB.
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
