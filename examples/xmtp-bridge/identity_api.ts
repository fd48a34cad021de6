// Translates the inbox calls. Their fields are defined in proto/identity.proto.
import { type Position, ResponseSize, topics } from "./backend.ts";
import { Code, Status } from "./grpc.ts";
import type { Message } from "./schema.ts";
import type { Service } from "./server.ts";

export const identityApi: Service = {
  PublishIdentityUpdate: ({ update }, backend) => backend.publish([{ identityUpdate: update }]),

  // This call has no paging, and a partial log could hide a revocation, so it either returns complete logs or fails.
  async GetIdentityUpdates({ queries }, backend) {
    const positions: Position[] = queries.map(({ inboxId, idCursor }: Message) => [inboxTopic(inboxId), idCursor]);
    const logs = Map.groupBy(await Array.fromAsync(backend.read(positions)), ({ topic }) => topic);
    const size = new ResponseSize();
    return {
      logs: positions.map(([topic, after], index) => ({
        inboxId: queries[index].inboxId,
        entries: (logs.get(topic) ?? [])
          .filter(({ id }) => id > after)
          .map((stored) => size.add(stored))
          .map(({ id, createdNs, envelope }) => ({ id, createdNs, update: envelope.identityUpdate })),
      })),
    };
  },

  GetInboxIds: async ({ entries }, backend) => ({ results: await backend.lookUpInboxes(entries) }),

  VerifySmartContractWalletSignatures: async ({ entries }, backend) => ({ results: await backend.verify(entries) }),
};

function inboxTopic(inboxId: string) {
  if (!/^[\da-f]{64}$/i.test(inboxId)) throw new Status(Code.invalidArgument, "an inbox id must be 64 hex digits");
  return topics.identityUpdates(Buffer.from(inboxId, "hex"));
}
