// Tests the custom lint rules by running oxlint, with the project's configuration, on valid and invalid snippets.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

const ROOT = path.join(import.meta.dirname, "../..");

const HANDLED = [
  "try { work(); } catch (error) { log(error); }",
  "try { work(); } catch ({ code }) { log(code); }",
  "try { work(); } catch {\n// Expected: a SyntaxError.\n}",
  "work().catch((error) => void log(error));",
  "work().catch(console.warn);",
  "work().catch(log.onFailure('working'));",
  "work().then(() => {});",
  "// Expected: a timeout.\nexport const result = work()\n.catch(() => null);",
  "work().then(\nuse,\n// Expected: a timeout.\n() => null);",
  "work().then(\nuse,\n// Expected: a timeout,\n// which is harmless.\n() => null);",
  "const results = await Promise.allSettled(all); use(results);",
];

const DROPPED = [
  "try { work(); } catch {}",
  "try { work(); } catch (error) {}",
  "try { work(); } catch ({ code }) {}",
  "try { work(); } catch (error) { void error; }",
  "try { work(); } catch (error) { error; }",
  "try { work(); } catch (error) { error = null; }",
  "try { work(); } catch (error) { all.map((error) => error); }",
  "try { work(); } catch { throw new Error('without its cause'); }",
  "try { work(); } catch {\n// This does not matter.\n}",
  "try { work(); } catch {\n// Expected:\n}",
  "// Expected: an error of another statement.\nprepare();\nwork().catch(() => {});",
  "work().catch(() => undefined);",
  "work().catch(function (error) {});",
  "work().catch((...errors) => {});",
  "work().catch((error = null) => {});",
  "work()?.catch(() => {});",
  "work()['catch'](() => {});",
  "work().then(use, () => {});",
  "const ignore = () => {}; work().catch(ignore);",
  "function ignore() {} work().catch(ignore);",
  "await Promise.allSettled(all);",
];

/** Asserts that `rule` reports every snippet in `rejected`, and that no custom rule reports a snippet in `accepted`. */
function assertRejects(
  /** @type {string} */ rule,
  /** @type {{ accepted: string[], rejected: string[] }} */ { accepted, rejected },
  extension = "ts",
) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-lint-"));
  const snippets = [...accepted, ...rejected];
  for (const [index, snippet] of snippets.entries())
    fs.writeFileSync(path.join(folder, `${index}.${extension}`), snippet);

  const command = ["node_modules/oxlint/bin/oxlint", "--config", ".oxlintrc.json", "--format", "json", folder];
  const { stdout } = spawnSync(process.execPath, command, { cwd: ROOT, encoding: "utf8" });
  fs.rmSync(folder, { recursive: true });
  /** @type {{ code: string, filename: string }[]} */
  const diagnostics = JSON.parse(stdout).diagnostics;
  const ours = diagnostics.filter(({ code }) => !/^(eslint|oxc|typescript|unicorn)\(/.test(code));
  assert.deepEqual(
    new Map(ours.map(({ code, filename }) => [snippets[Number(path.parse(filename).name)], code])),
    new Map(rejected.map((snippet) => [snippet, `conclave(${rule})`])),
  );
}

test("no-silent-catch reports swallowed errors and accepts handled or explained ones", () => {
  assertRejects("no-silent-catch", { accepted: HANDLED, rejected: DROPPED });
});

test("no-packed-declaration reports only declarations that destructure an array literal", () => {
  assertRejects("no-packed-declaration", {
    accepted: [
      "const [a, b] = pair;",
      "const [a, b] = await Promise.all([x, y]);",
      "const [a, b] = [x, y].map(parse);",
      "const pair = [x, y];",
      "for (const [a, b] of [[x, y]]) use(a, b);",
      "[a, b] = [b, a];",
    ],
    rejected: [
      "const [a, b] = [x, y];",
      "let [a] = [x];",
      "const [first] = [...set];",
      "const [a, b] = [x, y] as const;",
      "const [a, b] = [x, y] satisfies Pair as Pair;",
      "for (let [a, b] = [0, 1]; ; ) use(a, b);",
    ],
  });
});

test("no-unchecked-time reports endpoint.now() unless an `Estimate:` comment justifies it", () => {
  assertRejects("no-unchecked-time", {
    accepted: [
      "sign(await endpoint.checkedNow());",
      "wait(endpoint.clock.now());",
      "const { clock } = endpoint;",
      "// Estimate: it is only shown.\nshow({\nat: endpoint.now() });",
    ],
    rejected: [
      "sign(endpoint.now());",
      "sign(parts.endpoint?.now());",
      "class A { #endpoint; b() { sign(this.#endpoint.now()); } }",
      "const { clock, now } = endpoint;",
      "// Estimate: of another statement.\nprepare();\nsign(endpoint.now());",
      "// Estimate:\nsign(endpoint.now());",
    ],
  });
});

test("no-raw-content reports components that read a post's content or context directly", () => {
  const accepted = ["draw(row.parts, row.quotation);", "send(content, { replyTo: row });"];
  const rejected = [
    "draw(row.content);",
    "draw(row['replyTo']);",
    "rows.map(({ content }) => draw(content));",
    "draw(contentText(parts));",
    "draw(client.readContent(parts).context);",
  ];
  assertRejects("no-raw-content", { accepted, rejected }, "tsx");
});
