// A model of the Vercel AI SDK may pay only after a person has approved. Set AI_GATEWAY_API_KEY, then:
//
//     node ai_sdk.ts URL USER_ID "Pay Ann 120 EUR for the chairs"

import { Endpoint } from "@conclave/client";
import { requestApproval } from "@conclave/client/app";
import { ToolLoopAgent, tool } from "ai";
import { z } from "zod";

const [url = "", user = "", prompt = ""] = process.argv.slice(2);
const credential = process.env.CONCLAVE_CREDENTIAL;
const endpoint = await Endpoint.open({ url, name: "payer", ...(credential && { credential }) });

// Some providers repeat the ids of tool calls. To resume a stored run after a restart, store this id with it.
const run = crypto.randomUUID();

const agent = new ToolLoopAgent({
  model: "anthropic/claude-sonnet-5.5",
  tools: {
    pay: tool({
      description: "Pays an amount in euros.",
      inputSchema: z.object({ to: z.string(), euros: z.number() }),
      execute: ({ to, euros }) => `Paid ${euros} EUR to ${to}.`,
    }),
  },
  toolApproval: {
    async pay(input, { toolCallId }) {
      // The model's words go into `input`, so they cannot change the question.
      const { outcome, decisions } = await requestApproval(endpoint, `user:${user}`, {
        key: `${run} ${toolCallId}`,
        text: "Make this payment?",
        input,
      });
      return outcome === "approved"
        ? "approved"
        : { type: "denied", reason: decisions[0]?.note ?? `The request is ${outcome}.` };
    },
  },
});

try {
  console.log((await agent.generate({ prompt })).text);
} finally {
  await endpoint.close();
}
