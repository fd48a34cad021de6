// Runs oxlint with the project's configuration on snippets that it must accept or refuse.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

const ROOT = path.join(import.meta.dirname, "../..");

const ACCEPTED = [
  "try { work(); } catch (error) { log(error); }",
  "try { work(); } catch ({ code }) { log(code); }",
  "try { work(); } catch {\n// Expected: a SyntaxError.\n}",
  "work().catch((error) => void log(error));",
  "work().catch(console.warn);",
  "work().catch(log.onFailure('working'));",
  "work().then(() => {});",
  "// Expected: a timeout.\nexport const result = work()\n.catch(() => null);",
  "work().then(\nuse,\n// Expected: a timeout.\n() => null);",
  "const results = await Promise.allSettled(all); use(results);",
];

const REFUSED = [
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

test("the lint refuses exactly the snippets that drop an error in silence", (t) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-lint-"));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const snippets = [...ACCEPTED, ...REFUSED];
  for (const [index, snippet] of snippets.entries()) fs.writeFileSync(path.join(folder, `${index}.mts`), snippet);

  const command = ["node_modules/oxlint/bin/oxlint", "--config", ".oxlintrc.json", "--format", "json", folder];
  const { stdout } = spawnSync(process.execPath, command, { cwd: ROOT, encoding: "utf8" });
  /** @type {{ code: string, filename: string }[]} */
  const diagnostics = JSON.parse(stdout).diagnostics;
  assert.deepEqual(
    new Map(diagnostics.map(({ code, filename }) => [snippets[Number(path.parse(filename).name)], code])),
    new Map(REFUSED.map((snippet) => [snippet, "conclave(no-silent-catch)"])),
  );
});
