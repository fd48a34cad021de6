/** Gives the package's other entry points what they need of an endpoint, without making it public. */
import type { EndpointClient } from "../tabs/endpoint_client.js";
import type { Connection } from "../transport/connection.js";

/** @internal */
export interface Internals {
  readonly client: EndpointClient;
  /** This tab's connection. Its calls have the credential and no proof, so they also work for a retired device. */
  readonly connection: Connection;
  readonly asksAboutNewDevices: boolean;
}

/** @internal */
export const internals = new WeakMap<object, Internals>();
