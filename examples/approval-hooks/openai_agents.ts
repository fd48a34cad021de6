// A model of the OpenAI Agents SDK may pay only after a person has approved. Set OPENAI_API_KEY, then:
//
//     node openai_agents.ts URL "Pay Ann 120 EUR for the chairs" USER_ID...

import { Agent, run, tool } from "@openai/agents";
import { withApprover } from "./approver.ts";
import { payIfApproved, Payment } from "./pay.ts";

const [url = "", prompt = "", ...users] = process.argv.slice(2);

await withApprover({ url, name: "payer", users }, async (ask, { signal }) => {
  // The tool asks by itself. The SDK's `needsApproval` keeps a decision under the model's id of the call, and would lose an edit.
  const pay = tool({
    name: "pay",
    description: "Pays an amount in euros, if a person approves.",
    parameters: Payment,
    execute: (payment, _, call) => payIfApproved(ask, payment, call?.signal),
    // By default, a model that sent invalid arguments is only told to try again.
    errorFunction: (_, error) => String(error),
  });

  console.log((await run(new Agent({ name: "Payer", tools: [pay] }), prompt, { signal })).finalOutput);
});
