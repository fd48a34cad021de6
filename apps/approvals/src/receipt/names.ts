/**
 * A receipt's names, request text and edit are untrusted, and could imitate the report's own words. So this file escapes names for the
 * report's sentences, and quotes a text only if all its characters are on an allowlist.
 */
import type { Party } from "@conclave/client/app";
import { idOf, isUser, listText, type RequestPayload, userText } from "@conclave/client/extension";
import type { Edit } from "@conclave/client/verify";

/**
 * One short line of Latin letters, without anything that could close our quotation marks or reorder the sentence. It lists ranges,
 * because Unicode's Latin script has letters that look like quotation marks, and some currency signs are written from right to left.
 */
const QUOTABLE =
  /^(?:[A-Za-zÀ-ÖØ-öø-ưǍ-ȳəḀ-ỹ$¢£¥฿₠-₿\d.,:;?!%&()/+#@_-]|(?<=\S) (?=\S)|(?<=\p{L})['’](?=\p{L})){1,80}$/u;

/** The most changed keys that a sentence lists. */
const CHANGES_MAX = 3;

/** Such as `dana@example.org`, `agent:shop` or `user "auth0|5f7c"`. */
export const partyText = (party: Party): string => (isUser(party) ? userText(idOf(party)) : party);

/** Such as `ann@example.org, ben@example.org and agent:audit`. */
export const partiesText = (parties: readonly Party[]): string => listText(parties.map(partyText));

/** A text is quoted whole or not at all: its start alone could say the opposite. */
export const quoted = (text: string): string | undefined => (QUOTABLE.test(text) ? `“${text}”` : undefined);

function valueText(value: unknown): string | undefined {
  if (typeof value === "string") return quoted(value);
  return typeof value === "object" && value !== null ? undefined : String(value);
}

/** Such as `“euros” from 400 to 250`. `undefined` unless every key and value can be quoted. */
export function changesText({ input }: RequestPayload, edit: Edit): string | undefined {
  const changes = Object.entries(edit).map(([key, value]) => [key, (input as Edit)[key], value].map(valueText));
  if (changes.length > CHANGES_MAX || changes.flat().includes(undefined)) return undefined;
  return listText(changes.map(([key, before, after]) => `${key} from ${before} to ${after}`));
}
