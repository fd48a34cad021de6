// Words what the recorder's notes add to a conversation's records, for support staff. Does no I/O.
import type { HistoryEntry } from "@conclave/client";
import { type Device, withDisplay } from "@conclave/client/app";
import type { AppStatement } from "@conclave/client/verify";
import type { Facts, Note } from "./types.ts";

/** A longer gap is flagged. It exceeds normal clock skew and the time that the witnesses take to certify a post. */
const GAP_MS_MAX = 300_000;
/** Waiting longer than this for an answer counts as a silence. */
const ANSWER_MS_MAX = 86_400_000;
const STEPS: Record<string, string> = { proposal: "finish a post", signatures: "sign a post", votes: "store a post" };

export const timeText = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "long" }).format;
export const warn = (text: string): AppStatement => ({ text, isWarning: true });
const userOf = ({ users, devices }: Facts, device: string) => users[devices.findIndex((one) => one === device)];
const hasSameId = (a: Note, b: HistoryEntry) => a.author === b.author && a.postId === b.postId;
const signersOf = (post: HistoryEntry) => [...post.actionSigners, ...post.durabilitySigners].map(({ agent }) => agent);

/** Describes the result of `deviceOf`. The Registry forgets an erased user's devices, and when they were retired. */
export function* describeDevice(user: string, device: Device | Error = new Error("it is no longer registered")) {
  if (device instanceof Error) yield warn(`The device of ${user} may have been retired: ${device.message}.`);
  else if (device.retiredAt) yield { text: `The device of ${user} was retired on ${timeText(device.retiredAt)}.` };
}

export function* describeConversation(facts: Facts): Generator<string> {
  const { begunBy, awaited, retiredAt } = facts;
  // Whoever starts a conversation can pick any of the other user's browsers, even one that is long gone.
  for (const user of facts.changed)
    yield user === begunBy ? `${user} switched to another browser.` : `${begunBy} wrote to another browser of ${user}.`;
  for (const { device, at, endedAt } of facts.stops) {
    const until = endedAt ? ` until ${timeText(endedAt)}` : "";
    yield `${userOf(facts, device)} used up a quota on ${timeText(at)}, which stopped this conversation${until}.`;
  }
  const since = awaited?.since ? ` since ${timeText(awaited.since)}` : "";
  const step = awaited && `to ${STEPS[awaited.for] ?? "respond"}${since}`;
  for (const member of awaited?.members ?? []) {
    if (retiredAt.get(member)) yield `The device of ${userOf(facts, member)} was retired, and has failed ${step}.`;
    else yield `The witness has been waiting for ${userOf(facts, member) ?? "the other witness"} ${step}.`;
  }
}

/** Describes when a post arrived and what was unusual about that, whether or not it is certified. */
function* describeArrival({ retiredAt, closedAt = Infinity }: Facts, note: Note, claimedAt = Infinity) {
  const { receivedAt = NaN, certifiedAt = NaN } = note;
  yield { text: receivedAt ? `Received ${timeText(receivedAt)}.` : `Received by ${timeText(note.seenAt)}.` };
  // The witness may learn of a retirement up to a minute late.
  const device = certifiedAt >= (retiredAt.get(note.author) ?? Infinity) ? "retired" : (note.device ?? "ok");
  if (device !== "ok") yield warn(`The device was already ${device}, so someone else may have written this.`);
  if (receivedAt - claimedAt > GAP_MS_MAX) yield warn("The author's date is false, or the author was offline.");
  if (certifiedAt - receivedAt > GAP_MS_MAX) yield warn(`Certified late, on ${timeText(certifiedAt)}.`);
  if (note.isReturn) yield warn("With this post, the author returned to this conversation from another one.");
  if ((certifiedAt || receivedAt) > closedAt) yield warn("This arrived or was certified after the deal was closed.");
}

/** Describes one of `facts.posts`: its arrival, and whether the other user answered and received it. */
export function* describePost(facts: Facts, hash: string): Generator<AppStatement> {
  const index = facts.posts.findIndex((one) => one.hash === hash);
  const [post, ...later] = facts.posts.slice(index);
  const noteOf = (one?: HistoryEntry) => one && facts.notes.get(one.hash);
  const note = noteOf(post);
  if (note?.certifiedAt === undefined) return;
  yield* describeArrival(facts, note, withDisplay([post], new Set())[0].at);
  if (facts.notes.values().some((one) => one !== note && hasSameId(one, post)))
    yield warn("The author first announced a different text in its place, which is listed below.");

  const [reader] = facts.devices.filter((device) => device !== post.author);
  const user = userOf(facts, reader);
  const answeredAt = noteOf(later.find(({ author }) => author === reader))?.certifiedAt;
  const endedAt = answeredAt ?? facts.now ?? noteOf(later.at(-1))?.certifiedAt ?? 0;
  if (facts.posts[index - 1]?.author !== post.author && endedAt - note.certifiedAt > ANSWER_MS_MAX)
    yield warn(answeredAt ? `${user} was silent until ${timeText(answeredAt)}.` : `${user} has been silent since.`);

  // A signature also covers all earlier posts. One made after the device was retired may be a thief's.
  const signed = [post, ...later].filter((one) => signersOf(one).includes(reader));
  const signedAt = signed.map(noteOf).find((one) => one?.firstSigners?.includes(reader))?.certifiedAt;
  if (signed.length === 0 || (signedAt ?? Infinity) > (facts.retiredAt.get(reader) ?? Infinity))
    yield { text: `The records do not show that ${user}'s browser received this.` };
  else
    yield { text: `A signature shows that ${user}'s browser had this${signedAt ? ` by ${timeText(signedAt)}` : ""}.` };
}

/** Prepares a post that is in no record for display, with its hidden characters made visible. */
export function describeUnrecorded(facts: Facts, note: Note) {
  const post = { ...note, content: JSON.parse(note.json ?? "[]") } as unknown as HistoryEntry;
  const [{ parts, marks, at }] = withDisplay([post], new Set());
  const statements = Array.from(describeArrival(facts, note, at), ({ text }) => text);
  const replacement = facts.posts.find((one) => hasSameId(note, one));
  if (replacement) statements.push(`The author replaced this with message ${replacement.position + 1}.`);
  if (marks.some(({ kind }) => kind === "spoofing")) statements.push("Contains characters that could be misleading.");
  if (note.certifiedAt !== undefined) statements.push("Certified, and waiting for the next record.");
  else if (note.json) statements.push("Not certified, so do not read it as an answer to anything above.");
  else statements.push("The witness did not keep this text, because its author had replaced too many.");
  return { parts, statements };
}
