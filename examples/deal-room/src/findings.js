// Combines the witness's notes with the report on a conversation's export.

/**
 * A gap longer than this is flagged. It exceeds normal clock skew and the time the witnesses take to certify a post.
 */
export const GAP_MS_MAX = 300_000;

/** Waiting longer than this for an answer counts as a silence. */
const ANSWER_MS_MAX = 86_400_000;

/**
 * Returns what the recorded times reveal about each post in a report's `result`. An unanswered post's silence is
 * measured up to `now`, or up to the last post if `now` is not given.
 */
export function analyzePostTimes({ posts: history, states = [] }, notes, devices, now) {
  const byHash = new Map(notes.map((note) => [note.hash, note]));
  const retiredAt = (device) =>
    Date.parse(states.find(({ agent, state }) => agent === device && state === "retired")?.since);
  // A post has no note if it was certified after the notes were read.
  const posts = history.map((post) => ({ firstSigners: [], ...byHash.get(post.hash), ...post }));
  return posts.map((post, position) => {
    const reader = devices.find((device) => device !== post.author);
    const rest = posts.slice(position);
    // A signature also covers all earlier posts. One made after the device was retired may be a thief's.
    const signedAt = rest.find(({ firstSigners }) => firstSigners.includes(reader))?.certifiedAt;
    const isOwnersSignature = Number.isNaN(retiredAt(reader)) || signedAt < retiredAt(reader);
    const hasSigned = (one) => [...one.actionSigners, ...one.durabilitySigners].some(({ agent }) => agent === reader);
    return {
      ...post,
      // The witness may learn of a retirement up to a minute late.
      device: post.certifiedAt >= retiredAt(post.author) ? "retired" : post.device,
      reader,
      readerHasIt: isOwnersSignature && rest.some(hasSigned),
      readerHadItAt: isOwnersSignature ? signedAt : undefined,
      // An author can announce a post and only propose it days later.
      isCertifiedLate: post.certifiedAt - post.receivedAt > GAP_MS_MAX,
      silence: posts[position - 1]?.author === post.author ? undefined : findUnansweredPeriod(reader, rest, now),
    };
  });
}

/**
 * Returns the notes for posts that are not in the history. `replacedBy` is the number of the message that was certified
 * with the same post id, if any.
 */
export function uncertifiedNotes(history, notes) {
  const hashes = new Set(history.map(({ hash }) => hash));
  const numbers = new Map(history.map(({ author, postId, position }) => [`${author} ${postId}`, position + 1]));
  return notes
    .filter(({ hash }) => !hashes.has(hash))
    .map((note) => ({ ...note, replacedBy: numbers.get(`${note.author} ${note.postId}`) }));
}

/** Returns the reader's silence after the first of `posts`, if that post went unanswered for more than a day. */
function findUnansweredPeriod(reader, posts, now) {
  const answer = posts.find(({ author }) => author === reader);
  const endedAt = answer ? answer.certifiedAt : (now ?? posts.at(-1).certifiedAt);
  return endedAt - posts[0].certifiedAt > ANSWER_MS_MAX ? { until: answer?.certifiedAt } : undefined;
}
