// What the witness's notes add to the report on one conversation's export.

/** Honest clocks differ by less, and the witnesses need less to certify a post. */
export const GAP_MS_MAX = 300_000;

/** A longer wait for an answer is a silence. */
const ANSWER_MS_MAX = 86_400_000;

/** Returns what the times show about each post of a report's `result`. A silence counts until `now`, or else until the last post. */
export function findingsOf({ posts: history, states = [] }, notes, devices, now) {
  const byHash = new Map(notes.map((note) => [note.hash, note]));
  const retiredAt = (device) =>
    Date.parse(states.find(({ agent, state }) => agent === device && state === "retired")?.since);
  // A post that was certified after the notes were read has none.
  const posts = history.map((post) => ({ firstSigners: [], ...byHash.get(post.hash), ...post }));
  return posts.map((post, position) => {
    const reader = devices.find((device) => device !== post.author);
    const rest = posts.slice(position);
    // A signature covers all earlier posts too. After a retirement, it may be a thief's.
    const signedAt = rest.find(({ firstSigners }) => firstSigners.includes(reader))?.certifiedAt;
    const isOwnersSignature = Number.isNaN(retiredAt(reader)) || signedAt < retiredAt(reader);
    const hasSigned = (one) => [...one.actionSigners, ...one.durabilitySigners].some(({ agent }) => agent === reader);
    return {
      ...post,
      // The witness can learn of a retirement a minute late.
      device: post.certifiedAt >= retiredAt(post.author) ? "retired" : post.device,
      reader,
      readerHasIt: isOwnersSignature && rest.some(hasSigned),
      readerHadItAt: isOwnersSignature ? signedAt : undefined,
      // An author can announce a post, and propose it days later.
      isCertifiedLate: post.certifiedAt - post.receivedAt > GAP_MS_MAX,
      silence: posts[position - 1]?.author === post.author ? undefined : silenceOf(reader, rest, now),
    };
  });
}

/** Returns the notes of the posts that the history lacks. `replacedBy` is the number of the message that has taken a post's id. */
export function uncertifiedOf(history, notes) {
  const hashes = new Set(history.map(({ hash }) => hash));
  const numbers = new Map(history.map(({ author, postId, position }) => [`${author} ${postId}`, position + 1]));
  return notes
    .filter(({ hash }) => !hashes.has(hash))
    .map((note) => ({ ...note, replacedBy: numbers.get(`${note.author} ${note.postId}`) }));
}

/** The reader was silent after the first of `posts` if no answer came for a day. */
function silenceOf(reader, posts, now) {
  const answer = posts.find(({ author }) => author === reader);
  const endedAt = answer ? answer.certifiedAt : (now ?? posts.at(-1).certifiedAt);
  return endedAt - posts[0].certifiedAt > ANSWER_MS_MAX ? { until: answer?.certifiedAt } : undefined;
}
