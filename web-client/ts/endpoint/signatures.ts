/**
 * `@conclave/approvals` signs and checks statements of its own, such as a request or a decision, but only the engine has the agent's key.
 * This gives it three calls: the agent's signature, the Registry's timestamp, and the check of a signature.
 */
import { timestampOf } from "./history/ending.js";
import type { EndpointClient } from "./tabs/endpoint_client.js";

/** Signs and dates statements, and checks signatures. */
export class Signatures {
  readonly #client: EndpointClient;

  /** @internal */
  constructor(client: EndpointClient) {
    this.#client = client;
  }

  /** Signs the canonical JSON of a statement's payload. Returns this agent's card as JSON, and the JWS. It needs no network. */
  signStatement(payloadJson: string): Promise<[card: string, jws: string]> {
    return this.#client.call("signStatement", [payloadJson]);
  }

  /** Returns the line in which the Registry dates a file, and gives the states of its signers: at most 32. */
  timestamp(file: Blob, agentIds: string[]): Promise<string> {
    return timestampOf(this.#client, file, agentIds);
  }

  /** Verifies a signature in the module that runs the endpoint, because this thread may have none. All three are base64url. */
  isSigned(key: string, message: string, signature: string): Promise<boolean> {
    return this.#client.call("isSigned", [key, message, signature]);
  }
}
