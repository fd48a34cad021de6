/**
 * In a dispute each side brings its own export, and one may have ended the file early. This file compares two checked
 * exports. Start at `compare`.
 *
 * A record's hash covers all earlier records. So two files agree up to the last hash that they share.
 */
import { type Finding, type Member, namesText, type Report, timeText } from "@conclave/client/verify";

/** How two files relate. The words call them "file 1" and "file 2", because strangers chose their names. */
export interface Comparison {
  /**
   * - `same`: both have the same messages.
   * - `longer`: one has all messages of the other, and more.
   * - `conflict`: they have different messages at one position of the same conversation.
   * - `two-keys`: one name has different keys in the two files, so they may have different authors.
   * - `unrelated`: they are of different conversations, or one of them cannot be compared.
   */
  readonly kind: "same" | "longer" | "conflict" | "two-keys" | "unrelated";
  readonly headline: string;
  readonly summary: string;
  /**
   * For each file whose own report is not shown, its doubts, and the findings that can tell a thief's file from an
   * honest one.
   */
  readonly notes: readonly string[];
  /** How many messages both files begin with. */
  readonly shared: number;
  /** The index of the file whose own report matters most: the longer one, or the only valid one. */
  readonly main: 0 | 1;
}

const messagesText = (count: number): string => `${count} ${count === 1 ? "message" : "messages"}`;

function unrelated(headline: string, summary: string, main: 0 | 1 = 0): Comparison {
  return {
    kind: "unrelated",
    headline,
    summary: `${summary} The report below covers only file ${main + 1}.`,
    notes: [],
    shared: 0,
    main,
  };
}

/**
 * Of the good answers, only these can tell two files apart. Each of two conflicting files can have one about its
 * content.
 */
const TELLING: readonly Finding["topic"][] = ["time", "completeness", "states"];

/** The doubt about the server is left out, because it is the same for both files. */
function noteOn({ findings }: Report, index: number): string {
  const answers = findings
    .filter(({ topic, support }) => (support === "full" ? TELLING.includes(topic) : topic !== "server"))
    .flatMap(({ topic, support, question, answer, details }) => [
      `${question} ${answer}.`,
      ...(topic === "states" && support !== "full" ? details : []),
    ]);
  return `File ${index + 1}: ${answers.join(" ")}`;
}

/** A member's name as the report shows it, with a user's id safely quoted. */
const nameText = (member: Member): string => namesText([member], [member]);

/** A device goes by its user. The prefix is dropped, because a reader could take an agent for the user of that name. */
const nameOf = ({ agent, user }: Member): string => (user ?? agent).replace(/^\w+:/, "");

/** Returns the members of both files whose name appears in the other file too, but never with their key. */
function withOtherKeys(one: readonly Member[], other: readonly Member[]): Member[] {
  const hasOtherKey = (member: Member, others: readonly Member[]): boolean => {
    const namesakes = others.filter(
      (namesake) => nameOf(namesake) === nameOf(member) || namesake.agent === member.agent,
    );
    return namesakes.length > 0 && namesakes.every(({ publicKey }) => publicKey.x !== member.publicKey.x);
  };
  return [...one.filter((member) => hasOtherKey(member, other)), ...other.filter((member) => hasOtherKey(member, one))];
}

/** Says when a file's keys for these members were registered, so that a user can tell which is theirs. */
function keysText({ result }: Report, members: readonly Member[]): string {
  return members
    .filter((member) => result?.members.includes(member))
    .map((member) => `The server registered this key for ${nameText(member)} on ${timeText(member.issuedAt)}.`)
    .join(" ");
}

/** A server's operator can issue any name again, and then forge a whole conversation that is valid by itself. */
function twoKeys(members: readonly Member[], reports: readonly Report[]): Comparison {
  const names = [...new Set(members.map(nameText))].sort();
  const who = new Intl.ListFormat("en-GB").format(names);
  const cause = members.every(({ user }) => user !== undefined)
    ? "Each device signs with its own key, so this is normal for someone with two devices. But a forger with their login, or the server's operator, can add a device too."
    : "A name should have only one signing key, so one of the files may be forged.";
  return {
    kind: "two-keys",
    headline: `${who} ${names.length === 1 ? "has" : "have"} different keys in the two files`,
    summary: `${cause} Before you rely on either file, ask ${who} whether they took part in both. To see the verdict for each file, check it on its own.`,
    notes: reports.map((report, index) => `${noteOn(report, index)} ${keysText(report, members)}`),
    shared: 0,
    main: 0,
  };
}

/** Whether one of the files may be forged. Each of them can be green alone, so neither verdict may be shown. */
export const isDisputed = ({ kind }: Comparison): boolean => kind === "conflict" || kind === "two-keys";

export function compare(first: Report, second: Report): Comparison {
  const one = first.result;
  const other = second.result;
  if (!one?.verified) {
    const main = other?.verified ? 1 : 0;
    return unrelated("The files cannot be compared", `File 1 failed the check. ${first.headline}.`, main);
  }
  if (!other?.verified)
    return unrelated("The files cannot be compared", `File 2 failed the check. ${second.headline}.`);
  if (first.fingerprint !== second.fingerprint)
    return unrelated(
      "The files come from different servers",
      "The same name can belong to different people on different servers.",
    );
  const doubled = withOtherKeys(one.members, other.members);
  if (doubled.length > 0) return twoKeys(doubled, [first, second]);
  if (one.conversationId !== other.conversationId)
    return unrelated(
      "The files are from different conversations",
      "They have different members, so neither says anything about the other.",
    );
  if (!one.fromFirstPost || !other.fromFirstPost)
    return unrelated("The files cannot be compared", "An excerpt does not show where in the conversation it starts.");
  const length = Math.min(one.posts.length, other.posts.length);
  const fork = one.posts
    .slice(0, length)
    .findIndex((post, index) => post.recordHash !== other.posts[index]?.recordHash);
  if (fork >= 0) {
    const summary = `Both have valid signatures, but a conversation cannot have two versions. Either members signed both, or someone else used their keys. Unless the notes below show which file is false, do not rely on either from message ${fork + 1} onwards.`;
    return {
      kind: "conflict",
      headline: `The files contradict each other at message ${fork + 1}`,
      summary,
      notes: [first, second].map(noteOn),
      shared: fork,
      main: 0,
    };
  }
  const more = Math.abs(one.posts.length - other.posts.length);
  if (more === 0) {
    const summary =
      "They may differ in who confirmed where the conversation ends, and when. The report below covers file 1.";
    return {
      kind: "same",
      headline: `Both files have the same ${messagesText(length)}`,
      summary,
      notes: [noteOn(second, 1)],
      shared: length,
      main: 0,
    };
  }
  const main = one.posts.length > length ? 0 : 1;
  return {
    kind: "longer",
    headline: `File ${main + 1} is longer by ${messagesText(more)}`,
    summary: `It starts with the same ${messagesText(length)} as file ${2 - main}. The shorter file may be older, or may have been ended early. The report below covers file ${main + 1}.`,
    notes: [main === 0 ? noteOn(second, 1) : noteOn(first, 0)],
    shared: length,
    main,
  };
}
