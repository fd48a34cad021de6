// A smoke test that uses each part of the package once. Tests run it in unusual environments, such as a service worker.

/** @import * as backend from "/client/backend.js" */
/** @import * as client from "/client/index.js" */
/** @import * as verifier from "/client/verify.js" */
import fs from "node:fs";
import { groupId, privateMessage } from "./envelopes.mjs";

/**
 * Exercises each part of the package, and returns "works" or a description of the failure for each. This function is
 * evaluated from its source text, so it cannot refer to anything else in this module.
 * @param {typeof backend & typeof client & typeof verifier} entries
 * @param {{ url: string, name: string, bytes: number[], file: string, key: client.Ed25519Jwk }} input
 */
async function tour({ Backend, Endpoint, topics, verify }, { url, name, bytes, file, key }) {
  const parts = {
    async backend() {
      const backend = await Backend.connect({ url });
      /** @type {backend.Envelope} */
      const envelope = { kind: "group-message", data: new Uint8Array(bytes) };
      await backend.publish([envelope]);
      const { value } = await backend.subscribe(topics.of(envelope)).next();
      backend.close();
      if (!value?.envelope) return false;
      const [{ outcome }] = await backend.settle([value.envelope]);
      return outcome === "stored";
    },
    verify: async () => (await verify(new Blob([file]), key)).signaturesValid,
    async endpoint() {
      const [alice, bob] = await Promise.all(
        ["alice", "bob"].map((role) => Endpoint.open({ url, name: `${name}-${role}` })),
      );
      const { postId } = await alice.send(bob.address, "hello");
      await (await bob.messages().next()).value?.acknowledge();
      const { entries } = await bob.history(alice.address);
      const { recordHash } = await bob.proof(alice.address, postId);
      const { head } = await verify(await bob.export(alice.address), await bob.registryKey());
      await Promise.all([alice.close(), bob.close()]);
      return head === recordHash && entries[0].postId === postId;
    },
    inspect: async () => (await Endpoint.inspect({ storageName: "unused" })) === "create",
    deleteStore: () => Endpoint.deleteStore({ storageName: "unused" }).then(() => true),
  };
  /** @type {Record<string, string>} */
  const results = {};
  for (const [part, run] of Object.entries(parts)) {
    results[part] = await run().then(
      (isRight) => (isRight ? "works" : "wrong result"),
      (error) => `${error.name} ${error.code} ${error.retryable ? "retryable" : "final"}: ${error.message}`,
    );
  }
  return results;
}

/**
 * Returns a JavaScript expression that runs `tour`. It expects the package's entry points in the variables `backend`,
 * `client` and `verifier`. `name` is the prefix for the names of the agents that it opens.
 * @param {string} url @param {string} name
 */
export function tourSource(url, name) {
  /** @param {string} file */
  const read = (file) =>
    fs.readFileSync(new URL(`../../crates/conversation/tests/export/${file}`, import.meta.url), "utf8");
  const bytes = [...privateMessage(groupId(), new Uint8Array(8))];
  const input = { url, name, bytes, file: read("history.jsonl"), key: JSON.parse(read("registry.json")) };
  return `(${tour})({ ...backend, ...client, ...verifier }, ${JSON.stringify(input)})`;
}
