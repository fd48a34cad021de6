/** Renders who took part: the authors, and then the members that wrote nothing. */
import type { Member } from "../../rules/evidence/history_lines.js";
import { deviceScopeCaveat } from "../devices_finding.js";
import { formatNames } from "../member_names.js";
import { groupMembersByRole } from "../member_roles.js";
import { namedMembers } from "../report_headline.js";
import { type Child, element } from "./dom.js";
import type { MessageSource } from "./messages.js";

/** Renders the section, or nothing if the check failed. A program's long id is left to the appendix. */
export function membersView({ report: { result }, app }: MessageSource): Child {
  if (!result?.signaturesValid) return undefined;
  const { members } = result;
  const row = (role: string, group: readonly Member[]): Child[] => {
    const named = namedMembers(group, result);
    const others = group.filter((member) => !named.includes(member));
    const items = named
      .map((member) => element("li", {}, element("b", {}, formatNames([member], members)), " ", app.nameView(member)))
      .sort((one, other) => one.textContent.localeCompare(other.textContent, "en"));
    if (others.length > 0) {
      const count = `${others.length} ${others.length === 1 ? "member" : "members"}, listed in the appendix`;
      items.push(element("li", {}, count, ...others.flatMap((member) => [" ", app.nameView(member)])));
    }
    return [element("dt", {}, `${role}:`), element("dd", {}, element("ul", {}, ...items))];
  };
  const scope = deviceScopeCaveat(members);
  return element(
    "section",
    { class: "report-members", "data-testid": "members" },
    element("h2", {}, "Who took part"),
    element("dl", {}, ...[...groupMembersByRole(result)].flatMap(([role, group]) => row(role, group))),
    scope && element("p", { class: "report-small" }, scope),
  );
}
