// A person may decide days after the process that asked has ended. So this runs the recipes of apps/approvals/docs/python.md against
// `routeApprovals` in workerd, with a new Python process for each step. apps/python/tests/test_recipes.py has the attacks
// that need a lying Worker, and explains the model's script.

import assert from "node:assert/strict";
import http from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { fingerprintOf } from "../../target/client-package/dist/verify.js";
import { temporaryFolder } from "../support/deployment.mjs";
import { HttpApprovals, secretOf } from "../support/http_approvals.mjs";
import { listen } from "../support/listen.mjs";
import { Child } from "../support/machine.mjs";
import { PYTHON, root } from "../support/project.mjs";
import { SOON_MS, until } from "../support/until.mjs";

const CALLBACK_SECRET = `whsec_${Buffer.alloc(32, 0xfb).toString("base64")}`;
const SMALL = { euros: 500, account: "office" };
const LARGE = { euros: 900_000, account: "office" };

const stage = new HttpApprovals();
before(() => stage.start());
after(() => stage.stop());

/** Gives `agent` a callback. Returns a function that starts the recipe, and one that resumes it for a request's callback. */
async function recipeOf(t, agent, registryKey) {
  const callbacks = [];
  const receiver = http.createServer(async (request, response) => {
    callbacks.push({ headers: request.headers, body: await text(request) });
    response.end();
  });
  t.after(() => receiver.close().closeAllConnections());
  await stage.worker.call(agent, "callBack", { url: await listen(receiver), secret: CALLBACK_SECRET });

  const folder = temporaryFolder();
  t.after(() => folder.remove());
  const env = {
    PYTHONPATH: ["src", "tests"].map((part) => path.join(root, "apps/python", part)).join(path.delimiter),
    CONCLAVE_URL: stage.url,
    CONCLAVE_AGENT: agent,
    CONCLAVE_CREDENTIAL: secretOf(agent),
    CONCLAVE_CALLBACK_SECRET: CALLBACK_SECRET,
    CONCLAVE_REGISTRY_KEY: await fingerprintOf(registryKey),
  };
  async function inNewProcess(...words) {
    const script = path.join(root, "tests/support/callers/recipe_process.py");
    const child = new Child([PYTHON, script, `${agent}_shop`, folder.path, ...words], { env });
    const hasAnswered = () => child.lines.length > 0 || child.process.exitCode !== null;
    // On a loaded machine, importing a framework can take minutes.
    await until("Python's answer", hasAnswered, 10 * SOON_MS).finally(() => child.kill());
    assert.equal(child.lines.length, 1, child.stderr);
    return JSON.parse(child.lines[0]);
  }
  return {
    start: (turns) => inNewProcess("start", "chat-1", JSON.stringify(turns)),
    async resume({ key }) {
      const { headers, body } = await until("a callback", () => callbacks.find(({ body }) => body.includes(key)));
      return inNewProcess("callback", JSON.stringify(headers), body);
    },
  };
}

/** A device may still show an earlier request that somebody else has decided. */
const requestOn = (device, key) =>
  until(`the request ${key}`, async () => {
    const request = await device.next();
    return request.key === key && request;
  });

const decisionsOn = async (agent, key) =>
  (await (await stage.fetch(agent, `/find?${new URLSearchParams({ key })}`)).json()).decisions;

for (const agent of ["langgraph", "pydantic"]) {
  describe(`the recipe for ${agent}`, { timeout: 20 * SOON_MS }, () => {
    test("new processes resume the run, and pay only what enough people have signed", async (t) => {
      const ann = await stage.device("ann@example.org", agent);
      const ben = await stage.device("ben@example.org", agent);
      const recipe = await recipeOf(t, agent, await ann.endpoint.registryKey());
      assert.deepEqual(await recipe.start([[SMALL], [LARGE], [LARGE]]), { paid: [], answer: null });

      const small = await ann.next();
      assert.deepEqual(small.input, SMALL);
      await assert.rejects(small.approve({ edit: { euros: 900_000 } }), { code: "content-invalid" });
      await small.approve({ edit: { euros: 900 } });
      assert.deepEqual(await recipe.resume(small), { paid: [[900, "office", small.key]], answer: null });

      const large = await ann.next();
      await large.approve();
      await until("Ann's decision", async () => (await decisionsOn(agent, large.key)).length === 1);
      // The first callback comes again, while only one of two people has approved.
      assert.deepEqual(await recipe.resume(small), { paid: [], answer: null });
      await (await requestOn(ben, large.key)).approve();
      assert.deepEqual(await recipe.resume(large), { paid: [[900_000, "office", large.key]], answer: null });

      // The model's last call is equal to the approved one, and has its id.
      const repeated = await ann.next();
      await repeated.reject({ note: "Once is enough" });
      const { paid, answer } = await recipe.resume(repeated);
      assert.deepEqual(paid, []);
      assert.match(answer, /'euros': 900\b.*\n.*'euros': 900000\b.*\nA person refused .* Once is enough$/);
    });
  });
}
