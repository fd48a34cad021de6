/**
 * The Backend API's unary RPCs, each paired with the conversion of its response. They are defined here because several
 * parts of the client call them.
 */
import { ConfigurationService, IdentityService, PublishService, QueryService } from "./transport/protobuf.js";
import { definedFields } from "./transport/wire.js";
import { defineRpc } from "./calls.js";
import { toPublishedConfiguration } from "./configuration.js";
import { metaFromWire, storedEnvelopeFromWire, topicFromWire } from "./envelopes.js";

export const GET_CONFIGURATION = defineRpc(ConfigurationService.method.getConfiguration, toPublishedConfiguration);

export const PUBLISH = defineRpc(PublishService.method.publish, ({ envelopeMetas }) => envelopeMetas.map(metaFromWire));

export const QUERY = defineRpc(QueryService.method.query, ({ envelopes, continuation }) => ({
  envelopes: envelopes.map(storedEnvelopeFromWire),
  hasMore: continuation?.hasMore ?? false,
}));

export const QUERY_NEWEST = defineRpc(QueryService.method.queryNewest, ({ results }) =>
  results.map((result) => ({ topic: topicFromWire(result.topic), ...storedEnvelopeFromWire(result) })),
);

export const GET_INBOX_IDS = defineRpc(IdentityService.method.getInboxIds, ({ responses }) =>
  responses.map(({ inboxId }) => inboxId),
);

export const VERIFY = defineRpc(IdentityService.method.verifySmartContractWalletSignatures, ({ responses }) =>
  responses.map(definedFields),
);
