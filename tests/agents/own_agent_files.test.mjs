// Tests who counts as the Worker's own agent when it uploads a file.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";

/** Whether each stored file stays for ever, shortest file first. */
function permanence(stateFolder) {
  return fs.globSync("**/*.sqlite", { cwd: stateFolder }).flatMap((name) => {
    using database = new DatabaseSync(path.join(stateFolder, name));
    if (!database.prepare("SELECT 1 FROM sqlite_master WHERE name = 'file_by_expiry'").get()) return [];
    const rows = database.prepare("SELECT expires_ms FROM file ORDER BY length").all();
    return rows.map((row) => row.expires_ms === null);
  });
}

test("an agent in the backend's Worker keeps its file for ever, and an outsider with its header does not", async (t) => {
  const objects = await new AgentObjects().listen();
  t.after(() => objects.stop());
  const variables = {
    CONCLAVE_IDENTIFIER: "files",
    CONCLAVE_OPEN: "true",
    CONCLAVE_FILES_ENABLED: "true",
    CONCLAVE_FILES_AGENT_RETENTION_SECONDS: "0",
  };
  await objects.start(variables, "tests/support/agent_objects/with_backend.js");
  await objects.call("shop", "transfer", [1]);
  const headers = { "conclave-own-agent": "shop" };
  const outsider = await Endpoint.open({ url: `${objects.url}/conclave`, name: "mallory", store: ":memory:", headers });
  await outsider.attach(new Blob(["longer"])).finally(outsider.close);
  await objects.restart((stateFolder) => assert.deepEqual(permanence(stateFolder), [true, false]));
});
