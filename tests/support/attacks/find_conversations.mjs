// A stranger who has every agent card tries to discover other agents' conversations and invitations.

/** @import { Agent } from "../agents.mjs" */
/** @import { Topic } from "../messages.js" */
/** @import { Member } from "../private_topics.mjs" */
import { invitationTopic } from "../agents.mjs";
import { Code, connect } from "../clients.mjs";
import { groupTopic, welcomeTopic } from "../envelopes.mjs";
import { conversationId, deriveSecret, agentSeed, topicKeys } from "../private_topics.mjs";

/**
 * Returns the group ids that can be derived from public data and the stranger's own key, for every set of two or more
 * `members`.
 * @param {Agent} stranger @param {Member[]} members
 */
export function guessGroups(stranger, members) {
  const sets = members.reduce(
    (all, member) => all.flatMap((set) => [set, [...set, member]]),
    /** @type {Member[][]} */ ([[]]),
  );
  return sets
    .filter((set) => set.length >= 2)
    .flatMap((set) => {
      const id = conversationId(set);
      const secrets = [id, Buffer.alloc(32), ...set.map(({ key }) => deriveSecret(agentSeed(stranger), key, id))];
      return [id.subarray(0, 16), ...secrets.map((secret) => topicKeys(secret, id).group)];
    });
}

/**
 * Queries every topic that the stranger can guess. Returns the number of topics that returned an envelope, and the
 * number of reads that were denied.
 * @param {{ url: string, stranger: Agent, members: Member[] }} options
 */
export async function attack({ url, stranger, members }) {
  const { query } = connect(url);
  const found = new Set();
  let refused = 0;
  /** @param {Topic[]} topics @param {HeadersInit} headers */
  const read = async (topics, headers) => {
    const calls = [
      query.query({ queries: topics.map((topic) => ({ topic })) }, { headers }).then(({ envelopes }) => envelopes),
      query.queryNewest({ topics }, { headers }).then(({ results }) => results),
    ];
    for (const call of await Promise.allSettled(calls)) {
      if (call.status === "fulfilled") for (const { meta } of call.value) found.add(String(meta.topic.topic));
      else if (call.reason.code === Code.PermissionDenied) refused += 1;
      else throw call.reason;
    }
  };
  await read(
    [...guessGroups(stranger, members).map(groupTopic), ...members.map(({ key }) => welcomeTopic(key))],
    stranger.headers,
  );
  for (const { idBytes } of members) {
    for (const headers of [{}, stranger.headers]) await read([{ topic: invitationTopic(idBytes) }], headers);
  }
  return { found: found.size, refused };
}
