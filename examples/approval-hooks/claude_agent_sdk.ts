// A person answers the permission prompts of the Claude Agent SDK, on any of their devices. Set ANTHROPIC_API_KEY, then:
//
//     node claude_agent_sdk.ts URL USER_ID "Delete the build folder"

import { type CanUseTool, query } from "@anthropic-ai/claude-agent-sdk";
import { withApprover } from "./approver.ts";

const [url = "", user = "", prompt = ""] = process.argv.slice(2);

await withApprover({ url, name: "claude", user }, async (ask, abortController) => {
  // The SDK calls this wherever it would show a prompt, also for a subagent. It allows some calls by itself, such as reading a file.
  const canUseTool: CanUseTool = async (tool, input, { signal }) => {
    const answer = await ask({
      text: `Let Claude use ${tool}?`,
      input,
      editable: tool === "Bash" ? { command: { type: "string" } } : undefined,
      signal,
    });
    if (!answer.isApproved) return { behavior: "deny", message: answer.reason };
    return { behavior: "allow", updatedInput: answer.input as typeof input };
  };

  // Another mode, or a rule in a settings file, could allow a call without asking.
  for await (const message of query({
    prompt,
    options: { canUseTool, abortController, permissionMode: "default", settingSources: [] },
  })) {
    if (message.type === "result" && message.subtype === "success") console.log(message.result);
  }
});
