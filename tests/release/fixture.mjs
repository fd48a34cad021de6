// Helpers shared by `make_fixture.mjs` and the upgrade test.

import path from "node:path";
import { connect } from "../support/clients.mjs";
import { root } from "../support/project.mjs";
import { encode } from "../support/wire.mjs";

/** The folder with one `VERSION.tar.br` for each published release. */
export const FIXTURES = path.join(root, "tests/fixtures/releases");

export const NAMES = ["alice", "bob", "carol"];

/**
 * Returns a JSON snapshot of the externally visible state that an upgrade must preserve. `topics` are in hexadecimal.
 */
export async function observe(url, topics) {
  const client = connect(url);
  const base64 = (message) => Buffer.from(encode(message.$typeName, message)).toString("base64");
  const stored = [];
  for (const topic of topics) {
    const { envelopes } = await client.query.query({ queries: [{ topic: { topic: Buffer.from(topic, "hex") } }] });
    stored.push(
      ...envelopes.map((envelope) => ({ id: String(envelope.meta.cursor.sequenceId), bytes: base64(envelope) })),
    );
  }
  const { identifier } = await client.configuration.getConfiguration({});
  return {
    identifier,
    stored,
    registryKey: base64(await client.registry.getSigner({})),
    cards: base64(await client.registry.list({})),
  };
}

/** Returns the record hashes of a conversation. Pass it to `Member.run`. */
export const hashes = (endpoint, address) => Array.fromAsync(endpoint.history(address), ({ recordHash }) => recordHash);

/** Returns the export of a conversation as text. Pass it to `Member.run`. */
export const exported = async (endpoint, address) => (await endpoint.export(address)).text();

/** Stores a draft as an app-defined value, which only the simulated next release migrates. Pass it to `Member.run`. */
export const writeDraft = ({ values }) => values.put("drafts/letter", "Dear Bob");

/** Returns the value that `writeDraft` stored. Pass it to `Member.run`. */
export const readDraft = ({ values }) => values.get("drafts/letter");
