// A model of the Vercel AI SDK may pay only after a person has approved. Set AI_GATEWAY_API_KEY, then:
//
//     node ai_sdk.ts URL "Pay Ann 120 EUR for the chairs" USER_ID...

import { ToolLoopAgent, tool } from "ai";
import { withApprover } from "./approver.ts";
import { payIfApproved, Payment } from "./pay.ts";

const [url = "", prompt = "", ...users] = process.argv.slice(2);

await withApprover({ url, name: "payer", users }, async (ask, { signal }) => {
  // The tool asks by itself. The SDK's `toolApproval` only allows or denies a call, so it would lose an edit.
  const pay = tool({
    description: "Pays an amount in euros, if a person approves.",
    inputSchema: Payment,
    execute: (payment, { abortSignal }) => payIfApproved(ask, payment, abortSignal),
  });

  const agent = new ToolLoopAgent({ model: "anthropic/claude-sonnet-5.5", tools: { pay } });
  console.log((await agent.generate({ prompt, abortSignal: signal })).text);
});
