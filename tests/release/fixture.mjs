// Helpers shared by `make_fixture.mjs` and the tests that open its fixtures.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { connect } from "../support/clients.mjs";
import { root } from "../support/project.mjs";
import { encode } from "../support/wire.mjs";

/**
 * The folder with one `VERSION.tar.br` for each published release. `0.8.0-orders.tar.br` is a second recording of
 * 0.8.0, and the first to contain orders, a blocked contact and a transfer file.
 */
export const FIXTURES = path.join(root, "tests/fixtures/releases");

/** Extracts a `.tar.br` fixture into the working directory of a `UserMachine`. */
export function extract(fixture, user) {
  execFileSync("tar", ["-xf", "-"], { cwd: user.folder, input: brotliDecompressSync(fs.readFileSync(fixture)) });
}

export const NAMES = ["alice", "bob", "carol"];

/** The file in which the agent Dave was transferred out of his store, and its passphrase. */
export const TRANSFER = { file: "dave.transfer", passphrase: "five random words go here" };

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

/** Returns the addresses of the blocked agents. Pass it to `Member.run`. */
export const blocked = async (endpoint) =>
  (await endpoint.contacts()).filter(({ contactStatus }) => contactStatus === "blocked").map(({ agent }) => agent);

/** Returns the export of a conversation as text. Pass it to `Member.run`. */
export const exported = async (endpoint, address) => (await endpoint.export(address)).text();

/** Stores a draft as an app-defined value, which only the simulated next release migrates. Pass it to `Member.run`. */
export const writeDraft = ({ values }) => values.put("drafts/letter", "Dear Bob");

/** Returns the value that `writeDraft` stored. Pass it to `Member.run`. */
export const readDraft = ({ values }) => values.get("drafts/letter");
