// Runs the starter app inside Sentry's wrappers, which replace `env`, `ctx`, namespaces, buckets and storage with their
// own objects. No network latency is added, because this tests the Worker's bindings rather than the client.

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { conversation } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { listen } from "../support/listen.mjs";
import { root } from "../support/project.mjs";
import { UserMachine } from "../support/release.mjs";
import { until } from "../support/until.mjs";

/** The Sentry option that docs/own-worker.md recommends for hiding sensitive headers. */
const [, HIDE_HEADERS] = /`(dataCollection: .*?)`/.exec(fs.readFileSync(path.join(root, "docs/own-worker.md"), "utf8"));

const WORKER = `
import { conversation } from "@conclave/client/app";
import * as Sentry from "@sentry/cloudflare";
import * as starter from "./index.ts";

const options = (env) => ({ dsn: env.SENTRY_DSN, tracesSampleRate: 1, rpcTracePropagationBindings: [/./], ${HIDE_HEADERS} });
const wrap = (Class) => Sentry.instrumentDurableObjectWithSentry(options, Class);

export const ConclaveEntrypoint = Sentry.withSentry(options, starter.ConclaveEntrypoint);
export const ConclaveRegistry = wrap(starter.ConclaveRegistry);
export const ConclaveSequencer = wrap(starter.ConclaveSequencer);
export const ConclaveShard = wrap(starter.ConclaveShard);
export const Assistant = wrap(
  class extends starter.Assistant {
    async onMessage(message, context) {
      const files = [new File(["Oak & Iron"], "quote.txt")];
      await this.withEndpoint((endpoint) => conversation(endpoint, message.address).send("The price of chairs", { files }));
      return super.onMessage(message, context);
    }

    // Does what Vite's plugin does after a save. Returns whether the first instance's endpoint had closed when
    // the second's opened.
    async reload() {
      let hasClosed = false;
      await this.withEndpoint((endpoint) => void endpoint.closed.then(() => (hasClosed = true)));
      return new Assistant(Object.getPrototypeOf(this.ctx), this.env).withEndpoint(() => hasClosed);
    }
  },
);

export default Sentry.withSentry(options, {
  async fetch(request, env, ctx) {
    if (request.url.endsWith("/api/bucket")) return Response.json((await env.ConclaveArchive.list()).objects.length);
    if (request.url.endsWith("/api/reload")) return Response.json(await env.Assistant.getByName("reloaded").reload());
    return starter.default.fetch(request, env, ctx);
  },
});`;

const user = new UserMachine();
/** Everything that Sentry's SDK has sent so far, concatenated. */
let reports = "";
const collector = http.createServer((request, response) =>
  text(request).then(
    (report) => response.end(void (reports += report)),
    () => response.destroy(),
  ),
);
let app;

before(async () => {
  await user.initStarter();
  fs.symlinkSync(path.join(root, "tests/logins/node_modules/@sentry"), user.file("node_modules/@sentry"));
  user.write("worker/sentry.js", WORKER);
  const settings = JSON.parse(user.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
  settings.main = "worker/sentry.js";
  settings.r2_buckets = [{ binding: "ConclaveArchive", bucket_name: "archive" }];
  user.write("wrangler.jsonc", JSON.stringify(settings));
  const { startApp } = await import(pathToFileURL(user.file("node_modules/conclave/testing/index.mjs")));
  const SENTRY_DSN = `${(await listen(collector)).replace("//", "//key@")}/1`;
  app = await startApp({ config: user.file("wrangler.jsonc"), vars: { SENTRY_DSN } });
});
after(async () => {
  await app?.stop();
  collector.close().closeAllConnections();
  await user.stop();
});

test("the assistant sends a file under Sentry, and the traces contain no content or auth proofs", async () => {
  const headers = { cookie: "stand-in-user=dana@example.org" };
  await using dana = await Endpoint.open({ url: app.url, store: ":memory:", headers });
  const assistant = await (await app.fetch("/api/assistant", { method: "POST", headers })).json();
  await dana.send(assistant, "I need chairs");
  const { load } = conversation(dana, assistant);
  await until("the answer", async () => (await load()).rows.some((row) => row.text.includes("your 3 words")));
  // The answer can overtake the post with the file, which waits in the outbox for its upload.
  const file = await until("the file", async () => (await load()).rows.flatMap((row) => row.files)[0]);
  assert.equal(await (await dana.download(file)).text(), "Oak & Iron");
  assert.equal(await (await app.fetch("/api/bucket")).json(), 1);
  await until("traces of the Worker and of an object", () => /api\/assistant/.test(reports) && /SELECT /.test(reports));
  await until("a trace with a hidden proof", () => reports.includes('conclave-agent":{"value":["[Filtered'));
  assert.doesNotMatch(reports, /chairs|Oak & Iron/);
  assert.doesNotMatch(reports, /conclave-(agent|upload)":\{"value":\["(?!\[Filtered)/);
});

test("a second instance of a wrapped Durable Object opens its endpoint after the first has closed", async () => {
  assert.equal(await (await app.fetch("/api/reload")).json(), true);
});
