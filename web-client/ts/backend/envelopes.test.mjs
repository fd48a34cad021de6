// Tests the conversion between the API's envelopes and the generated messages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { chooseSeed, seededRandom } from "../../../tests/support/random.mjs";
import { ClientEnvelopeSchema, QueryService, ScalarType } from "./transport/protobuf.ts";
import { decode, encode, WireError } from "./transport/wire.ts";
import { encodeEnvelope, envelopeFromWire } from "./envelopes.ts";
import { QUERY } from "./rpcs.ts";

const read = (bytes) => envelopeFromWire(decode(ClientEnvelopeSchema, bytes));

/** Generates a random message for `schema`, with one case of each `oneof` and most other fields set. */
function arbitrary(schema, draw) {
  const valueOf = ({ message, scalar }) => {
    if (message !== undefined) return arbitrary(message, draw);
    if (scalar === ScalarType.BOOL) return true;
    if (scalar === ScalarType.STRING) return `é${draw(100)}`;
    return scalar === ScalarType.BYTES ? Uint8Array.of(draw(256)) : draw(6);
  };
  const fields = schema.members.map((member) => {
    if (member.kind === "oneof") {
      const field = member.fields[draw(member.fields.length)];
      return [member.localName, { case: field.localName, value: valueOf(field) }];
    }
    if (member.fieldKind === "list") return [member.localName, [valueOf(member), valueOf(member)]];
    return [member.localName, draw(4) === 0 ? undefined : valueOf(member)];
  });
  return Object.fromEntries(fields);
}

test("an envelope round-trips every protobuf field and does not alias the response buffer", () => {
  const draw = seededRandom(chooseSeed());
  for (let round = 0; round < 1_000; round += 1) {
    const bytes = encode(ClientEnvelopeSchema, arbitrary(ClientEnvelopeSchema, draw));
    const response = bytes.slice();
    const envelope = read(response);
    response.fill(0);
    assert.deepEqual(encodeEnvelope(envelope), bytes);
  }
});

test("a known enum value decodes to its name, and an unknown value to its number", () => {
  const welcome = (number) => Uint8Array.of(0x12, 4, 0x0a, 2, 0x20, number);
  assert.equal(read(welcome(2)).wrapperAlgorithm, "xwing-mlkem-768-draft-6");
  assert.equal(read(welcome(9)).wrapperAlgorithm, 9);
  assert.throws(() => encodeEnvelope({ kind: "welcome", wrapperAlgorithm: "rot-13" }), TypeError);
});

test("an unrecognised identity action decodes as `unknown` and cannot be re-encoded", () => {
  const update = read(Uint8Array.of(0x22, 6, 0x0a, 4, 0xfa, 0x01, 1, 0));
  assert.deepEqual(update.actions, [{ kind: "unknown" }]);
  assert.throws(() => encodeEnvelope(update), TypeError);
});

test("decoding a query response fails if a stored envelope has no metadata", () => {
  const page = (stored) => QUERY.decode(encode(QueryService.method.query.output, { envelopes: [stored] }));
  assert.equal(page({ meta: {} }).envelopes.length, 1);
  assert.throws(() => page({}), WireError);
});
