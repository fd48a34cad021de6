// Re-exports the built `Backend` client, and converts between its envelope type and the one that tests use.

/** @import { Envelope } from "./messages.js" */
import { envelopeFromWire } from "../../target/client-package/dist/backend/envelopes.js";
import { ClientEnvelopeSchema } from "../../target/client-package/dist/backend/transport/protobuf.js";
import { decode } from "../../target/client-package/dist/backend/transport/wire.js";
import * as envelopes from "./envelopes.mjs";
import { encode } from "./wire.mjs";

export { Backend, ConclaveError, PublishError, topics } from "../../target/client-package/dist/backend.js";

/**
 * Converts a test envelope to the package's type.
 * @param {Envelope} envelope
 */
export const toClientEnvelope = (envelope) =>
  envelopeFromWire(decode(ClientEnvelopeSchema, encode("xmtp.backend.v1.ClientEnvelope", envelope)));

/** @param {Uint8Array} group @param {string} text */
export const post = (group, text) => toClientEnvelope(envelopes.groupMessage(group, text));

/** @param {{ envelope: { data: Uint8Array } }} stored */
export const textOf = ({ envelope }) => envelopes.textOf({ envelope: { payload: { value: envelope } } });

/**
 * Runs `call` and returns the error that it throws. Fails if the call succeeds.
 * @param {() => unknown} call
 */
export async function expectFailure(call) {
  try {
    await call();
  } catch (error) {
    return error;
  }
  throw new Error("the call succeeded");
}
