// The baseline for `conclave operate backup`: copies the pages of the deployment at URL into FOLDER and checks their
// hashes, but does not encrypt them. Prints the number of bytes.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { AS_OPERATOR, postCommand } from "../../support/operator.mjs";

const [url, folder] = process.argv.slice(2);
const { backup, objects } = await postCommand(url, "backup-begin", {});
fs.mkdirSync(folder);
let bytes = 0;
for (const object of objects) {
  for (let number = 0, cursor = ""; cursor !== null; number += 1) {
    const request = { ...AS_OPERATOR, method: "POST", body: JSON.stringify({ backup, object, cursor }) };
    const body = Buffer.from(await (await fetch(`${url}/operator/backup-page`, request)).arrayBuffer());
    const pageAt = body.indexOf("\n") + 1;
    const fields = JSON.parse(body.subarray(0, pageAt));
    const page = body.subarray(pageAt);
    assert.equal(hash("sha256", page), fields.sha256);
    fs.writeFileSync(path.join(folder, `${object}-${number}`), page, { flush: true });
    bytes += page.length;
    cursor = fields.cursor;
  }
}
await postCommand(url, "backup-end", { backup });
console.log(bytes);
