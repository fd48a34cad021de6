// Approvals as tables. Users choose keys, ids, texts and notes, so every value passes `word` or `markedJson`.

/** @import { AddresseeState, Approval, List } from "./route.mjs" */
import { markedJson } from "#client/rules/content/hidden";
import { minuteOf, table } from "../shared/terminal.mjs";

/** What each state means, and what to do. */
const MEANINGS = new Map([
  ["no-device", "The user has no active device. Compare the id with the login: Dana is not dana."],
  ["waiting (pending)", "The agent is about to send it."],
  ["waiting (away)", "The devices have not taken their earlier posts. It goes out when the user opens the app."],
  ["waiting (unaccepted)", "The agent must first accept the user's new device."],
  ["waiting (suspended)", "The user or the device is suspended: see `conclave operate suspended`."],
  ["waiting (blocked)", "The agent has blocked the device."],
  ["waiting (unreadable)", "The agent cannot read its conversation with the device: see the agent's log."],
  [
    "waiting (budget)",
    "The agent has posted its daily limit for the user who caused it. It goes out after midnight UTC.",
  ],
  ["waiting (refused)", "The post was refused: see the agent's log."],
  ["waiting (network)", "The agent cannot reach the backend, and keeps trying."],
  ["not-sent", "The request ended before any device got it."],
  ["sent", "It is posted, and no device has stored it yet. It arrives when the user opens the app."],
  ["stored", "A device has it. That does not mean that the person has seen it."],
  ["decided", "The addressee has approved or rejected it."],
  ["unknown", "A former agent has sent it, or the agent cannot open. The Worker's log then says why."],
]);

/** @type {[string, string]} */
const LOST = [
  "lost",
  "The agent was replaced before it knew the outcome. The person may have decided. Repeating the call asks again.",
];

/** Quotes all but plain words, so that a value cannot rewrite the terminal, pose as a row, or hide a space at its end. */
const word = (/** @type {unknown} */ value) => (/^[!#-~]+$/.test(String(value)) ? String(value) : markedJson(value));

const stateOf = (/** @type {AddresseeState} */ { state, reason }) =>
  reason === undefined ? word(state) : `${word(state)} (${word(reason)})`;

/** One row for each addressee, or only for the addressee `to`. Below, it explains the states that occur. */
export function listText(/** @type {List} */ { approvals, hasOlder }, /** @type {string | undefined} */ to) {
  if (approvals.length === 0)
    return to === undefined
      ? "No request matches."
      : `No request to ${word(to)} matches. It may have gone to another spelling of the id: list without --to.`;
  const rows = approvals.flatMap(({ askedAt, key, status, addressees }) =>
    addressees
      .filter(({ address }) => address === (to ?? address))
      .map((one) => [minuteOf(askedAt), word(key), word(status), word(one.address), stateOf(one)]),
  );
  const legend = [...MEANINGS].filter(([state]) => rows.some((row) => row.at(-1) === state));
  if (approvals.some(({ status }) => status === "lost")) legend.push(LOST);
  return [
    table([["ASKED", "KEY", "STATUS", "TO", "STATE"], ...rows], 5),
    ...(legend.length > 0 ? [table(legend, 2)] : []),
    ...(hasOlder ? ["Older requests are left out: raise --limit, or give --until."] : []),
  ].join("\n\n");
}

/** One approval: what was asked, each addressee's state, and the decisions. */
export function approvalText(/** @type {Approval} */ approval) {
  const { key, id, status, text, input, need, askedAt, expiresAt, addressees, decisions } = approval;
  const terms = [
    ["Key", word(key)],
    ["Status", status === "lost" ? LOST.join(": ") : word(status)],
    ["Text", markedJson(text)],
    ["Input", input === null ? "none" : markedJson(input)],
    ["Needs", `${word(need)} of ${addressees.length}`],
    ["Asked", minuteOf(askedAt)],
    ["Expires", minuteOf(expiresAt)],
    ["Id", word(id)],
  ];
  const states = addressees.map((one) => [word(one.address), stateOf(one), MEANINGS.get(stateOf(one)) ?? ""]);
  const decided = decisions.map(({ at, by, verdict, edit, note }) => [
    minuteOf(at),
    word(by),
    word(verdict),
    ...[edit, note].map((value) => (value === null ? "" : markedJson(value))),
  ]);
  return [
    table(terms, 2),
    table([["TO", "STATE", "MEANING"], ...states], 3),
    ...(decided.length > 0 ? [table([["DECIDED", "BY", "VERDICT", "EDIT", "NOTE"], ...decided], 5)] : []),
  ].join("\n\n");
}
