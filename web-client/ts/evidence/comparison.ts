/**
 * Compares two checked exports, either of which may be an excerpt. In a dispute, each side presents its own export, and
 * one side may have ended its file early. The entry point is `compare`.
 *
 * A record's hash covers all earlier records, so two files agree up to the last hash that they share. Records are
 * matched by their predecessor's hash rather than by number, because each file numbers its messages from 1.
 */
import { formatTime } from "../rules/content/text.js";
import type { Member } from "../rules/evidence/history_lines.js";
import { findingConcerns } from "./concern_ranking.js";
import type { Finding } from "./finding_types.js";
import { inactiveMembers, withCountedSignatures } from "./inactive_signers.js";
import { looksAlike } from "./lookalike_names.js";
import { formatNames } from "./member_names.js";
import type { Report } from "./report.js";
import { type Severity, severityOf } from "./severity.js";
import type { VerifiedExport } from "./verify.js";

/**
 * The result of comparing two exports. Its text refers to them as "file 1" and "file 2", because file names are
 * untrusted.
 */
export interface Comparison {
  /**
   * How the two files relate:
   * - `same`: both contain the same messages.
   * - `longer`: one contains all of the other's messages, plus more.
   * - `conflict`: they contain different messages with the same predecessor.
   * - `two-keys`: the same name, or two look-alike names, have different keys in the two files, so the authors may
   *   differ.
   * - `invalid`: one or both failed the check.
   * - `unrelated`: they come from different conversations, or neither contains the other.
   */
  readonly kind: "same" | "longer" | "conflict" | "two-keys" | "invalid" | "unrelated";
  readonly headline: string;
  readonly summary: string;
  /**
   * A note for each file whose own report is not shown. It lists the file's concerns, and the findings that can
   * distinguish a file made with stolen keys from a genuine one.
   */
  readonly notes: readonly string[];
  /** For each file, the number of its messages that precede the other file's first message. At least one is 0. */
  readonly starts: readonly [number, number];
  /** The number of consecutive messages, counted from `starts`, that both files contain. */
  readonly shared: number;
  /** The index of the file whose report is the most relevant: the one that proves more, or an invalid one. */
  readonly main: 0 | 1;
  /** Whether the page shows the verdict of `main` alone, although the other file has warnings or a retirement. */
  readonly hasOtherWarnings?: boolean;
}

const messagesText = (count: number): string => `${count} ${count === 1 ? "message" : "messages"}`;

function unrelatedComparison(headline: string, summary: string): Comparison {
  return {
    kind: "unrelated",
    headline,
    summary: `${summary} The report below covers only file 1.`,
    notes: [],
    starts: [0, 0],
    shared: 0,
    main: 0,
  };
}

/** Builds the result for two files of which at least one failed the check. */
function invalidComparison(reports: readonly [Report, Report]): Comparison {
  // Prefer a file that lacks only a key, because the reader can supply one.
  const main = reports[0].verdict !== "failed" || (reports[1].needsKey && !reports[0].needsKey) ? 1 : 0;
  const common = { kind: "invalid", notes: [], starts: [0, 0], shared: 0, main } as const;
  if (reports.every(({ verdict }) => verdict === "failed"))
    return { ...common, headline: "Neither file passed the check", summary: "The files cannot be compared." };
  return {
    ...common,
    headline: `File ${main + 1} did not pass the check`,
    summary: `The files cannot be compared. To see the verdict for file ${2 - main}, check it on its own.`,
  };
}

/**
 * The topics for which a passed check helps to tell two files apart. Content is excluded, because two conflicting files
 * can both pass that check.
 */
const DISTINGUISHING_TOPICS: readonly Finding["topic"][] = ["time", "completeness", "states"];

/**
 * Summarises a file's findings in one paragraph. The concern about the server is omitted, because it is the same for
 * both files.
 */
function fileNote({ findings }: Report, index: number): string {
  const answers = findings
    .filter(({ topic, support }) => (support === "full" ? DISTINGUISHING_TOPICS.includes(topic) : topic !== "server"))
    .flatMap(({ topic, support, question, answer, details }) => [
      `${question} ${answer}.`,
      ...(topic === "states" && support !== "full" ? details : []),
    ]);
  return `File ${index + 1}: ${answers.join(" ")}`;
}

/** Returns a member's name as the report displays it, with a user id safely quoted. */
const nameText = (member: Member): string => formatNames([member], [member]);

/**
 * Returns the name to compare a member by, which for a device is its user's name. The prefix is stripped, because a
 * reader could mistake an agent for a user with the same name.
 */
const memberName = ({ agent, user }: Member): string => (user ?? agent).replace(/^\w+:/, "");

/**
 * Returns the members of either file whose name, or a look-alike, appears in the other file only with a different key.
 */
function membersWithDifferentKeys(one: readonly Member[], other: readonly Member[]): Member[] {
  const hasOtherKey = (member: Member, others: readonly Member[]): boolean => {
    const namesakes = others.filter(
      (namesake) => looksAlike(memberName(namesake), memberName(member)) || namesake.agent === member.agent,
    );
    return namesakes.length > 0 && namesakes.every(({ publicKey }) => publicKey.x !== member.publicKey.x);
  };
  return [...one.filter((member) => hasOtherKey(member, other)), ...other.filter((member) => hasOtherKey(member, one))];
}

/** Describes when the file's keys for `members` were registered, so that users can recognise their own key. */
function keysText({ result }: Report, members: readonly Member[]): string {
  return members
    .filter((member) => result?.members.includes(member))
    .map((member) => `The server registered this key for ${nameText(member)} on ${formatTime(member.issuedAt)}.`)
    .join(" ");
}

/** Explains why `members` might have different keys in the two files. */
function causeText(members: readonly Member[]): string {
  const names = members.map(memberName);
  if (names.some((name) => names.some((other) => other !== name && looksAlike(name, other))))
    return "The names look alike, so one of the files may be forged by someone who imitated a name.";
  return members.every(({ user }) => user !== undefined)
    ? "Each device signs with its own key, so this is normal for someone with two devices. But a forger with their login, or the server's operator, can add a device too."
    : "A name should have only one signing key, so one of the files may be forged.";
}

/**
 * Builds the result for files in which a name has different keys. This matters because a server's operator can reissue
 * any name and then forge a whole conversation that is valid on its own.
 */
function twoKeysComparison(members: readonly Member[], reports: readonly Report[]): Comparison {
  const names = [...new Set(members.map(nameText))].sort();
  const who = new Intl.ListFormat("en-GB").format(names);
  return {
    kind: "two-keys",
    headline: `${who} ${names.length === 1 ? "has" : "have"} different keys in the two files`,
    summary: `${causeText(members)} Before you rely on either file, ask ${who} whether they took part in both. To see the verdict for each file, check it on its own.`,
    notes: reports.map((report, index) => `${fileNote(report, index)} ${keysText(report, members)}`),
    starts: [0, 0],
    shared: 0,
    main: 0,
  };
}

/** Compares the reports on two exports. */
export function compare(first: Report, second: Report): Comparison {
  const one = first.result;
  const other = second.result;
  if (!one?.signaturesValid || !other?.signaturesValid) return invalidComparison([first, second]);
  if (first.fingerprint !== second.fingerprint)
    return unrelatedComparison(
      "The files come from different servers",
      "The same name can belong to different people on different servers.",
    );
  const doubled = membersWithDifferentKeys(one.members, other.members);
  if (doubled.length > 0) return twoKeysComparison(doubled, [first, second]);
  if (one.conversationId !== other.conversationId)
    return unrelatedComparison(
      "The files are from different conversations",
      "They have different members, so neither says anything about the other.",
    );
  return compareRecords([first, second], withCountedSignatures(one), withCountedSignatures(other));
}

type Posts = VerifiedExport["posts"];
type Overlap = Pick<Comparison, "starts" | "shared">;

/** Aligns two files at the first records that have the same predecessor. Returns `undefined` if there are none. */
function findOverlap(one: Posts, other: Posts): Overlap | undefined {
  const findStartIndex = (posts: Posts, [first]: Posts): number =>
    first === undefined ? 0 : posts.findIndex((post) => post.previousRecordHash === first.previousRecordHash);
  const inOne = findStartIndex(one, other);
  const inOther = findStartIndex(other, one);
  if (inOne < 0 && inOther < 0) return undefined;
  const starts = [Math.max(inOne, 0), Math.max(inOther, 0)] as const;
  const hashes = new Set(other.map(({ recordHash }) => recordHash));
  return { starts, shared: one.filter(({ recordHash }) => hashes.has(recordHash)).length };
}

/** Compares the records of two valid files from the same conversation. */
function compareRecords(reports: readonly [Report, Report], one: VerifiedExport, other: VerifiedExport): Comparison {
  const overlap = findOverlap(one.posts, other.posts);
  if (overlap !== undefined) {
    const { starts, shared } = overlap;
    if (starts[0] + shared < one.posts.length && starts[1] + shared < other.posts.length)
      return conflictComparison(reports, overlap);
    if (shared === one.posts.length || shared === other.posts.length)
      return containedComparison(reports, overlap, one, other);
  }
  return unrelatedComparison(
    "The files cannot be compared",
    "They cover different parts of the conversation, and neither contains all of the other's messages.",
  );
}

function conflictComparison(reports: readonly Report[], overlap: Overlap): Comparison {
  const { starts, shared } = overlap;
  const [inOne, inOther] = starts.map((start) => `message ${start + shared + 1}`);
  const where = inOne === inOther ? inOne : `${inOne} of file 1 and ${inOther} of file 2`;
  return {
    kind: "conflict",
    headline: `The files contradict each other at ${where}`,
    summary:
      "Both have valid signatures, but a conversation cannot have two versions. Either members signed both, or someone else used their keys. Unless the rest of this report shows which file is false, do not rely on either from that message onwards.",
    notes: reports.map(fileNote),
    ...overlap,
    // Prefer the file that starts earlier, because its warnings on the shared messages can take the earlier messages
    // into account.
    main: starts[1] > 0 ? 1 : 0,
  };
}

const SEVERITIES: readonly Severity[] = ["note", "open-end", "warning"];

/**
 * Returns how serious a file's own concerns are. An unchecked server is ignored, because it applies to both files and
 * would hide their difference, and entering the fingerprint would then switch the report to the other file.
 */
function ownSeverity({ findings }: Report): Severity {
  const concerns = findings
    .flatMap(findingConcerns)
    .filter((one) => one !== "unchecked-server" && one !== "wrong-file");
  return severityOf(concerns);
}

const timestampMs = ({ existedBefore }: VerifiedExport): number => (existedBefore ? Date.parse(existedBefore) : 0);

/**
 * Ranks two files with the same records, so that the verdict does not depend on which one the reader chose first.
 * Returns a positive number if the second proves more. A full export beats an excerpt, because it also states where the
 * conversation ends. Next come the better verdict, more confirmations of the ending, and the later timestamp.
 */
function compareStrength(
  [first, second]: readonly [Report, Report],
  one: VerifiedExport,
  other: VerifiedExport,
): number {
  return (
    Number(one.isExcerpt) - Number(other.isExcerpt) ||
    SEVERITIES.indexOf(ownSeverity(first)) - SEVERITIES.indexOf(ownSeverity(second)) ||
    other.completeness.length - one.completeness.length ||
    timestampMs(other) - timestampMs(one)
  );
}

/** Builds the result for the case where one file contains every record of the other. */
function containedComparison(
  reports: readonly [Report, Report],
  overlap: Overlap,
  one: VerifiedExport,
  other: VerifiedExport,
): Comparison {
  const surplus = other.posts.length - one.posts.length;
  const advantage = surplus === 0 ? compareStrength(reports, one, other) : surplus;
  const main = advantage > 0 ? 1 : 0;
  const lesser = main === 0 ? 1 : 0;
  // Only the weaker file may know that a device was stolen, so the other file's verdict must not hide that.
  const [mainInactive, lesserInactive] = (main === 0 ? [one, other] : [other, one]).map(inactiveMembers);
  const showsInactive = lesserInactive?.some(({ agent }) => !mainInactive?.some((known) => known.agent === agent));
  const hasWarnings = ownSeverity(reports[lesser]) === "warning";
  const hasOtherWarnings = hasWarnings || showsInactive === true;
  const why = hasWarnings ? "has warnings, listed under “Keep in mind”" : "shows that a member is no longer active";
  const covers = hasOtherWarnings
    ? `File ${lesser + 1} ${why}. The rest of the report covers file ${main + 1}.`
    : `The report below covers file ${main + 1}.`;
  const common = { notes: [fileNote(reports[lesser], lesser)], ...overlap, main, hasOtherWarnings } as const;
  if (surplus === 0)
    return {
      kind: "same",
      headline: `Both files have the same ${messagesText(overlap.shared)}`,
      summary: `They may differ in who confirmed where the conversation ends, and when. ${covers}`,
      ...common,
    };
  const relation = (lesser === 0 ? one : other).isExcerpt
    ? `is an excerpt that starts at message ${overlap.starts[main] + 1} of file ${main + 1}`
    : "may be older, or may have been ended early";
  return {
    kind: "longer",
    headline: `File ${main + 1} is longer by ${messagesText(Math.abs(surplus))}`,
    summary: `It contains every message in file ${lesser + 1}, which ${relation}. ${covers}`,
    ...common,
  };
}
