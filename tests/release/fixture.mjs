// What `make_fixture.mjs` and the upgrade test share.

import path from "node:path";
import { connect } from "../support/clients.mjs";
import { root } from "../support/project.mjs";
import { encode } from "../support/wire.mjs";

/** The folder with one `VERSION.tar.br` for each published release. */
export const FIXTURES = path.join(root, "tests/fixtures/releases");

export const NAMES = ["alice", "bob", "carol"];

/** Everything that a caller can see of a deployment and an upgrade must keep, as JSON. `topics` are hexadecimal. */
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

/** For `Member.run`: the record hashes of a conversation. */
export const hashes = (endpoint, address) => Array.fromAsync(endpoint.history(address), ({ recordHash }) => recordHash);

/** For `Member.run`: the export of a conversation, as text. */
export const exported = async (endpoint, address) => (await endpoint.export(address)).text();

/** For `Member.run`: stores a value of the app's own. Only the invented next release migrates it. */
export const writeDraft = ({ values }) => values.put("drafts/letter", "Dear Bob");

/** For `Member.run`. */
export const readDraft = ({ values }) => values.get("drafts/letter");
