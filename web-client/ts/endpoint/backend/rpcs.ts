/** There are no generated gRPC stubs. Instead, this lists the path and the message tables of each unary RPC, for `call` in `calls.ts`. */
import type { Rpc } from "./calls.js";
import * as tables from "./tables.js";

const rpc = (service: string, method: string, request: Rpc["request"], response: Rpc["response"]): Rpc => ({
  path: `/xmtp.backend.v1.${service}/${method}`,
  request,
  response,
});
export const GET_CONFIGURATION = rpc(
  "ConfigurationService",
  "GetConfiguration",
  tables.getConfigurationRequest,
  tables.getConfigurationResponse,
);
export const PUBLISH = rpc("PublishService", "Publish", tables.listRequest, tables.publishResponse);
export const QUERY = rpc("QueryService", "Query", tables.queryRequest, tables.queryResponse);
export const QUERY_NEWEST = rpc("QueryService", "QueryNewest", tables.queryNewestRequest, tables.queryNewestResponse);
export const GET_INBOX_IDS = rpc("IdentityService", "GetInboxIds", tables.listRequest, tables.getInboxIdsResponse);
export const VERIFY = rpc(
  "IdentityService",
  "VerifySmartContractWalletSignatures",
  tables.listRequest,
  tables.verifyResponse,
);
