// Runs the example project from docs/own-worker.md against the packed `conclave/worker`, using `conclave/testing`.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { groupId, groupMessage } from "../support/envelopes.mjs";
import { Member, send, takeMessage } from "../support/machine.mjs";
import { root, tool } from "../support/project.mjs";
import { frame, headFrame, request } from "../support/raw_http.mjs";
import { UserMachine, waitForExit, waitUntilServing } from "../support/release.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { encode } from "../support/wire.mjs";

const OPERATOR_TOKEN = "o".repeat(32);
const PUBLISH = "/xmtp.backend.v1.PublishService/Publish";
const SUBSCRIBE = "/xmtp.backend.v1.SubscriptionService/Subscribe";
const HOUR_MS = 3_600_000;
const source = (name) => fs.readFileSync(path.join(root, name), "utf8");
const publish = () =>
  frame(Buffer.from(encode("xmtp.backend.v1.PublishRequest", { envelopes: [groupMessage(groupId(), "hi")] })));
const blockOf = (guide, language) => new RegExp(`^\`\`\`${language}\\n([^]*?)^\`\`\``, "m").exec(source(guide))[1];

const SESSION = `
export const loggedOut = new Set<string>();
export async function userOf(request: Request) {
  const user = /^(?:session=|Bearer )(\\w+)$/.exec(request.headers.get("authorization") ?? request.headers.get("cookie") ?? "")?.[1];
  if (user === "throws") throw new Error("the session store is away");
  return user && !loggedOut.has(user) ? user : undefined;
}`;

/** The source of the guide's Worker, extended with routes that expose its internal state to the tests. */
const PROBED = `
import app, { Shouter as Plain } from "./index";
import { resumeUser, suspendUser } from "conclave/worker";
import { loggedOut } from "./session";
export * from "./index";
export class Shouter extends Plain {
  alarmAt() { return this.ctx.storage.getAlarm(); }
}
const PROBES = {
  "/alarm": (env) => env.Shouter.getByName("shouter").alarmAt(),
  "/logout": (env, user) => loggedOut.add(user).size,
  "/suspend": (env, user, ctx) => suspendUser(user, env, ctx).then(() => "done", String),
  "/resume": (env, user, ctx) => resumeUser(user, env, ctx).then(() => "done", String),
  "/microtask": () => String(queueMicrotask),
  "/stack-limit": () => String(Error.stackTraceLimit),
};
export default {
  async fetch(request, env, ctx) {
    const { pathname, search } = new URL(request.url);
    return pathname in PROBES ? Response.json(await PROBES[pathname](env, search.slice(1), ctx)) : app.fetch(request, env, ctx);
  },
};`;

describe("the backend in an app's own Worker", () => {
  const user = new UserMachine();
  let testing;
  let app;

  before(async () => {
    user.unpack("conclave", "@conclave/client").link("wrangler");
    const config = blockOf("docs/own-worker.md", "jsonc");
    user.write("package.json", '{ "type": "module" }');
    user.write("wrangler.jsonc", config);
    user.write("worker/index.ts", blockOf("docs/own-worker.md", "ts"));
    user.write("worker/session.ts", SESSION);
    user.write("app.test.ts", blockOf("docs/testing.md", "ts"));
    user.write("member.mjs", source("tests/support/member.mjs"));
    user.write("worker/probed.js", PROBED);
    // `startApp` must need neither the build command nor its output, so configure a build that fails.
    const unbuilt = { build: { command: "exit 1" }, assets: { directory: "dist" } };
    user.write("probed.jsonc", JSON.stringify({ ...JSON.parse(config), main: "worker/probed.js", ...unbuilt }));
    user.write(".dev.vars", `CONCLAVE_OPERATOR_TOKEN=${OPERATOR_TOKEN}`);
    testing = await import(pathToFileURL(user.file("node_modules/conclave/testing/index.mjs")));
    app = await testing.startApp({ config: user.file("probed.jsonc") });
  });
  after(async () => {
    await user.stopChildren();
    await app?.stop();
    await user.stop();
  });

  const probe = async (target) => (await app.fetch(target)).json();
  const open = async (options) => {
    const all = JSON.stringify({ url: app.url, store: ":memory:", ...options });
    const member = user.spawn([process.execPath, "member.mjs", all], Member);
    await member.opened;
    return member;
  };
  const codeWith = (headers) =>
    connect(app.url)
      .router.getInstance({}, { headers })
      .then(
        () => "served",
        ({ code }) => code,
      );

  /** Opens a WebSocket that requests the `conclave.calls` subprotocol, which carries RPCs over the socket. */
  async function openSocket(t, headers) {
    const socket = new WebSocket(app.url.replace("http", "ws") + SUBSCRIBE, {
      protocols: ["conclave.calls", "grpc-web"],
      headers,
    });
    t.after(() => socket.close());
    const messages = [];
    socket.binaryType = "arraybuffer";
    socket.onmessage = ({ data }) => messages.push(Buffer.from(data).toString("latin1"));
    const closed = new Promise((resolve) => (socket.onclose = ({ code }) => resolve(code)));
    await once(socket, "open");
    socket.send(headFrame({}));
    return {
      closed,
      greeting: () => until("the greeting", () => messages[0]),
      publish: () => socket.send(Buffer.concat([headFrame({ id: 1, path: PUBLISH }), publish()])),
    };
  }

  test("passes non-Conclave paths through to the app, and does not patch globals", async () => {
    const health = "/grpc.health.v1.Health/Check";
    for (const target of ["/", "/verify/", "/metrics", health, `/conclaves${health}`, "/conclave/", "/conclave/docs/"])
      assert.equal(await (await app.fetch(target)).text(), "Your app", target);
    assert.match(await probe("/microtask"), /\[native code\]/);
    assert.equal(await probe("/stack-limit"), "10");
  });

  test("serves the verification page with its Content Security Policy and no links into the app", async () => {
    const response = await app.fetch("/conclave/verify/");
    assert.equal(response.headers.get("content-security-policy"), "frame-ancestors 'none'");
    const page = await response.text();
    const original = user.read("node_modules/conclave/dist/site/verify/index.html");
    const guarded = (html) => html.match(/<meta http-equiv[^>]+>|<script[^]*?<\/script>|<style[^]*?<\/style>/g);
    assert.match(page, /default-src 'none'/);
    assert.ok(guarded(page).join() === guarded(original).join(), "the policy, the script and the style are unchanged");
    assert.doesNotMatch(page, /href="\//);
    assert.equal((await app.fetch("/conclave/verify/", { method: "POST" })).status, 405);
  });

  test("rejects the app's cookie from other origins, and ignores a forged caller header", async () => {
    const cookie = "session=dana";
    assert.equal(await codeWith({ cookie, origin: app.origin }), "served");
    assert.equal(await codeWith({ cookie }), "served");
    for (const origin of ["https://evil.example", "http://127.0.0.1:1", "null"])
      assert.equal(await codeWith({ cookie, origin }), Code.PermissionDenied, origin);
    assert.equal(await codeWith({}), Code.Unauthenticated);
    assert.equal(await codeWith({ "conclave-own-agent": "shouter", host: "conclave.invalid" }), Code.Unauthenticated);
  });

  test("the Worker's own agent registers its name, sleeps, and wakes up on a user's post", async () => {
    assert.equal(await probe("/api/shouter"), "agent:shouter");
    const erin = await open({ credential: "erin" });
    await until(
      "the agent to sleep",
      async () => (await probe("/alarm")) > Date.now() + HOUR_MS,
      4 * DEFAULT_DEADLINE_MS,
    );
    await erin.run(send, ["agent:shouter", "wake up"]);
    assert.equal(await erin.run(takeMessage), "WAKE UP");
  });

  test("a post sent through a conversation view reaches the other user and appears in a valid export", async () => {
    const [uma, vic] = await Promise.all([open({ credential: "uma" }), open({ credential: "vic" })]);
    const address = await uma.run(async (endpoint, _, { addressWith, conversation }) => {
      const address = await addressWith(endpoint, ["user:vic"]);
      await conversation(endpoint, address).send("hello");
      return address;
    });
    assert.equal(await vic.run(takeMessage), "hello");
    const exported = async (endpoint, address) => ({
      text: await (await endpoint.export(address)).text(),
      key: await endpoint.registryKey(),
    });
    const { verify } = await import(pathToFileURL(user.file("node_modules/@conclave/client/dist/verify.js")));
    await until("the post to be in a valid export", async () => {
      const { text, key } = await uma.run(exported, address);
      const { signaturesValid, posts } = await verify(new Blob([text]), key);
      return signaturesValid && posts.length === 1;
    });
  });

  test("a file uploaded under the path prefix can be downloaded by another user", async () => {
    const [gina, hans] = await Promise.all([open({ credential: "gina" }), open({ credential: "hans" })]);
    const part = await gina.run((endpoint) => endpoint.attach(new File(["the quote"], "quote.txt")));
    const read = async (endpoint, file, { readFiles }) => (await endpoint.download(readFiles([file])[0])).text();
    assert.equal(await hans.run(read, part), "the quote");
  });

  test("rejects cross-origin use of the cookie in simple requests, file requests and WebSockets", async (t) => {
    const headers = { cookie: "session=dana", origin: "https://evil.example" };
    const simple = { ...headers, "content-type": "text/plain; format=grpc-web" };
    const body = Buffer.concat([headFrame({}), publish()]);
    assert.equal((await request(app.origin, `/conclave${PUBLISH}`, { headers: simple, body })).status, 403);
    for (const method of ["GET", "PUT"]) {
      const answer = await request(app.origin, `/conclave/files/${"a".repeat(64)}`, { method, headers });
      assert.equal(answer.status, 403, method);
    }
    const { closed } = await openSocket(t, headers);
    assert.equal(await closed, 4_000 + Code.PermissionDenied);
  });

  test("a cookie-authenticated WebSocket refuses RPCs unless its client promises to confirm the login", async (t) => {
    const socket = await openSocket(t, { cookie: "session=fred", origin: app.origin });
    assert.match(await socket.greeting(), /calls:stop\r/);
    socket.publish();
    assert.notEqual(await socket.closed, 1_000);
    await probe("/logout?fred");
    assert.equal(await codeWith({ cookie: "session=fred" }), Code.Unauthenticated);
  });

  test("a call fails if `authenticate` throws or returns an invalid user, and the failure is logged", async () => {
    assert.equal(await codeWith({ cookie: "session=throws" }), Code.Unavailable);
    assert.equal(await codeWith({ cookie: `session=${"x".repeat(257)}` }), Code.Internal);
    await until("the log line", () => app.logs().some((line) => line.includes("`authenticate` failed")));
  });

  test("suspendUser() blocks a user's calls until resumeUser() is called", async () => {
    assert.match(await probe("/suspend?ida"), /TypeError: a user's address/);
    assert.match(await probe(`/suspend?user:${"x".repeat(257)}`), /256/);
    assert.equal(await probe("/suspend?user:ida"), "done");
    assert.equal(await codeWith({ cookie: "session=ida" }), Code.PermissionDenied);
    assert.equal(await probe("/resume?user:ida"), "done");
    assert.equal(await codeWith({ cookie: "session=ida" }), "served");
  });

  test("`conclave operate` finds the backend with or without its path, and a user's cookie is rejected", async () => {
    user.env.CONCLAVE_OPERATOR_TOKEN = OPERATOR_TOKEN;
    assert.equal(JSON.parse(await user.run(0, "operate", "status", "--json", "--url", `${app.url}/`)).serving, true);
    const status = await user.run(0, "operate", "status", "--url", app.origin);
    assert.ok(status.includes(` at ${app.url},`));
    assert.match(status, /^Credentials +the app's login/m);
    assert.match(
      await user.run(1, "operate", "status", "--url", `${app.origin}/api`),
      /check the address and its path/,
    );
    const asUser = { method: "POST", headers: { cookie: "session=dana" }, body: "{}\n" };
    assert.equal((await app.fetch("/conclave/operator/status", asUser)).status, 401);
  });

  test("with anonymous access, a stranger cannot claim the Worker agent's name before its first use", async () => {
    const fresh = await testing.startApp({
      config: user.file("wrangler.jsonc"),
      vars: { CONCLAVE_ALLOW_ANONYMOUS: "true" },
    });
    try {
      await assert.rejects(open({ url: fresh.url, name: "shouter" }), { code: "not-admitted" });
      assert.equal(await (await fresh.fetch("/api/shouter")).json(), "agent:shouter");
    } finally {
      await fresh.stop();
    }
    assert.match(source("apps/cli/init/templates/chat/wrangler.jsonc"), /^ +"CONCLAVE_REGISTRY_POLICY": "token"/m);
  });

  test("the guide's `wrangler dev` command accepts the local origin for an app with a custom domain", async () => {
    const routes = [{ pattern: "app.example.org", custom_domain: true }];
    user.write("routed.jsonc", JSON.stringify({ ...JSON.parse(user.read("wrangler.jsonc")), routes }));
    Object.assign(user.env, { WRANGLER_SEND_METRICS: "false", CLOUDFLARE_CF_FETCH_ENABLED: "false" });
    const [, words] = /`wrangler (dev --\S+)`/.exec(source("docs/own-worker.md"));
    const flags = "--config routed.jsonc --ip 127.0.0.1 --port 0 --inspector-port 0";
    const origin = await waitUntilServing(user.shell(`node node_modules/wrangler/bin/wrangler.js ${words} ${flags}`));
    await connect(`${origin}/conclave`).router.getInstance({}, { headers: { cookie: "session=dana", origin } });
    await user.stopChildren();
  });

  test("the example test in docs/testing.md passes, and its process exits", async () => {
    assert.match(await waitForExit(user.spawn([process.execPath, "--test", "app.test.ts"])), /pass 1/);
  });

  test("the code in docs/own-worker.md and docs/testing.md passes type checking", async () => {
    user.link("@types/node").link("@cloudflare/workers-types");
    user.write("env.d.ts", 'interface Env { Shouter: DurableObjectNamespace<import("./worker/index").Shouter> }');
    const common = { strict: true, noEmit: true, target: "esnext", module: "preserve" };
    for (const [files, options] of [
      [["env.d.ts", "worker/index.ts"], { types: ["@cloudflare/workers-types"], lib: ["esnext"], skipLibCheck: true }],
      [["app.test.ts"], { types: ["node"] }],
    ]) {
      user.write("tsconfig.json", JSON.stringify({ files, compilerOptions: { ...common, ...options } }));
      await waitForExit(user.spawn([process.execPath, tool("tsc")]));
    }
  });

  test("startBackend() starts a standalone backend, or reports which variable is invalid", async () => {
    const backend = await testing.startBackend();
    try {
      await connect(backend.url).router.getInstance({});
    } finally {
      await backend.stop();
    }
    await backend.stop();
    assert.equal((await expectFailure(() => connect(backend.url).router.getInstance({}))).code, Code.Unavailable);
    await assert.rejects(
      testing.startBackend({ vars: { CONCLAVE_SHARDS: "0" } }),
      /is not serving[^]*CONCLAVE_SHARDS: /,
    );
    await assert.rejects(testing.startApp({ variables: {} }), /no option `variables`/);
  });
});
