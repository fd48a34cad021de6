// Writes sample-receipt.json again, with a new local deployment. Run `cargo xtask build` first.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { makeReceipt, signStatement } from "../../target/approvals-package/dist/statements/statements.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Deployment } from "../../tests/support/deployment.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../../tests/support/users.mjs";

const deployment = await Deployment.start({ shards: 1, variables: WITH_USERS });
const open = (options) => Endpoint.open({ url: deployment.url, store: ":memory:", ...options });
try {
  await using shop = await open({ name: "shop", credential: PROGRAM_KEY });
  await using dana = await open({ credential: await loginOf("dana@example.org") });
  const sign = (signer, fields) => signStatement(signer, { at: new Date().toISOString(), ...fields });
  const request = await sign(shop, {
    kind: "request",
    key: "order-7",
    to: [dana.user],
    need: 1,
    text: "Buy 3 oak chairs for 360 EUR?",
    input: { euros: 360 },
    editable: null,
    files: [],
    expiresAt: new Date(Date.now() + 86_400_000).toISOString(),
    salt: randomBytes(16).toString("base64url"),
  });
  const answer = { request: request.hash, note: null };
  const decision = await sign(dana, { kind: "decision", ...answer, verdict: "approve", edit: null });
  const outcome = await sign(shop, { kind: "outcome", ...answer, outcome: "approved", decisions: [decision.hash] });
  const statements = { request: request.statement, decisions: [decision.statement], outcome: outcome.statement };
  const receipt = await makeReceipt(shop, statements);
  fs.writeFileSync(new URL("sample-receipt.json", import.meta.url), await receipt.text());
} finally {
  await deployment.stop();
}
