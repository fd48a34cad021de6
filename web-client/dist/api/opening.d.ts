import type { Host } from "../host/host.js";
import { type EndpointSettings } from "../owner/local_endpoint.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";
import { Connection } from "../transport/connection.js";
import type { OpenOptions } from "../types.js";
/** See `Endpoint.open`. `create` runs as soon as the store has an owner, so that the endpoint misses no event. */
export declare function openEndpoint<T extends object>(
  options: OpenOptions,
  create: (host: Host, settings: EndpointSettings, client: EndpointClient, connection: Connection) => T,
): Promise<T>;
/** Returns the connection of the `backend` option, or creates a new connection. */
export declare function connectionOf({
  url,
  backend,
  credential,
  credentials,
  headers,
  fetch,
}: OpenOptions): Connection;
