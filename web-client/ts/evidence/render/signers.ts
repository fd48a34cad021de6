/** Renders the table of members, which says once for the whole file who signed and stored which messages. */
import type { Member } from "../../rules/evidence/history_lines.js";
import type { HistoryEntry } from "../../rules/types.js";
import { isDevice } from "../../rules/users/principal.js";
import { withCountedSignatures } from "../inactive_signers.js";
import { formatNames } from "../member_names.js";
import { type Child, element } from "./dom.js";
import type { MessageSource } from "./messages.js";

const LEGEND =
  "“Signed” means that a member's software accepted a message at its position in the conversation. “Stored” means that the software confirmed it had saved a copy.";
const GAPS =
  "A message does not need every member, so gaps are normal for a member who was offline or is no longer active.";

/** The maximum number of ranges in a cell. Beyond that, the cell gives a count. */
const RANGES_MAX = 12;

/** Describes ascending message numbers out of `total`, such as "all", "not recorded" or "1–3, 5". */
export function formatMessageNumbers(numbers: readonly number[], total: number): string {
  if (numbers.length === 0) return "not recorded";
  if (numbers.length === total) return "all";
  const ranges: { first: number; last: number }[] = [];
  for (const number of numbers) {
    const range = ranges.at(-1);
    if (range?.last === number - 1) range.last = number;
    else ranges.push({ first: number, last: number });
  }
  if (ranges.length > RANGES_MAX) return `${numbers.length} of ${total}, the last being ${numbers.at(-1)}`;
  return ranges.map(({ first, last }) => (first === last ? first : `${first}–${last}`)).join(", ");
}

function signedCell(posts: readonly HistoryEntry[], member: Member, role: "actionSigners" | "durabilitySigners") {
  const signed = posts.filter((post) => post[role].some(({ agent }) => agent === member.agent));
  const numbers = signed.map(({ position }) => position + 1);
  return element("td", {}, formatMessageNumbers(numbers, posts.length));
}

/** Names a member's device, unless the member is a program or its `id` already does. */
function deviceView(member: Member, id: string): Child {
  const name = member.agent.slice("agent:".length);
  return isDevice(member) && !id.endsWith(name) && element("span", { class: "report-device" }, `on device ${name}`);
}

/** Renders the table, or nothing if the file has no messages. `caption` tells the tables of two files apart. */
export function signersView({ report: { result }, app }: MessageSource, caption?: string): Child {
  if (result === undefined || result.posts.length === 0) return undefined;
  const { members, posts } = withCountedSignatures(result);
  const titles = ["Member", "Messages signed", "Messages stored"];
  const hasGaps = posts.some(
    (post) => Math.min(post.actionSigners.length, post.durabilitySigners.length) < members.length,
  );
  const rows = members
    .map((member) => ({ member, id: formatNames([member], members) }))
    .sort((one, other) => one.id.localeCompare(other.id, "en"))
    .map(({ member, id }) =>
      element(
        "tr",
        {},
        element("th", { scope: "row" }, id, " ", app.nameView(member), " ", deviceView(member, id)),
        signedCell(posts, member, "actionSigners"),
        signedCell(posts, member, "durabilitySigners"),
      ),
    );
  return element(
    "div",
    { class: "report-signers", "data-testid": "signers" },
    element(
      "table",
      {},
      caption && element("caption", {}, caption),
      element("thead", {}, element("tr", {}, ...titles.map((title) => element("th", { scope: "col" }, title)))),
      element("tbody", {}, ...rows),
    ),
    element("p", { class: "report-small" }, hasGaps ? `${LEGEND} ${GAPS}` : LEGEND),
  );
}
