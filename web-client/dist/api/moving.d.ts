import type { Host } from "../host/host.js";
import type { EndpointSettings } from "../owner/local_endpoint.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";
import type { ArriveOptions, OpenOptions } from "../types.js";
/** Ends the agent in its store, and returns its file. */
export declare function moveAgent(
  host: Host,
  { url, store, user }: EndpointSettings,
  client: EndpointClient,
  passphrase: string,
): Promise<Blob>;
/** Creates the store of a moved agent, and returns the options that open it. */
export declare function unpackAgent(
  file: Blob | BufferSource,
  passphrase: string,
  options: ArriveOptions,
): Promise<OpenOptions>;
