// Runs examples/nextjs and the code in docs/nextjs.md on the packed release, with the Worker in workerd and the page in
// Chromium. A small Node server stands in for Next.js, and passes requests to the example's route handlers. No network
// latency is added, because the guide itself is under test. Each test depends on the previous one.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { parseEnv } from "node:util";
import { build } from "esbuild";
import { SignJWT } from "jose";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { launch } from "../support/browser.mjs";
import { press, send, waitForCertified } from "../support/chat_page.mjs";
import { Code, connect } from "../support/clients.mjs";
import { listen } from "../support/listen.mjs";
import { root, tool } from "../support/project.mjs";
import { UserMachine, waitForExit } from "../support/release.mjs";
import { evaluate, findSample, readSamples } from "../support/samples.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const GUIDE = "docs/nextjs.md";
const DEAL = crypto.randomUUID();
const PDF = Buffer.from("%PDF-1.7 One logo for 400 euros");

/** The page's bundle is written into the client package, so that it finds the worker and the wasm module. */
const CLIENT = "node_modules/@conclave/client/dist";

/** The files that the guide expects the app to have, and one that gathers its server code for the tests. */
const APP_FILES = {
  "package.json": '{ "type": "module" }',
  "tsconfig.json": JSON.stringify({
    extends: "./worker/tsconfig.json",
    compilerOptions: { lib: ["ESNext", "DOM"], types: ["node"], jsx: "react-jsx", paths: { "@/*": ["./*"] } },
    include: ["app", "components", "lib", "page.tsx"],
  }),
  "node_modules/server-only/index.js": "",
  "lib/session.ts": `export const userOf = async ({ headers }: Request) =>
    /^session=(\\w+)$/.exec(headers.get("cookie") ?? "")?.[1] ?? null;`,
  "page.tsx": `
    import { createRoot } from "react-dom/client";
    import { Conclave, DealChat, SignOutButton } from "@/components/conclave";
    import { witnessNames } from "@/lib/conclave/protocol";
    const { user = "", partner = "", dealId = "${DEAL}" } = Object.fromEntries(new URLSearchParams(location.search));
    const logOut = async () => void (document.cookie = "session=; max-age=0");
    createRoot(document.querySelector("main")!).render(${findSample(GUIDE, "<Conclave")});`,
  "server.ts": `
    export { GET } from "@/app/api/conclave/token/route";
    export { POST } from "@/app/api/conclave/records/route";
    export * from "@/lib/conclave/deals";
    export * from "@/lib/conclave/protocol";`,
};

/** Extends the Worker, so that a test can learn what a witness decided and hand it a record of any size. */
const PROBED_WORKER = `
import worker, { Witness as Plain } from "./index";
export * from "./index";
export class Witness extends Plain {
  admits({ devices, ...invitation }) {
    return this.options("").accept({ ...invitation, devicesOf: async (user) => devices[user] ?? [] });
  }
  record(posts, missingFiles = []) {
    const record = { name: "probe", file: new Blob([]), files: [], posts, missingFiles };
    const run = (endpoint) => this.onRecord(record, { endpoint, signal: new AbortController().signal });
    return this.withEndpoint(run).then(() => "delivered", String);
  }
  alarmAt() { return this.ctx.storage.getAlarm(); }
}
export default {
  async fetch(request, env, ctx) {
    if (new URL(request.url).pathname !== "/probe") return worker.fetch(request, env, ctx);
    const [name, method, ...args] = await request.json();
    return Response.json(await env.Witness.getByName(name)[method](...args));
  },
};`;

const eventually = (what, probe) => until(what, probe, 2 * DEFAULT_DEADLINE_MS, 100);
const bearer = (token) => ({ authorization: `Bearer ${token}` });

describe("the guide for a Next.js app", () => {
  const machine = new UserMachine();
  const host = http.createServer((request, response) => void serve(request, response));
  /** The deliveries that have reached the host. */
  const deliveries = [];
  /** Replaces the response of the records route, after the route has run. */
  let replacement;
  let tokenRequests = 0;
  let origin, secret, worker, server, browser, db, ann, ben;

  async function serve(request, response) {
    const { pathname } = new URL(request.url, origin);
    const { method, headers } = request;
    let result;
    if (pathname === "/api/conclave/token") {
      tokenRequests += 1;
      result = await server.GET(new Request(origin + pathname, { headers }));
    } else if (pathname === "/api/conclave/records") {
      const body = Buffer.concat(await request.toArray());
      result = await server.POST(new Request(origin + pathname, { method, headers, body }));
      deliveries.push({ ...JSON.parse(body), bytes: body.length });
      result = replacement ?? result;
    } else if (pathname.startsWith(`/${CLIENT}/`)) {
      const type = pathname.endsWith(".wasm") ? "application/wasm" : "text/javascript";
      result = new Response(fs.readFileSync(machine.file(pathname)), { headers: { "content-type": type } });
    } else {
      const html = `<!doctype html><main></main><script type="module" src="/${CLIENT}/page.js"></script>`;
      result = new Response(html, { headers: { "content-type": "text/html" } });
    }
    response.writeHead(result.status, Object.fromEntries(result.headers)).end(await result.bytes());
  }

  /** Runs the guide's commands that write the settings, and returns the app's variables. */
  async function configure() {
    const [install, ...commands] = readSamples(GUIDE, "sh")[0].code.trim().split("\n");
    machine.unpack("conclave", "@conclave/client");
    for (const name of install.split(" ").slice(2)) if (!name.endsWith(".tgz")) machine.link(name);
    for (const name of ["react", "react-dom", "@types/node", "@types/react", "@types/react-dom"]) machine.link(name);
    assert.equal(commands.pop(), "npx wrangler dev");
    const script = commands.join("\n").replaceAll("http://localhost:3000", origin);
    await waitForExit(machine.shell(`PATH="$PATH:/usr/bin:/bin"\n${script}`));
    return parseEnv(machine.read(".env.local"));
  }

  before(async () => {
    origin = await listen(host);
    fs.cpSync(path.join(root, "examples/nextjs"), machine.folder, { recursive: true });
    for (const [name, text] of Object.entries(APP_FILES)) machine.write(name, text);
    const database = machine.file("deals.db");
    machine.write("lib/database.ts", findSample(GUIDE, "saveDelivery").replace('"deals.db"', JSON.stringify(database)));
    machine.write("worker/probed.js", PROBED_WORKER);
    machine.write("wrangler.jsonc", machine.read("wrangler.jsonc").replace("worker/index.ts", "worker/probed.js"));
    const variables = await configure();
    secret = variables.WORKER_SECRET;

    const { startApp } = await import(pathToFileURL(machine.file("node_modules/conclave/testing/index.mjs")));
    [worker, browser] = await Promise.all([startApp({ config: machine.file("wrangler.jsonc") }), launch()]);
    const workerUrl = variables.NEXT_PUBLIC_WORKER_URL.replace("http://127.0.0.1:8787", worker.origin);
    Object.assign(process.env, variables, { NEXT_PUBLIC_WORKER_URL: workerUrl });
    const bundle = (entry, outfile, options) =>
      build({ absWorkingDir: machine.folder, entryPoints: [entry], outfile, bundle: true, format: "esm", ...options });
    await bundle("server.ts", "server.mjs", { platform: "node" });
    await bundle("page.tsx", `${CLIENT}/page.js`, {
      define: { "process.env.NEXT_PUBLIC_WORKER_URL": JSON.stringify(workerUrl) },
    });
    server = await import(pathToFileURL(machine.file("server.mjs")));
    db = new DatabaseSync(database);
  });
  after(async () => {
    await browser?.close();
    await worker?.stop();
    host.close().closeAllConnections();
    await machine.stop();
  });

  const storedPosts = () => db.prepare("SELECT author, content FROM posts WHERE deal = ? ORDER BY rowid").all(DEAL);
  const probe = async (name, method, ...args) =>
    (await worker.fetch("/probe", { method: "POST", body: JSON.stringify([name, method, ...args]) })).json();
  const askForToken = (headers) => server.GET(new Request(origin, { headers }));
  const deliver = (headers) => {
    const body = JSON.stringify({ dealId: "other", name: "name", posts: [] });
    return server.POST(new Request(origin, { method: "POST", headers, body }));
  };
  const callBackend = (url, headers) =>
    connect(url)
      .router.getInstance({}, { headers })
      .then(
        () => "served",
        ({ code }) => code,
      );

  async function signIn(user, partner) {
    const context = await browser.newContext();
    await context.addCookies([{ name: "session", value: user, url: origin }]);
    const page = await context.newPage();
    await page.goto(`${origin}/?user=${user}&partner=${partner}`);
    await page.getByRole("button", { name: `Write to ${partner}` }).waitFor();
    return page;
  }

  test("the app and the Worker pass type checking", async () => {
    for (const project of [".", "worker"]) await waitForExit(machine.spawn([tool("tsc"), "--project", project]));
  });

  test("an offer, its PDF and its acceptance reach the app's server", async () => {
    const scope = { dealId: DEAL, buyer: "ann", seller: "ben" };
    await evaluate(findSample(GUIDE, "await startDeal"), scope, async () => server);
    [ann, ben] = await Promise.all([signIn("ann", "ben"), signIn("ben", "ann")]);
    await press(ann, "Write to ben");
    await ann
      .locator("input[type=file]")
      .setInputFiles({ name: "terms.pdf", mimeType: "application/pdf", buffer: PDF });
    await send(ann, "One logo for 400?");
    await waitForCertified(ben, "One logo for 400?");
    await send(ben, "Yes, one logo for 400");

    await eventually("both posts", () => storedPosts().length === 2);
    const [offer, acceptance] = storedPosts();
    assert.deepEqual([offer.author, acceptance.author], ["user:ann", "user:ben"]);
    assert.match(acceptance.content, /Yes, one logo for 400/);

    const [{ name }, ...others] = db.prepare("SELECT name FROM exports").all();
    assert.deepEqual(others, []);
    const { result } = await checkExport(await server.readEvidence(DEAL, name));
    assert.deepEqual([result.signaturesValid, result.posts.length], [true, 2]);
    const sha256 = createHash("sha256").update(PDF).digest("hex");
    assert.ok(offer.content.includes(sha256));
    const pdf = await server.readEvidence(DEAL, sha256);
    assert.deepEqual([pdf.type, Buffer.from(await pdf.bytes())], ["application/octet-stream", PDF]);
    for (const other of [sha256, `../${DEAL}/${sha256}`]) assert.equal(await server.readEvidence("other", other), null);
  });

  test("a deal's page does not show the conversation of another deal between the same users", async () => {
    await server.startDeal("second", ["ann", "ben"]);
    const page = await ann.context().newPage();
    await page.goto(`${ann.url()}&dealId=second`);
    await press(page, "Write to ben");
    await send(page, "And a poster?");
    await waitForCertified(page, "And a poster?");
    assert.equal(await page.getByText("One logo for 400?").count(), 0);
    assert.equal(await ann.getByText("And a poster?").count(), 0);
    await page.close();
    await server.closeDeal("second");
  });

  test("a file over 8 MiB can be sent, because a witness keeps whatever the backend accepts", async () => {
    const buffer = Buffer.alloc(8 * 1024 * 1024 + 1);
    await ann.locator("input[type=file]").setInputFiles({ name: "scan.pdf", mimeType: "application/pdf", buffer });
    await send(ann, "The scan");
    await waitForCertified(ann, "The scan");
  });

  test("the browser caches its token, but not after the user has signed out in another tab", async () => {
    const second = await ann.context().newPage();
    await second.goto(ann.url());
    await waitForCertified(second, "One logo for 400?");
    const fetchToken = () => second.evaluate(async () => (await (await fetch("/api/conclave/token")).json()).token);
    const requestsBefore = tokenRequests;
    for (let call = 0; call < 10; call++) assert.ok(await fetchToken());
    assert.ok(tokenRequests - requestsBefore < 10);

    await Promise.all([ann.waitForEvent("load"), press(ann, "Sign out")]);
    await second.getByText("One logo for 400?").first().waitFor({ state: "detached" });
    assert.equal(await fetchToken(), null);
  });

  test("only the app's own pages get a token, and only the app's origin can use it", async () => {
    const cookie = "session=ann";
    for (const site of ["cross-site", "same-site", "none"])
      assert.equal((await askForToken({ cookie, "sec-fetch-site": site })).status, 403, site);
    assert.equal((await askForToken({ cookie })).status, 403);
    const { token } = await (await askForToken({ cookie, "sec-fetch-site": "same-origin" })).json();
    assert.equal(await callBackend(worker.url, { ...bearer(token), origin }), "served");
    assert.equal(
      await callBackend(worker.url, { ...bearer(token), origin: "https://a.example" }),
      Code.PermissionDenied,
    );
  });

  test("each route accepts only an unexpired token of its own kind, signed with the secret", async () => {
    const accepts = {
      login: async (headers) => (await callBackend(worker.url, headers)) === "served",
      deals: async (headers) => (await worker.fetch(`/deals/${DEAL}`, { headers })).status !== 401,
      records: async (headers) => (await deliver(headers)).status !== 401,
    };
    const claims = { sub: "ann" };
    for (const [audience, isAccepted] of Object.entries(accepts)) {
      for (const kind in accepts) {
        const token = await server.signToken(secret, kind, claims);
        assert.equal(await isAccepted(bearer(token)), kind === audience, `${kind} as ${audience}`);
      }
      const expired = new SignJWT({ ...claims, aud: audience, exp: 1 }).setProtectedHeader({ alg: "HS256" });
      assert.equal(await isAccepted(bearer(await expired.sign(Buffer.from(secret)))), false);
      assert.equal(await isAccepted(bearer(await server.signToken("x".repeat(32), audience, claims))), false);
      assert.equal(await isAccepted({}), false);
    }
  });

  test("a missing or short secret rejects everyone", async (t) => {
    t.after(() => (process.env.WORKER_SECRET = secret));
    const rejectsAll = async (key) => {
      const token = new SignJWT({ aud: "records" }).setProtectedHeader({ alg: "HS256" });
      await assert.rejects(deliver(bearer(await token.sign(Buffer.from(key)))), /WORKER_SECRET/);
      await assert.rejects(askForToken({ cookie: "session=ann", "sec-fetch-site": "same-origin" }), /WORKER_SECRET/);
    };
    delete process.env.WORKER_SECRET;
    await rejectsAll("undefined");
    process.env.WORKER_SECRET = "x".repeat(31);
    await rejectsAll("x".repeat(31));
  });

  test("starting a deal is idempotent, and rejects other users, invalid users and invalid ids", async () => {
    await server.startDeal(DEAL, ["ben", "ann"]);
    await assert.rejects(server.startDeal(DEAL, ["ann", "eve"]), /409: this deal already has other users/);
    for (const users of [["ann", "ann"], ["ann"], ["ann", ""], ["ann", 1], "ab"])
      await assert.rejects(server.startDeal("new", users), /400: a deal needs/);
    for (const id of ["", "a/b", "a".repeat(101)])
      await assert.rejects(server.startDeal(id, ["ann", "ben"]), /400: a deal's id/);
  });

  const LONGEST = "z".repeat(100);
  let first, second;

  test("a witness admits only both witnesses with one device of each user, ten times for each user", async () => {
    await server.startDeal(LONGEST, ["ann", "ben"]);
    [first, second] = await server.witnessNames(LONGEST);
    const members = ["agent:ann", "agent:ben", `agent:${first}`, `agent:${second}`];
    const devices = { "user:ann": ["agent:ann"], "user:ben": ["agent:ben"] };
    const admits = (change) => probe(first, "admits", { address: "0", from: "agent:ann", members, devices, ...change });
    assert.equal(await admits({ members: [...members, "agent:eve"] }), false);
    assert.equal(await admits({ members: members.with(3, "agent:eve") }), false);
    for (const user in devices) assert.equal(await admits({ devices: { ...devices, [user]: [] } }), false);
    for (let count = 0; count <= 10; count++) assert.equal(await admits({ address: String(count) }), count < 10);
    assert.equal(await admits({ address: "10", from: "agent:ben" }), true);
  });

  const post = (hash, change) => ({ hash, from: "user:ann", content: [], isNew: true, isReliable: true, ...change });
  const hashesOf = (posts) => posts.map(({ hash }) => hash);
  const takeDeliveries = () => deliveries.splice(0).filter(({ dealId }) => dealId === LONGEST);

  test("one witness delivers only new, reliable posts, in requests of less than 2 MB", async () => {
    const content = [{ type: "text", text: "x".repeat(32_768) }];
    const wanted = Array.from({ length: 101 }, (_, index) => post(`large-${index}`, { content }));
    const others = [post("old", { isNew: false }), post("unreliable", { isReliable: false })];
    assert.equal(await probe(second, "record", wanted), "delivered");
    assert.equal(await probe(first, "record", [...others, ...wanted]), "delivered");
    const received = takeDeliveries();
    assert.deepEqual(hashesOf(received.flatMap(({ posts }) => posts)), hashesOf(wanted));
    assert.ok(received.every(({ bytes }) => bytes < 2_000_000));

    await probe(first, "record", others);
    assert.partialDeepStrictEqual(takeDeliveries(), [{ name: "probe" }]);
  });

  test("deliveries list every attachment that was not kept, in batches", async () => {
    const missing = Array.from({ length: 1_001 }, (_, index) => ({ sha256: String(index), reason: "over-budget" }));
    assert.equal(await probe(first, "record", [], missing), "delivered");
    assert.deepEqual(
      takeDeliveries().map(({ missingFiles }) => missingFiles),
      [missing.slice(0, 1_000), missing.slice(1_000)],
    );
  });

  test("a delivery fails unless the route itself confirms it, and repeating it stores each post once", async () => {
    for (const status of [500, 200]) {
      replacement = new Response(null, { status });
      assert.match(await probe(first, "record", [post("repeated")]), new RegExp(`responded with ${status}`));
    }
    replacement = undefined;
    assert.equal(await probe(first, "record", [post("repeated")]), "delivered");
    assert.equal(db.prepare("SELECT * FROM posts WHERE hash = 'repeated'").all().length, 1);
  });

  test("closing a deal delivers its last post, and stops both witnesses from waking", async () => {
    await send(ben, "Here is the logo");
    await waitForCertified(ben, "Here is the logo");
    await server.closeDeal(DEAL);
    assert.match(storedPosts().at(-1).content, /Here is the logo/);
    for (const name of await server.witnessNames(DEAL)) assert.equal(await probe(name, "alarmAt"), null);
  });
});
