// A stranger who has every card looks for conversations and invitations.

import { invitationTopic } from "../agents.mjs";
import { Code, connect } from "../clients.mjs";
import { groupTopic, welcomeTopic } from "../envelopes.mjs";
import { conversationId, secretOf, seedOf, sha256, topicKeys } from "../private_topics.mjs";

export const label = "find the conversations of a deployment";

/** The group ids that follow from public data and the stranger's own key, for every set of two or more of `members`. */
export function guessGroups(stranger, members) {
  const sets = members.reduce((all, member) => all.flatMap((set) => [set, [...set, member]]), [[]]);
  return sets
    .filter((set) => set.length >= 2)
    .flatMap((set) => {
      const id = conversationId(set);
      const secrets = [id, Buffer.alloc(32), ...set.map(({ key }) => secretOf(seedOf(stranger), key, id))];
      const formerGroup = sha256("org.social-harness/edge/v1/conversation-topic\0", id).subarray(0, 16);
      return [formerGroup, id.subarray(0, 16), ...secrets.map((secret) => topicKeys(secret, id).group)];
    });
}

/** Returns the number of topics that showed an envelope, and the number of reads that were denied. */
export async function attack({ url, stranger, members }) {
  const { query } = connect(url);
  const found = new Set();
  let refused = 0;
  const read = async (topics, headers) => {
    const calls = [
      query.query({ queries: topics.map((topic) => ({ topic })) }, { headers }),
      query.queryNewest({ topics }, { headers }),
    ];
    for (const { value, reason } of await Promise.allSettled(calls)) {
      if (reason?.code === Code.PermissionDenied) refused += 1;
      else if (reason !== undefined) throw reason;
      else for (const { meta } of value.envelopes ?? value.results) found.add(String(meta.topic.topic));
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
