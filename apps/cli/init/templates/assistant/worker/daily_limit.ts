// Limits how many of a user's messages the model answers, so that one user cannot spend the whole budget.

/** The limit for each user, across all of their devices. A day starts at midnight UTC. */
const MESSAGES_PER_DAY = 100;

const keyOf = (user: string) => `daily-limit:${user}`;

/**
 * Counts the post with the hash `post` towards its author's limit, and returns whether the model may answer it. A post
 * that is retried counts only once.
 */
export function admitPost(kv: SyncKvStorage, user: string, post: string, now = new Date()): boolean {
  const day = now.toISOString().slice(0, 10);
  const usage = kv.get<{ day: string; posts: string[] }>(keyOf(user));
  const posts = usage?.day === day ? usage.posts : [];
  if (posts.includes(post)) return true;
  if (posts.length >= MESSAGES_PER_DAY) return false;
  kv.put(keyOf(user), { day, posts: [...posts, post] });
  return true;
}

export const deleteUsage = (kv: SyncKvStorage, user: string) => kv.delete(keyOf(user));
