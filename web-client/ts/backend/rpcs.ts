/**
 * The Backend API's unary RPCs, each paired with the conversion of its response. They are defined here because several
 * parts of the client call them.
 */
import { ConfigurationService, IdentityService, PublishService, QueryService } from "./transport/protobuf.js";
import { fieldsOf } from "./transport/wire.js";
import { rpcOf } from "./calls.js";
import { publishedOf } from "./configuration.js";
import { metaOf, storedOf, topicOf } from "./envelopes.js";

export const GET_CONFIGURATION = rpcOf(ConfigurationService.method.getConfiguration, publishedOf);

export const PUBLISH = rpcOf(PublishService.method.publish, ({ envelopeMetas }) => envelopeMetas.map(metaOf));

export const QUERY = rpcOf(QueryService.method.query, ({ envelopes, continuation }) => ({
  envelopes: envelopes.map(storedOf),
  hasMore: continuation?.hasMore ?? false,
}));

export const QUERY_NEWEST = rpcOf(QueryService.method.queryNewest, ({ results }) =>
  results.map((result) => ({ topic: topicOf(result.topic), ...storedOf(result) })),
);

export const GET_INBOX_IDS = rpcOf(IdentityService.method.getInboxIds, ({ responses }) =>
  responses.map(({ inboxId }) => inboxId),
);

export const VERIFY = rpcOf(IdentityService.method.verifySmartContractWalletSignatures, ({ responses }) =>
  responses.map(fieldsOf),
);
