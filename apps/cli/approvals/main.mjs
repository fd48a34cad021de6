// `conclave approvals`: shows how far an agent's requests have come for each addressee. It only reads.

import { markedJson } from "#client/rules/content/hidden";
import { partyOf } from "../shared/addresses.mjs";
import { AgentRoute } from "../shared/agent_route.mjs";
import { defineCommand, wholeNumber } from "../shared/command_line.mjs";
import { UsageFailure } from "../shared/failure.mjs";
import { enableVerboseLog, VERBOSE_OPTION } from "../shared/log.mjs";
import { endProgress } from "../shared/terminal.mjs";
import { find, newest } from "./route.mjs";
import { approvalText, listText } from "./text.mjs";

const STATUSES = ["open", "approved", "edited", "rejected", "withdrawn", "expired", "lost"];

const DETAILS = `With a KEY, it shows that request with its input and decisions. Without one, it lists requests, oldest first.
A list reads every request in its time, so give --to, --since or --status open if the agent has made many.
No state says that a person has read a request. Nothing here is signed: \`conclave verify\` checks a receipt.

Your Worker must give \`routeApprovals\` an \`authenticateOperator\`, as the approvals' starter does. That chooses the agent.
The command sends CONCLAVE_OPERATOR_TOKEN: from the environment, as \`conclave deploy\` made it in this folder,
or, for this machine, from .dev.vars.

Examples:
  conclave approvals --to user:dana@example.org --status open
  conclave approvals order-7 --url https://my-app.example.org`;

export const main = defineCommand(
  {
    about: "Shows your agent's requests for approval, and how far each has come for each addressee.",
    argument: "[KEY]",
    options: {
      to: { type: "string", usage: "--to ADDRESS", help: "Only requests to this user:ID or agent:NAME" },
      status: { type: "string", usage: "--status STATUS", help: `Only those that are ${STATUSES.join(", ")}` },
      since: {
        type: "string",
        usage: "--since TIME",
        help: "Only those asked at or after this time, such as 2026-11-01",
      },
      until: { type: "string", usage: "--until TIME", help: "Only those asked before this time" },
      limit: { type: "string", usage: "--limit N", help: "How many of the newest to list, up to 1000 [default: 20]" },
      url: { type: "string", usage: "--url URL", help: "Your app [default: $CONCLAVE_URL, or http://127.0.0.1:8787]" },
      json: { type: "boolean", usage: "--json", help: "Print the result or the error as JSON" },
      verbose: VERBOSE_OPTION,
    },
    details: DETAILS,
  },
  async ({ url = process.env.CONCLAVE_URL ?? "http://127.0.0.1:8787", json, verbose, ...listOptions }, key) => {
    if (verbose) enableVerboseLog();
    if (key !== undefined) {
      const [option] = Object.keys(listOptions);
      if (option !== undefined) throw new UsageFailure(`--${option} is for a list, so leave out the KEY`);
      const approval = await find(new AgentRoute(url), key);
      return console.log(json ? markedJson(approval, 2) : approvalText(approval));
    }
    const { to, status, since, until, limit = "20" } = listOptions;
    if (status !== undefined && !STATUSES.includes(status))
      throw new UsageFailure(`--status must be one of: ${STATUSES.join(", ")}`);
    const filter = { to: to && partyOf(to), status, since: timeOf("--since", since), until: timeOf("--until", until) };
    const count = wholeNumber("--limit", limit, 1_000);
    const list = await newest(new AgentRoute(url), filter, count);
    endProgress();
    console.log(json ? markedJson(list, 2) : listText(list, filter.to));
  },
);

/** Returns milliseconds since the epoch. `Date.parse` alone would take almost any text with a digit. */
function timeOf(/** @type {string} */ option, /** @type {string | undefined} */ text) {
  if (text === undefined) return undefined;
  if (/^\d{4}-\d\d-\d\d/.test(text) && Date.parse(text) >= 0) return String(Date.parse(text));
  throw new UsageFailure(`${option} must be a time such as 2026-11-01 or 2026-11-01T09:00Z`);
}
