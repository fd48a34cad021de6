/**
 * The report's section on devices, which says which user each device belongs to and when it was registered. An export's
 * members are devices, but its reader cares about people.
 */
import type { Member } from "../rules/evidence/history_lines.js";
import { toUserId } from "../rules/addresses.js";
import { isDevice } from "../rules/users/principal.js";
import { formatTime } from "../rules/content/text.js";
import type { Finding } from "./finding_types.js";
import { formatList, formatNames } from "./member_names.js";
import { isDisguisedUserId } from "./lookalike_names.js";
import { formatUserId, toUnicodeEscapes } from "../rules/users/format_user_id.js";

/** The maximum number of escapes that `userIdRemarks` explains. */
const EXPLAINED_LETTERS_MAX = 12;

/** Matches a non-ASCII letter that is visible on its own. */
const ESCAPED_LETTER = /(?![\p{ASCII}\p{Default_Ignorable_Code_Point}])\p{L}/gu;

const memberUserId = ({ user }: Member): string | undefined => user && toUserId(user);

function deviceText(member: Member): string {
  const userId = memberUserId(member);
  const whose = userId === undefined ? "a user who is not named in the file" : formatUserId(userId);
  return `The server registered ${member.agent.slice("agent:".length)} on ${formatTime(member.issuedAt)} as a device belonging to ${whose}.`;
}

/**
 * Returns the sentences of the report's summary that say when the server registered each member. Someone who can sign
 * in as two users can fake an agreement between them, and the file will be valid. The only sign may be a device that is
 * newer than its user's real one.
 */
export function registrationText(members: readonly Member[]): string {
  const known = members.map(
    (member) =>
      `${isDevice(member) ? "the device of " : ""}${formatNames([member], members)} on ${formatTime(member.issuedAt)}`,
  );
  return `One person could be behind several of the names. The server registered ${formatList(known.sort())}.`;
}

/**
 * Returns a caveat for the report's summary that the file covers only these devices, or `undefined` if no member is a
 * device. A reader might otherwise assume that the file contains everything these people have said to each other.
 */
export function deviceScopeCaveat(members: readonly Member[]): string | undefined {
  const { length } = members.filter(isDevice);
  if (length === 0) return undefined;
  const whose =
    length === 1
      ? "one device, and the same person"
      : `these ${length === 2 ? "two" : length} devices, and the same people`;
  return `The file covers only ${whose} may have others. Anything said on another phone or browser is not included.`;
}

/** Returns a remark that explains the escapes in the members' user ids, or an empty list if no id needs one. */
export function userIdRemarks(members: readonly Member[]): string[] {
  const userIds = members.flatMap((member) => memberUserId(member) ?? []).join(" ");
  if (/^[ -~]*$/.test(userIds)) return [];
  const letters = [...new Set(userIds.match(ESCAPED_LETTER))].slice(0, EXPLAINED_LETTERS_MAX);
  const sentences = [
    "Accented and other special characters in a user ID are written as codes, so that one ID cannot pass for another.",
    "What a code stands for is never a plain letter from A to Z, even if it looks like one.",
    ...letters.map((letter) => `${toUnicodeEscapes(letter)} stands for “${letter}”.`),
  ];
  return [sentences.join(" ")];
}

/** Returns the finding on which users the devices belong to, or an empty list if no member is a device. */
export function devicesFinding(members: readonly Member[]): Finding[] {
  const devices = members.filter(isDevice);
  if (devices.length === 0) return [];
  const asked = { topic: "devices", question: "Whose devices are these?" } as const;
  const details = [
    ...devices.map(deviceText),
    "Anyone with a user's login can register a device, and so can the server's operator. The file does not show what was said on the user's other devices.",
  ];
  const userIds = devices.flatMap((device) => memberUserId(device) ?? []);
  if (userIds.length < devices.length)
    return [{ ...asked, support: "none", concerns: ["unclear-member"], answer: "Not every user is named", details }];
  if (userIds.some(isDisguisedUserId)) {
    const answer =
      "Take care: a user ID has hidden characters, look-alike letters or odd spacing, so it could pass for another";
    return [{ ...asked, support: "partial", concerns: ["unclear-member"], answer, details }];
  }
  const answer = `They belong to ${[...new Set(userIds)].sort().map(formatUserId).join(" and ")}, according to the server`;
  return [{ ...asked, support: "full", answer, details }];
}
