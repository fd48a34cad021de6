/**
 * In a dispute each side brings its own export, and one may have ended the file early. This file compares two checked exports. Start at
 * `compare`.
 *
 * A record's hash covers all earlier records. So two files agree up to the last hash that they share.
 */
import type { Finding, Report } from "@conclave/client/verify";

/** How two files relate. The words call them "file 1" and "file 2", because strangers chose their names. */
export interface Comparison {
  /**
   * - `same`: both have the same messages.
   * - `longer`: one has all messages of the other, and more.
   * - `conflict`: they have different messages at one position of the same conversation.
   * - `unrelated`: they are of different conversations, or one of them cannot be compared.
   */
  readonly kind: "same" | "longer" | "conflict" | "unrelated";
  readonly headline: string;
  readonly summary: string;
  /** For each file whose own report is not shown, its doubts, and the findings that can tell a thief's file from an honest one. */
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
    summary: `${summary} The report below is only about file ${main + 1}.`,
    notes: [],
    shared: 0,
    main,
  };
}

/** Of the good answers, only these can tell two files apart. Each of two conflicting files can have one about its content. */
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

export function compare(first: Report, second: Report): Comparison {
  const one = first.result;
  const other = second.result;
  if (!one?.verified) {
    const main = other?.verified ? 1 : 0;
    return unrelated("The files cannot be compared", `The check of file 1 has failed. ${first.headline}.`, main);
  }
  if (!other?.verified)
    return unrelated("The files cannot be compared", `The check of file 2 has failed. ${second.headline}.`);
  if (first.fingerprint !== second.fingerprint)
    return unrelated("The files come from different servers", "The same names can stand for other people there.");
  if (one.conversationId !== other.conversationId)
    return unrelated(
      "The files are of different conversations",
      "Neither says anything about the other. The same people have another conversation on each of their devices.",
    );
  if (!one.fromFirstPost || !other.fromFirstPost)
    return unrelated("The files cannot be compared", "An excerpt does not say where in the conversation it begins.");
  const length = Math.min(one.posts.length, other.posts.length);
  const fork = one.posts
    .slice(0, length)
    .findIndex((post, index) => post.recordHash !== other.posts[index]?.recordHash);
  if (fork >= 0) {
    const summary = `Both have valid signatures, but one conversation cannot have both versions. Members have signed twice, or their keys were used by somebody else. Unless the notes below show which file is false, rely on neither from message ${fork + 1} on.`;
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
    const summary = "They can differ in who has confirmed the end, and when. The report below is about file 1.";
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
    summary: `It begins with the ${messagesText(length)} of file ${2 - main}, unchanged. The shorter file may be older, or was ended early. The report below is about file ${main + 1}.`,
    notes: [main === 0 ? noteOn(second, 1) : noteOn(first, 0)],
    shared: length,
    main,
  };
}
