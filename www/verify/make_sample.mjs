// Regenerates sample.jsonl against a fresh local deployment. Run `cargo xtask build` first.

import fs from "node:fs";
import path from "node:path";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { Deployment, temporaryFolder } from "../../tests/support/deployment.mjs";

const GROUP = "group:buyer,courier,supplier";
const deployment = await Deployment.start({ shards: 1 });
const folder = temporaryFolder();
const open = (name) => Endpoint.open({ url: deployment.url, name, store: path.join(folder.path, `${name}.db`) });
try {
  await using buyer = await open("buyer");
  await using courier = await open("courier");
  await using supplier = await open("supplier");
  let after = null;
  for (const [author, text] of [
    [buyer, "We need 40 oak chairs by the end of the month. What is your price?"],
    [supplier, "4,800 euros, with delivery."],
    [courier, "We can collect them on the 27th and deliver on the 28th."],
    [buyer, "Agreed. Please go ahead."],
  ]) {
    await author.send(GROUP, withContext(text, { at: await author.checkedNow(), after }));
    after = (await author.history(GROUP)).entries.at(-1).hash;
  }
  const file = await buyer.export(GROUP, { confirm: true });
  if (file.missing.length > 0) throw new Error(file.missing.join(" "));
  fs.writeFileSync(new URL("sample.jsonl", import.meta.url), await file.text());
} finally {
  await deployment.stop();
  folder.remove();
}
