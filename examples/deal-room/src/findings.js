// What the record of one conversation shows about each post. `posts` are the witness's, and `now` is 0 if the conversation has ended.

/** Honest clocks differ by less, and the witnesses need less to certify a post. */
export const GAP_MS_MAX = 300_000;

/** A longer wait for an answer is a silence. */
const ANSWER_MS_MAX = 86_400_000;

export function withFindings(posts, devices, now) {
  const certified = posts.filter(({ signers }) => signers);
  return posts.map((post, position) => {
    const reader = devices.find((device) => device !== post.author);
    if (!post.signers) return { ...post, reader };
    const rest = certified.slice(position);
    const isFirstOfTurn = certified[position - 1]?.author !== post.author;
    return {
      ...post,
      reader,
      // A signature covers all earlier posts too.
      readerHasIt: rest.some(({ signers }) => signers.includes(reader)),
      readerHadItAt: rest.find(({ firstSigners }) => firstSigners.includes(reader))?.certifiedAt,
      // An author can announce a post, and propose it days later.
      isCertifiedLate: post.certifiedAt - post.receivedAt > GAP_MS_MAX,
      silence: isFirstOfTurn ? silenceOf(reader, rest, now) : undefined,
    };
  });
}

/** The reader was silent after the first of `posts` if no answer came for a day, or if two posts came without that browser's signature. */
function silenceOf(reader, posts, now) {
  const answer = posts.find(({ author }) => author === reader);
  const unanswered = answer ? posts.slice(0, posts.indexOf(answer)) : posts;
  const wasAway = unanswered.filter(({ firstSigners }) => !firstSigners.includes(reader)).length >= 2;
  const waitedMs = (answer?.certifiedAt ?? now) - posts[0].certifiedAt;
  return wasAway || waitedMs > ANSWER_MS_MAX ? { until: answer?.certifiedAt } : undefined;
}
