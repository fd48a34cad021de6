// Translates the calls for messages, Welcomes, key packages and commit logs. Their fields are defined in
// proto/mls.proto.
import { type Backend, type StoredEnvelope, type Topic, topics } from "./backend.ts";
import { Code, MESSAGE_BYTES_MAX, Status } from "./grpc.ts";
import type { Message } from "./schema.ts";
import type { Service } from "./server.ts";

const ASCENDING = 1;
const PAGE_MAX = 100;
const LOGS_MAX = 20;

export const mlsApi: Service = {
  async SendGroupMessages({ messages }, backend) {
    // Publish one at a time, because envelopes published together share a timestamp and the SDK sorts by time alone.
    for (const { v1 } of messages) await backend.publish([{ groupMessage: v1 }]);
  },

  SendWelcomeMessages: ({ messages }, backend) => backend.publish(messages.map((welcome: Message) => ({ welcome }))),

  UploadKeyPackage: ({ keyPackage }, backend) => backend.publish([{ keyPackage }]),

  BatchPublishCommitLog: ({ entries }, backend) => backend.publish(entries.map((logEntry: Message) => ({ logEntry }))),

  async QueryGroupMessages({ identifier, paging }, backend) {
    const page = await readPage(backend, topics.groupMessages(identifier), paging);
    return { messages: page.envelopes.map(toGroupMessage), paging: page.paging };
  },

  async QueryWelcomeMessages({ identifier, paging }, backend) {
    const page = await readPage(backend, topics.welcomes(identifier), paging);
    return { messages: page.envelopes.map(toWelcome), paging: page.paging };
  },

  async BatchQueryCommitLog({ queries }, backend) {
    if (queries.length > LOGS_MAX)
      throw new Status(Code.invalidArgument, `the request exceeds ${LOGS_MAX} commit logs`);
    const pages = [];
    for (const { identifier, paging } of queries) {
      const ascending = { ...paging, direction: ASCENDING };
      const page = await readPage(backend, topics.commitLog(identifier), ascending, MESSAGE_BYTES_MAX / queries.length);
      const entries = page.envelopes.map(({ id, envelope }) => ({ id, ...envelope.logEntry }));
      pages.push({ groupId: identifier, entries, paging: page.paging });
    }
    return { pages };
  },

  async FetchKeyPackages({ identifiers }, backend) {
    const newest = await backend.newest(identifiers.map(topics.keyPackages), true);
    return { keyPackages: newest.map((stored) => stored?.envelope.keyPackage ?? new Uint8Array()) };
  },

  async GetNewestGroupMessage({ identifiers, includeContent }, backend) {
    const newest = await backend.newest(identifiers.map(topics.groupMessages), includeContent);
    return { results: newest.map((stored) => ({ message: stored && toGroupMessage(stored) })) };
  },

  // The deployment's keepalives are dropped, because an empty frame would reach the app as an error.
  SubscribeGroupMessages: ({ filters }, backend, send) =>
    backend.follow(toPositions(filters, topics.groupMessages), (stored) => send(toGroupMessage(stored))),

  SubscribeWelcomeMessages: ({ filters }, backend, send) =>
    backend.follow(toPositions(filters, topics.welcomes), (stored) => send(toWelcome(stored))),
};

/**
 * Reads one page. The SDK treats a short page as the last, so this combines as many of the deployment's pages as
 * necessary. Only `bytesMax` cuts a page short, in which case the SDK's next sync continues from there.
 */
async function readPage(backend: Backend, topic: Topic, asked: Message, bytesMax = MESSAGE_BYTES_MAX) {
  const { direction = 0, idCursor = 0n } = asked ?? {};
  const limit = Math.min(asked?.limit || PAGE_MAX, PAGE_MAX);
  const envelopes: StoredEnvelope[] = [];
  if (direction === ASCENDING) {
    for await (const stored of backend.read([[topic, idCursor]], limit)) {
      bytesMax -= stored.bytes;
      if (bytesMax < 0 && envelopes.length > 0) break;
      envelopes.push(stored);
    }
  } else if (limit === 1 && idCursor === 0n) {
    const [newest] = await backend.newest([topic], true);
    if (newest) envelopes.push(newest);
  } else throw new Status(Code.unimplemented, "a descending query can only ask for the newest message");
  return { envelopes, paging: { direction, limit, idCursor: envelopes[limit - 1]?.id ?? 0n } };
}

const toPositions = (filters: Message[], topicOf: (identifier: Uint8Array) => Topic) =>
  filters.map(({ identifier, idCursor }) => [topicOf(identifier), idCursor] as const);

const toGroupMessage = ({ topic, id, createdNs, isCommit, envelope }: StoredEnvelope) => ({
  v1: { id, createdNs, groupId: Buffer.from(topic, "hex").subarray(1), isCommit, ...envelope.groupMessage },
});

function toWelcome({ id, createdNs, envelope: { welcome } }: StoredEnvelope) {
  const version = welcome.v1 ? "v1" : "pointer";
  return { [version]: { id, createdNs, ...welcome[version] } };
}
