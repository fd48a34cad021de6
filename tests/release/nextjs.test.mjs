// Runs examples/nextjs and the code in docs/nextjs.md on the packed release, with the Worker in workerd and the page in
// Chromium. A small Node server stands in for Next.js, and passes requests to the example's route handlers. No network
// latency is added, because the guide itself is under test. Each test depends on the previous one. Set `PRINTOUTS` to a
// folder to keep the support page's PDF files.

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
import { addressWith, conversation, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { setClockBack } from "../support/past_clock.mjs";
import { launch } from "../support/browser.mjs";
import { press, send, waitForCertified } from "../support/chat_page.mjs";
import { Code, connect } from "../support/clients.mjs";
import { Liar } from "../support/liar.mjs";
import { listen } from "../support/listen.mjs";
import { root, tool } from "../support/project.mjs";
import { UserMachine, waitForExit } from "../support/release.mjs";
import { evaluate, findSample, readSamples } from "../support/samples.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const GUIDE = "docs/nextjs.md";
const DEAL = crypto.randomUUID();
const PDF = Buffer.from("%PDF-1.7 One logo for 400 euros");
const PDF_HASH = createHash("sha256").update(PDF).digest("hex");

/** The deals that are printed. Their users take turns, and an offer and its acceptance follow the fifth text. */
const PRINTED = {
  english: {
    users: { hanna: "Hanna Berg", omar: "Omar Haddad" },
    item: "One logo",
    texts: [
      "Hello, could you design a logo for my bakery?",
      "Gladly. My terms are attached. When do you need it?",
      "By Friday, if possible. What would it cost?",
      "Friday works. It is 400 euros, with two rounds of changes.",
      "All right, please send me the offer.",
      "Thank you. I have just emailed you the finished logo.",
      "It has arrived, and it is just what I wanted.",
    ],
  },
  arabic: {
    users: { layla: "ليلى حداد", yusuf: "يوسف منصور" },
    item: "شعار واحد",
    texts: [
      "مرحبًا، هل يمكنك تصميم شعار لمخبزي؟",
      "بكل سرور. شروطي مرفقة. متى تحتاجينه؟",
      "يوم الجمعة إن أمكن. كم التكلفة؟",
      "الجمعة مناسب. التكلفة 400 يورو، مع جولتين من التعديلات.",
      "حسنًا، أرسل لي العرض من فضلك.",
      "شكرًا. أرسلت لك الشعار النهائي بالبريد الآن.",
      "وصل، وهو تمامًا ما أردته.",
    ],
  },
};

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
  "lib/session.ts": `
    export const userOf = async ({ headers }: Request) =>
      /^session=(\\w+)$/.exec(headers.get("cookie") ?? "")?.[1] ?? null;
    export async function mayReadDeal(user: string, _dealId: string): Promise<boolean> {
      if (user === "failing") throw new Error("the database is down");
      return user === "truthy" ? ([] as never) : user === "support";
    }
    const DEALS: Record<string, { users: object; [other: string]: unknown }> = ${JSON.stringify(PRINTED)};
    export const namesOf = async (dealId: string) =>
      Object.fromEntries(Object.entries(DEALS[dealId]?.users ?? {}).map(([id, name]) => ["user:" + id, name]));`,
  "lib/payments.ts": `
    export const provider = { charges: [] as unknown[], isDown: false };
    export async function charge(dealId: string, cents: number, { idempotencyKey }: { idempotencyKey: string }) {
      provider.charges.push([dealId, cents, idempotencyKey]);
      if (provider.isDown) throw new Error("the provider is down");
    }`,
  "page.tsx": `
    import { createRoot } from "react-dom/client";
    import SupportPage from "@/app/support/[dealId]/page";
    import { Conclave, SignOutButton } from "@/components/conclave";
    import { DealChat } from "@/components/deal_chat";
    import { witnessNames } from "@/lib/conclave/protocol";
    const query = Object.fromEntries(new URLSearchParams(location.search));
    const { user = "", partner = "", dealId = "${DEAL}" } = query;
    const offer = query.offer ? JSON.parse(query.offer) : undefined;
    const logOut = async () => void (document.cookie = "session=; max-age=0");
    createRoot(document.querySelector("main")!).render(
      location.pathname === "/support"
        ? <Conclave user={user} logOut={logOut}>{await SupportPage({ params: Promise.resolve({ dealId }) })}</Conclave>
        : ${findSample(GUIDE, "<Conclave")});`,
  "server.ts": `
    export { GET } from "@/app/api/conclave/token/route";
    export { POST } from "@/app/api/conclave/records/route";
    export { GET as getEvidence } from "@/app/api/conclave/evidence/route";
    export * from "@/lib/database";
    export * from "@/lib/payments";
    export * from "@/lib/conclave/deals";
    export * from "@/lib/conclave/offers";
    export * from "@/lib/conclave/protocol";`,
};

/** Extends the Worker, so that a test can learn what a witness did, hand it a record, and move the clock. */
const PROBED_WORKER = `
import worker, { Witness as Plain } from "./index";
export * from "./index";
${setClockBack}
export class Witness extends Plain {
  #note(step) { this.ctx.storage.kv.put("steps", [...this.steps(), step]); }
  steps() { return this.ctx.storage.kv.get("steps") ?? []; }
  options(name) {
    const options = super.options(name);
    const accept = async (invitation) => {
      const isAdmitted = await options.accept(invitation);
      if (!isAdmitted) this.#note("refused");
      return isAdmitted;
    };
    return { ...options, accept };
  }
  holdTimers() { this.ctx.storage.kv.put("isHeld", true); }
  async setTimer(name, at) {
    await super.setTimer(name, this.ctx.storage.kv.get("isHeld") ? at + 3_600_000 : at);
    this.ctx.storage.kv.put("timer", name);
    this.#note("set");
  }
  fireTimer() { return super.setTimer(this.ctx.storage.kv.get("timer"), Date.now()); }
  addSigner(agent) { this.ctx.storage.kv.put("signers", [agent]); }
  async onTimer(name, context) {
    const extra = this.ctx.storage.kv.get("signers") ?? [];
    const catchUp = async (address) =>
      (await context.catchUp(address)).map((post) => ({ ...post, signedBy: [...post.signedBy, ...extra] }));
    await super.onTimer(name, { ...context, catchUp });
    this.#note("fired");
  }
  countPosts(address) { return this.withEndpoint(async (endpoint) => (await endpoint.history(address)).total); }
  moveClock(ms) { setClockBack(-ms); }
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
    return Response.json(await env.Witness.getByName(name)[method](...args) ?? null);
  },
};`;

const eventually = (what, probe) => until(what, probe, 2 * DEFAULT_DEADLINE_MS, 100);
const bearer = (token) => ({ authorization: `Bearer ${token}` });

describe("the guide for a Next.js app", () => {
  const machine = new UserMachine();
  const host = http.createServer((request, response) => void serve(request, response));
  /** The deliveries and notices that have reached the host. */
  const deliveries = [];
  const notices = [];
  const endpoints = [];
  /** Replaces the response to a delivery, after the route has run. */
  let replacement;
  let tokenRequests = 0;
  let origin, secret, worker, server, browser, db, offer, ann, ben;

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
      const sent = JSON.parse(body);
      if (sent.kind === "notice") {
        // Lose the response to the first notice, so that the witness has to repeat it.
        if (notices.push(sent) === 1) result = new Response(null, { status: 503 });
      } else {
        deliveries.push({ ...sent, bytes: body.length });
        result = replacement ?? result;
      }
    } else if (pathname === "/api/conclave/evidence") {
      result = await server.getEvidence(new Request(origin + request.url, { headers }));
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
    const samples = findSample(GUIDE, "saveDelivery") + findSample(GUIDE, "saveNotice");
    machine.write("lib/database.ts", samples.replace('"deals.db"', JSON.stringify(database)));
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
    await Promise.all([browser?.close(), closeDevices()]);
    await worker?.stop();
    host.close().closeAllConnections();
    await machine.stop();
  });

  const deliveredPosts = () => deliveries.filter(({ dealId }) => dealId === DEAL).flatMap(({ posts }) => posts);
  const probe = async (name, method, ...args) =>
    (await worker.fetch("/probe", { method: "POST", body: JSON.stringify([name, method, ...args]) })).json();
  const askForToken = (headers) => server.GET(new Request(origin, { headers }));
  const deliver = (headers) => {
    const body = JSON.stringify({ kind: "delivery", dealId: "other", posts: [] });
    return server.POST(new Request(origin, { method: "POST", headers, body }));
  };
  const callBackend = (url, headers) =>
    connect(url)
      .router.getInstance({}, { headers })
      .then(
        () => "served",
        ({ code }) => code,
      );

  const probeFirst = async (dealId, ...call) => probe((await server.witnessNames(dealId))[0], ...call);
  const waitForStep = (dealId, step) =>
    eventually(step, async () => (await probeFirst(dealId, "steps")).includes(step));
  const waitForWitness = (dealId, address, count) =>
    eventually("the witness's history", async () => (await probeFirst(dealId, "countPosts", address)) === count);

  /** Opens a page as `user`, on a new device. */
  async function signIn(user, query, pathname = "/") {
    const context = await browser.newContext();
    await context.addCookies([{ name: "session", value: user, url: origin }]);
    const page = await context.newPage();
    await page.goto(`${origin}${pathname}?${new URLSearchParams({ user, ...query })}`);
    if (query.partner) await page.getByRole("button", { name: `Write to ${query.partner}` }).waitFor();
    return page;
  }

  const deviceOptions = (user) => ({
    url: worker.url,
    credential: () => server.signToken(secret, "login", { sub: user }),
    store: machine.file(crypto.randomUUID()),
  });

  /** Opens a new device of `user` in this process, which is faster than a page. */
  async function openDevice(user) {
    const endpoint = await Endpoint.open(deviceOptions(user));
    endpoints.push(endpoint);
    return endpoint;
  }

  const closeDevices = () => Promise.all(endpoints.splice(0).map((endpoint) => endpoint.close()));
  const addressOf = async (dealId, endpoint, partner) =>
    addressWith(endpoint, [partner, ...(await server.witnessNames(dealId)).map((name) => `agent:${name}`)]);

  test("the app and the Worker pass type checking", async () => {
    for (const project of [".", "worker"]) await waitForExit(machine.spawn([tool("tsc"), "--project", project]));
  });

  test("the guide to disputes shows the whole witness", () => {
    const blocks = readSamples("docs/disputes.md").filter(({ label }) => label === "worker/witness.ts");
    assert.equal(blocks.map(({ code }) => code).join("\n"), machine.read("worker/witness.ts"));
  });

  test("a stranger, a retired device, a later post and a post that the partner signed cause no notice", async (t) => {
    const [cem, dana, stolen] = await Promise.all(["cem", "dana", "fay"].map(openDevice));
    const eve = await Liar.open(t, deviceOptions("eve"));
    async function start(dealId, users, author, partner) {
      await server.startDeal(dealId, users);
      await probeFirst(dealId, "holdTimers");
      return addressOf(dealId, author, partner.user);
    }
    const later = await start("later", ["eve", "dana"], eve.endpoint, dana);
    await eve.endpoint.send(later, "Hello");
    await waitForWitness("later", later, 1);
    await dana.close();
    await eve.announce(later, ["Are you there?"]);

    await cem.send(await start("signed", ["cem", "dana"], cem, dana), "Hello", { until: "stored" });
    await waitForStep("signed", "set");
    await probeFirst("signed", "addSigner", dana.address);

    await stolen.send(await start("retired", ["fay", "dana"], stolen, dana), "Hello", { until: "stored" });
    await waitForStep("retired", "set");
    await retireDevice(await openDevice("fay"), stolen.address);
    for (const dealId of ["later", "signed", "retired"]) {
      await probeFirst(dealId, "fireTimer");
      await waitForStep(dealId, "fired");
    }

    await cem.send(await start("stranger", ["fay", "dana"], cem, dana), "Hello", { until: "stored" });
    await waitForStep("stranger", "refused");
    assert.ok(!(await probeFirst("stranger", "steps")).includes("set"));
    assert.deepEqual(notices, []);

    // A later test checks this post's notice, so that the timer and its retry can take their real time.
    await server.startDeal("away", ["dana", "cem"]);
    await cem.send(await addressOf("away", cem, dana.user), "A secret price", { until: "stored" });
    await waitForStep("away", "set");
    await closeDevices();
  });

  test("the partner is not asked to accept the conversation, and the chat names only the people", async () => {
    const scope = { dealId: DEAL, buyer: "ann", seller: "ben" };
    await evaluate(findSample(GUIDE, "await startDeal"), scope, async () => server);
    await probeFirst(DEAL, "holdTimers");
    offer = server.createOffer(DEAL, "ann", "One logo", 40_000);
    [ann, ben] = await Promise.all([
      signIn("ann", { partner: "ben", offer: JSON.stringify(offer) }),
      signIn("ben", { partner: "ann" }),
    ]);
    const bensPage = ben.url();
    await ben.goto("about:blank");
    await press(ann, "Write to ben");
    await ann
      .locator("input[type=file]")
      .setInputFiles({ name: "terms.pdf", mimeType: "application/pdf", buffer: PDF });
    await send(ann, "One logo for 400?");
    const waiting = ann.locator(".conclave-notice[data-kind=waitingForMembers]", { hasText: "ben" });
    await waiting.filter({ hasNotText: /deal-|witness/i }).waitFor();

    await ben.addInitScript(() =>
      new MutationObserver(() => {
        window.wasAsked ||= /wants to talk/.test(document.body?.textContent);
      }).observe(document, { childList: true, subtree: true }),
    );
    await ben.goto(bensPage);
    await waitForCertified(ben, "One logo for 400?");
    await send(ben, "Please send the offer.");
    assert.equal(await ben.evaluate(() => window.wasAsked), false);
    assert.equal(await ben.getByRole("button", { name: "Accept", exact: true }).count(), 0);
    const header = await ben.locator(".conclave-bar").innerText();
    assert.match(header, /ann/);
    assert.doesNotMatch(header, /deal-|witness/i);
    await ben.getByText("Who else can read this?").waitFor();
  });

  test("an offer that is sent again and accepted again is charged once", async () => {
    await waitForCertified(ann, "Please send the offer.");
    for (let round = 0; round < 2; round++) {
      await press(ann, "Send the offer");
      // Use the keyboard, because a card that has just moved ignores clicks.
      await ben.getByRole("button", { name: "Accept the offer", disabled: false }).press("Enter");
      await ann
        .locator("[data-status=certified]", { hasText: `Accepted: ${offer.terms}` })
        .nth(round)
        .waitFor();
    }
    const parts = await eventually("six posts", () => {
      const posts = [...new Map(deliveredPosts().map((post) => [post.hash, post])).values()];
      return posts.length === 6 && posts.slice(2).map(({ from, content }) => [from, server.readOffer(content)]);
    });
    const round = [
      ["user:ann", { kind: "offer", ...offer }],
      ["user:ben", { kind: "acceptance", ...offer }],
    ];
    assert.deepEqual(parts, [...round, ...round]);
    assert.deepEqual(server.provider.charges.splice(0), [[DEAL, 40_000, offer.id]]);
  });

  test("an offer is charged only if its author sent it and the other user accepted exactly its terms", async () => {
    const { provider, offerContent } = server;
    const save = (from, content, dealId = "rules") => server.saveDelivery({ dealId, posts: [{ from, content }] });
    const create = () => server.createOffer("rules", "ann", "A poster", 9_000);
    const sent = create();
    const acceptance = offerContent("acceptance", sent);
    await save("user:ann", offerContent("offer", sent));
    for (const author of ["user:ann", "agent:u-anns-unidentified-device"]) await save(author, acceptance);
    await save("user:ben", acceptance, "another");
    for (const content of [
      offerContent("acceptance", { ...sent, terms: "A poster for 9.00 EUR" }),
      offerContent("acceptance", { ...sent, id: "invented" }),
      [...acceptance, { type: "text", text: "If it is free." }],
      [{ type: "data", value: { ...acceptance[0].value, condition: "It is free." } }],
      [{ type: "data", value: null }],
      [{ type: "text", text: "I accept" }],
    ])
      await save("user:ben", content);
    const unsent = create();
    for (const kind of ["offer", "acceptance"]) await save("user:ben", offerContent(kind, unsent));
    assert.deepEqual(provider.charges, []);

    // The offer arrives after its acceptance, and the first attempt to charge fails.
    provider.isDown = true;
    await assert.rejects(save("user:ann", offerContent("offer", unsent)), /provider is down/);
    provider.isDown = false;
    for (let retry = 0; retry < 2; retry++) await save("user:ann", offerContent("offer", unsent));
    assert.deepEqual(provider.charges, Array(2).fill(["rules", 9_000, unsent.id]));
  });

  test("an offer cannot have an amount that its terms would misstate", () => {
    for (const cents of [9_000.4, -1, 0, Number.NaN, "9000"])
      assert.throws(() => server.createOffer("rules", "ann", "A poster", cents), /positive integer/);
  });

  test("only a user whom the app allows can read the evidence, and every file is a download", async () => {
    const get = (user, query) =>
      server.getEvidence(
        new Request(`${origin}?${new URLSearchParams(query)}`, { headers: { cookie: `session=${user}` } }),
      );
    const { records, files } = await (await get("support", { dealId: DEAL })).json();
    assert.deepEqual([records.length, files], [1, [PDF_HASH]]);
    for (const name of ["", ...records, ...files]) {
      const query = { dealId: DEAL, name };
      for (const user of ["", "eve", "truthy"]) assert.equal((await get(user, query)).status, 404, user);
      await assert.rejects(get("failing", query), /database is down/);
    }
    for (const name of [...records, ...files]) {
      assert.deepEqual(Object.fromEntries((await get("support", { dealId: DEAL, name })).headers), {
        "cache-control": "no-store",
        "content-type": "application/octet-stream",
        "content-disposition": "attachment",
        "content-security-policy": "sandbox",
        "x-content-type-options": "nosniff",
      });
    }
    for (const name of [PDF_HASH, `../${DEAL}/${PDF_HASH}`])
      assert.equal((await get("support", { dealId: "other", name })).status, 404);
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
    assert.deepEqual(takeDeliveries(), []);
  });

  test("deliveries list every attachment that was not kept, in batches", async () => {
    const missing = Array.from({ length: 1_001 }, (_, index) => ({ sha256: String(index), reason: "over-budget" }));
    assert.equal(await probe(first, "record", [], missing), "delivered");
    assert.deepEqual(
      takeDeliveries().map(({ missingFiles }) => missingFiles),
      [missing.slice(0, 1_000), missing.slice(1_000)],
    );
  });

  test("a delivery fails unless the route itself confirms it", async () => {
    for (const status of [500, 200]) {
      replacement = new Response(null, { status });
      assert.match(await probe(first, "record", [post("repeated")]), new RegExp(`responded with ${status}`));
    }
    replacement = undefined;
    assert.equal(await probe(first, "record", [post("repeated")]), "delivered");
  });

  test("a first post that waits for an absent user causes one notice without content, which is retried", async () => {
    await waitForStep("away", "fired");
    const received = notices.filter(({ dealId }) => dealId === "away");
    const notice = { kind: "notice", id: received[0].id, dealId: "away", from: "user:cem", awaited: "user:dana" };
    assert.deepEqual(received, [notice, notice]);
    assert.deepEqual(db.prepare("SELECT * FROM emails WHERE deal = 'away'").all().map(Object.values), [
      [notice.id, "away", "user:cem", "user:dana"],
    ]);
    // Waking the witness repeats the post's event.
    await server.closeDeal("away");
    await server.startDeal("away", ["dana", "cem"]);
    await server.closeDeal("away");
    assert.deepEqual(await probeFirst("away", "steps"), ["set", "fired"]);
  });

  test("closing a deal delivers its last post, and stops both witnesses from waking", async () => {
    await send(ben, "Here is the logo");
    await waitForCertified(ben, "Here is the logo");
    await server.closeDeal(DEAL);
    assert.match(deliveredPosts().at(-1).content[0].text, /Here is the logo/);
    for (const name of await server.witnessNames(DEAL)) assert.equal(await probe(name, "alarmAt"), null);
  });

  test("the support page shows every record of a deal that continued on another device, or none", async () => {
    await server.startDeal(DEAL, ["ann", "ben"]);
    const phone = await openDevice("ann");
    const address = await addressOf(DEAL, phone, "user:ben");
    await phone.send(address, "I never got a logo.");
    await waitForCertified(ben, "I never got a logo.");
    await waitForWitness(DEAL, address, 1);
    await server.closeDeal(DEAL);
    await Promise.all([ann, ben].map((page) => page.context().close()));

    const support = await signIn("support", {}, "/support");
    await support.getByTestId("post").getByText("I never got a logo.").waitFor();
    const [laptops, phones, ...others] = await support.locator(".deal-record").allInnerTexts();
    assert.match(laptops, /One logo for 400\?.*terms\.pdf.*Here is the logo/s);
    assert.match(phones, /I never got a logo/);
    assert.deepEqual(others, []);

    const { records } = await server.listEvidence(DEAL);
    await support.route(
      (url) => url.searchParams.get("name") === records[1],
      (route) => route.fulfill({ status: 502 }),
    );
    await support.reload();
    await support.getByRole("alert").getByText("could not be loaded").waitFor();
    assert.equal(await support.getByTestId("post").count(), 0);

    // An invalid name makes drawing fail, after the record has been loaded and checked.
    await support.route(
      (url) => url.pathname.endsWith("/evidence") && !url.searchParams.has("name"),
      (route) => route.fulfill({ json: { records: [records[0]], files: [], names: { "user:ann": null } } }),
    );
    await support.reload();
    await support.getByRole("alert").getByText("is not a string").waitFor();
    assert.equal(await support.locator(".deal-record").count(), 0);
    await support.context().close();
  });

  test("the support page looks up every member but the deal's witnesses, even if the record names no user", async () => {
    // The witnesses of another deal stand in for devices that the Registry did not identify.
    const support = await signIn("support", { dealId: "other" }, "/support");
    await support.getByText("This deal has no records.").waitFor();
    await support.route("**/evidence?*", async (route) =>
      route.fulfill({ response: await route.fetch({ url: route.request().url().replace("=other", `=${DEAL}`) }) }),
    );
    await support.reload();
    for (const name of await server.witnessNames(DEAL))
      await support.getByText(`The device ${name} could not be looked up`).first().waitFor();
    await support.context().close();
  });

  /** Has the users of one of the `PRINTED` deals exchange nine messages, and closes it. Returns its attachment. */
  async function makeDeal(dealId) {
    const { users, item, texts } = PRINTED[dealId];
    const ids = Object.keys(users);
    await server.startDeal(dealId, ids);
    const devices = await Promise.all(ids.map(openDevice));
    const address = await addressOf(dealId, devices[0], devices[1].user);
    const views = devices.map((device) => conversation(device, address));
    const offered = server.createOffer(dealId, ids[1], item, 40_000);
    const contents = texts.toSpliced(
      5,
      0,
      ...["offer", "acceptance"].map((kind) => server.offerContent(kind, offered)),
    );
    const rowsOf = (view, count) =>
      eventually(`post ${count}`, async () => {
        const { rows } = await view.load();
        return rows.filter(({ status }) => status === "certified").length === count && rows;
      });
    for (const [index, content] of contents.entries()) {
      const view = views[index % 2];
      const files = index === 1 ? [new File([PDF], "terms.pdf", { type: "application/pdf" })] : [];
      await view.send(content, { shown: await rowsOf(view, index), files });
    }
    const rows = await rowsOf(views[0], contents.length);
    await waitForWitness(dealId, address, contents.length);
    await server.closeDeal(dealId);
    return { dealId, devices, file: rows[1].files[0] };
  }

  test("130 days later, with its devices retired and files expired, a deal is grey and prints on one page", async (t) => {
    const deals = await Promise.all(Object.keys(PRINTED).map(makeDeal));
    await closeDevices();
    const laterMs = 130 * 86_400_000;
    await probe("clock", "moveClock", laterMs);
    t.after(setClockBack(-laterMs));

    for (const { dealId, devices, file } of deals) {
      const { users, texts } = PRINTED[dealId];
      for (const [index, user] of Object.keys(users).entries()) {
        const successor = await openDevice(user);
        await retireDevice(successor, devices[index].address);
        await assert.rejects(successor.download(file), { code: "not-found" });
      }
      const page = await signIn("support", { dealId }, "/support");
      assert.equal(await page.locator("[data-verdict]").getAttribute("data-verdict"), "open-ended");
      assert.equal(await page.getByTestId("post").count(), 9);
      const [download] = await Promise.all([
        page.waitForEvent("download"),
        page.getByTestId("attachment").getByRole("link").click(),
      ]);
      assert.deepEqual(fs.readFileSync(await download.path()), PDF);

      const print = (options) =>
        page.pdf({ format: "A4", margin: { top: "15mm", right: "15mm", bottom: "15mm", left: "15mm" }, ...options });
      if (process.env.PRINTOUTS) await print({ path: path.join(process.env.PRINTOUTS, `nextjs-${dealId}.pdf`) });
      await page.emulateMedia({ media: "print" });
      await page.getByTestId("appendix").evaluate((appendix) => appendix.remove());
      assert.equal((await print()).toString("latin1").match(/\/Type \/Page\b/g).length, 1);
      const firstPage = await page.locator("main").innerText();
      const retirements = Object.keys(users).map((user) => `The device of ${user} was retired on`);
      for (const part of [...texts, ...Object.values(users), ...retirements, "terms.pdf"])
        assert.ok(firstPage.includes(part), `${part} is missing from ${firstPage}`);
      assert.doesNotMatch(firstPage, /Warning|Save record|could not be looked up/);
      await page.context().close();
    }
  });
});
