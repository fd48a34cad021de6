// A model of the Vercel AI SDK may pay only after a person has approved. Set AI_GATEWAY_API_KEY, then:
//
//     node ai_sdk.ts URL USER_ID "Pay Ann 120 EUR for the chairs"

import { Endpoint } from "@conclave/client";
import { ToolLoopAgent, tool } from "ai";
import { payIfApproved, Payment } from "./pay.ts";

const [url = "", user = "", prompt = ""] = process.argv.slice(2);
const credential = process.env.CONCLAVE_CREDENTIAL;
const endpoint = await Endpoint.open({ url, name: "payer", ...(credential && { credential }) });

// The tool asks by itself. The SDK's `toolApproval` only allows or denies a call, so it would lose an edit.
const pay = tool({
  description: "Pays an amount in euros, if a person approves.",
  inputSchema: Payment,
  execute: (payment) => payIfApproved(endpoint, user, payment),
});

try {
  const agent = new ToolLoopAgent({ model: "anthropic/claude-sonnet-5.5", tools: { pay } });
  console.log((await agent.generate({ prompt })).text);
} finally {
  await endpoint.close();
}
