// A person answers the permission prompts of the Claude Agent SDK, on any of their devices. Set ANTHROPIC_API_KEY, then:
//
//     node claude_agent_sdk.ts URL "Delete the build folder" USER_ID...

import { type CanUseTool, query } from "@anthropic-ai/claude-agent-sdk";
import { withApprover } from "./approver.ts";

const [url = "", prompt = "", ...users] = process.argv.slice(2);

await withApprover({ url, name: "claude", users }, async (ask, abortController) => {
  // The SDK calls this wherever it would show a prompt, also for a subagent. It allows some calls by itself, such as reading a file.
  const canUseTool: CanUseTool = async (tool, input, { signal }) => {
    // These tools are the SDK's own, so the person signs all their arguments, and the tool gets the signed copy. Nothing is
    // editable: no schema can keep a changed command within what was asked. For a tool of your own, see `pay.ts`.
    const answer = await ask({ text: `Let Claude use ${tool}?`, input, signal });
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
