// A model of the OpenAI Agents SDK may pay only after a person has approved. Set OPENAI_API_KEY, then:
//
//     node openai_agents.ts URL USER_ID "Pay Ann 120 EUR for the chairs"

import { Endpoint } from "@conclave/client";
import { Agent, run, tool } from "@openai/agents";
import { payIfApproved, Payment } from "./pay.ts";

const [url = "", user = "", prompt = ""] = process.argv.slice(2);
const credential = process.env.CONCLAVE_CREDENTIAL;
const endpoint = await Endpoint.open({ url, name: "payer", ...(credential && { credential }) });

// The tool asks by itself. The SDK's `needsApproval` keeps a decision under the model's id of the call, and would lose an edit.
const pay = tool({
  name: "pay",
  description: "Pays an amount in euros, if a person approves.",
  parameters: Payment,
  execute: (payment) => payIfApproved(endpoint, user, payment),
});

try {
  console.log((await run(new Agent({ name: "Payer", tools: [pay] }), prompt)).finalOutput);
} finally {
  await endpoint.close();
}
