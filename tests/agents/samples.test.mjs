// Turns every JavaScript or TypeScript code block in the guides into a test, so that a new block cannot go untested.
// Each block is checked in one of three ways:
//
// - If its fence names a file, as in "```ts worker/index.ts", the block must be an excerpt of that file in one of
//   `EXAMPLES`.
// - If `SCRIPTS` names another test for it, that test runs it.
// - Otherwise it runs here as written, with an open `endpoint`. If it needs more setup or never terminates, add a
//   script for it to `SCRIPTS`.
//
// The blocks of a page run in order and may depend on earlier ones. The network link has no simulated latency, because
// this tests the samples and not the client.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, afterEach, before, describe, test } from "node:test";
import { groupId, privateMessage } from "../support/envelopes.mjs";
import { texts } from "../support/machine.mjs";
import { operate, OPERATOR } from "../support/operator.mjs";
import { root } from "../support/project.mjs";
import { SampleFixture } from "../support/sample_fixture.mjs";
import { LOCAL_URL, read, readSamples, findSample } from "../support/samples.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY } from "../support/users.mjs";

const PAGES = fs.globSync(["README.md", "docs/*.md", "{web-client,apps/*,examples,examples/*}/README.md"], {
  cwd: root,
});

/** The folders from which code blocks are excerpted, each mapped to the test file that runs its code. */
const EXAMPLES = {
  "apps/cli/init/templates": "release/quick_start",
  "examples/nextjs": "release/nextjs",
  "examples/auction": "agents/object_timers",
  "examples/grpc-web": "agents/examples",
  "examples/xmtp-hello": "xmtp/guide",
};

/** The user that `endpoint` is opened as, for the pages that do not use Alice. */
const SPEAKERS = {
  "docs/conversations.md": "user:fay",
  "docs/login.md": "user:erin@example.org",
};

const DANA = "user:dana@example.org";

const stage = new SampleFixture();
let app, bob;

const hasText = (reader, address, text) => until(text, async () => (await texts(reader, address)).includes(text));
/** Waits until a sample has opened its own endpoint. */
const itsEndpoint = () => until("the sample's endpoint", () => stage.opened[0]);

/** Creates a conversation with `other` that has one certified post, and returns its view. */
async function dealOf(endpoint, other) {
  const deal = app.conversation(endpoint, await app.addressWith(endpoint, [other.user]));
  await deal.send("5 Million?");
  await until("the offer", async () => (await deal.load()).rows[0]?.status === "certified");
  return deal;
}

const certifiesOffer = (code, scope) => stage.run(code, scope).then(() => stage.prints(/5 million.*certified/));

/**
 * Runs a sample whose loop prints Bob's messages to Alice. Sends two messages, because the second is delivered only
 * after the first is acknowledged.
 */
const printsMessages = (code, scope) =>
  stage.runDuring(code, scope, async () => {
    for (const text of [crypto.randomUUID(), crypto.randomUUID()]) {
      await bob.send("agent:alice", text);
      await stage.prints(new RegExp(text));
    }
  });

/**
 * Custom handling of code blocks, keyed by page and then by a string that occurs in exactly one block of that page.
 * Each value is either a function that runs the block and checks its effect, or the file and name of another test that
 * runs it.
 */
const SCRIPTS = {
  "README.md": {
    "function Inbox": ["browser/shown_code", "the README's inbox shows posts as unread"],
    "alice.export": ["agents/readme", "the README's two programs talk"],
    "serve(bob": ["agents/readme", "the README's two programs talk"],
  },
  "docs/agents.md": {
    "clerk.db": (code) =>
      stage.runDuring(code, {}, async () => {
        await bob.send((await itsEndpoint()).address, "hello");
        await hasText(bob, "agent:clerk", "agent:bob said: hello");
      }),
  },
  "docs/ask.md": {
    createServer: ["release/assistant", "the guide's refund example yields a receipt"],
    defineAction: ["release/assistant", "the guide's refund example yields a receipt"],
  },
  "docs/away.md": {
    "endpoint.settled": async (code, scope) => {
      await stage.run(code, scope);
      await hasText(bob, "agent:alice", "Call me when you land");
    },
  },
  "docs/errors.md": {
    "unknown-agent": async (code, scope) => {
      const invited = [];
      const functions = { invite: (name) => invited.push(name), later: assert.fail };
      await stage.run(code.replace("agent:bob", "agent:nobody"), { ...scope, ...functions });
      assert.deepEqual(invited, ["bob"]);
    },
  },
  "docs/conversations.md": {
    addressWith: certifiesOffer,
    changedRows: async (code, { endpoint }) => {
      const ida = await stage.open("user:ida");
      await stage.run(code, { endpoint, deal: await dealOf(endpoint, ida) });
      await hasText(ida, endpoint.address, "Yes");
    },
    "deal.export": async (code, { endpoint }) => {
      const deal = await dealOf(endpoint, await stage.open("user:gus"));
      const file = (await stage.run(code, { deal }))("file");
      assert.deepEqual(file.missing, []);
      assert.match(await file.text(), /5 Million/);
    },
  },
  "docs/evidence.md": {
    "report.verdict": async (code, { alice }) => {
      await alice.send("agent:bob", "Do you agree?");
      await bob.send("agent:alice", "Yes");
      const file = await alice.export("agent:bob", { confirm: true });
      const { fingerprintOf } = await stage.load("@conclave/client/verify");
      await stage.run(code, { file, fingerprint: await fingerprintOf(await alice.registryKey()) });
      await stage.prints(/\d+ no-context /);
    },
  },
  "docs/files.md": {
    "link.click": (code, scope) => {
      const clicked = Promise.withResolvers();
      const link = { click: () => clicked.resolve(link.download) };
      const page = { confirm: () => true, alert: assert.fail, document: { createElement: () => link } };
      return stage.runDuring(code, { ...scope, ...page }, async () => {
        await bob.send("agent:alice", [await bob.attach(new File(["signed"], "reply.txt"))]);
        assert.equal(await clicked.promise, "reply.txt");
        assert.equal(await (await fetch(link.href)).text(), "signed");
      });
    },
  },
  "docs/keys.md": {
    "Endpoint.transferIn": async (code) => {
      const scope = {
        endpoint: await stage.open("mover"),
        name: "mover",
        passphrase: "five words that nobody guesses",
      };
      assert.equal((await stage.run(code, scope))("moved").address, "agent:mover");
    },
  },
  "docs/login.md": {
    withCookie: async (code) => {
      await stage.run(code, { accessToken: () => loginToken("dana@example.org") });
      await stage.prints(/^user:dana@example.org agent:u-/);
    },
    "Retire the device of": async (code, scope) => {
      const phone = await stage.open(scope.endpoint.user, { storageName: "Erin's phone" });
      await app.listDevices(scope.endpoint, phone.user, { maxAgeMs: 0 });
      await stage.run(code, { ...scope, confirm: () => true });
      assert.equal((await app.deviceOf(scope.endpoint, phone.address)).state, "retired");
    },
    "signOut(device)": async (code) => {
      let logouts = 0;
      await stage.run(code, { endSession: async () => void (logouts += 1) });
      assert.equal(logouts, 1);
    },
    "Does Dana see": async (code) => {
      const endpoint = await stage.open("careful", { newDevices: "ask" });
      const accepted = async () =>
        (await app.listDevices(endpoint, DANA, { maxAgeMs: 0 })).every((one) => one.isAccepted);
      await accepted();
      await stage.open(DANA, { storageName: "Dana's phone" });
      assert.equal(await accepted(), false);
      await stage.run(code, { endpoint, confirm: (question) => /\d{5}/.test(question) });
      assert.equal(await accepted(), true);
    },
  },
  "docs/messages.md": {
    "takeOver: true": printsMessages,
    "function agree": async (code, scope) => {
      const agree = (await stage.run(code, scope))("agree");
      await bob.send("agent:alice", "Agreed?");
      for await (const { message } of scope.endpoint.messages()) return agree(message);
    },
    "function confirm": async (code, scope) => {
      const confirm = (await stage.run(code, scope))("confirm");
      const order = { address: bob.address, ...(await bob.send("agent:alice", "Ten chairs")) };
      assert.deepEqual(await confirm(order), await confirm(order));
    },
    signaturesNeeded: (code, scope) =>
      stage.runDuring(code, scope, async () => {
        await scope.endpoint.send("agent:bob", "Follow me");
        await stage.prints(/ certified 2 of 2 signed/);
      }),
  },
  "docs/names.md": {
    admissionToken: async (code) => {
      const { token } = await operate(stage.url, "admission-token", "invited");
      await stage.run(code.replace("alice", "invited"), { admissionToken: token });
    },
  },
  "docs/nextjs.md": {
    "<Conclave": ["release/nextjs", "the partner is not asked to accept the conversation"],
    "await startDeal": ["release/nextjs", "the partner is not asked to accept the conversation"],
    saveDelivery: ["release/nextjs", "an offer that is sent again and accepted again is charged once"],
    saveNotice: ["release/nextjs", "a first post that waits for an absent user causes one notice"],
  },
  "docs/operations.md": {
    routeCommands: async (code) => {
      const call = await stage.startObject(
        "operator",
        `${code}
        import { AgentObject } from "@conclave/client/cloudflare";
        class Sample extends AgentObject {
          async erase(secret, token) {
            const headers = { authorization: "Bearer " + token, "content-type": "application/json" };
            const body = JSON.stringify({ user: "user:nobody", devices: [] });
            const request = new Request("https://app.example/conclave/agent-operator/erase", { method: "POST", headers, body });
            return (await routeCommands(request, { Shouter: this.env.AGENT, CONCLAVE_OPERATOR_TOKEN: secret })).status;
          }
        }`,
      );
      const secret = OPERATOR.CONCLAVE_OPERATOR_TOKEN;
      assert.equal(await call("erase", secret, "a guess"), 401);
      assert.equal(await call("erase", secret, secret), 200);
    },
  },
  "docs/own-worker.md": {
    routeConclave: [
      "release/own_worker",
      "the Worker's own agent registers its name, sleeps, and wakes up on a user's post",
    ],
    "Time for the report": async (code) => {
      const call = await stage.startObject(
        "clock",
        `import { withContext } from "@conclave/client";
        import { AgentObject } from "@conclave/client/cloudflare";
        class Sample extends AgentObject { ${code} }`,
      );
      const remind = () => call("remind", "agent:bob", "monday", null);
      assert.deepEqual(await remind(), await remind());
      await hasText(bob, "agent:clock", "Time for the report");
    },
  },
  "docs/privacy.md": {
    'accept: "none"': (code) =>
      stage.runDuring(code.replace('"alice"', '"wary"'), { confirm: () => true }, async () => {
        await (await stage.partner("carol")).send((await itsEndpoint()).address, "May I?");
      }),
  },
  "docs/push.md": {
    handleNotificationClick: async (code, { alice }) => {
      const listeners = {};
      const shown = [];
      await alice.accept("agent:bob");
      await alice.close();
      await bob.send("agent:alice", "Wake up", { until: "stored" });
      await bob.settled({ quietMs: 0 });
      globalThis.clients = { matchAll: async () => [] };
      globalThis.registration = {
        scope: "https://app.example/",
        getNotifications: async () => [],
        showNotification: async (_title, { body }) => shown.push(body),
      };
      const self = { addEventListener: (type, listener) => (listeners[type] = listener) };
      await stage.run(code.replace("name:", `store: ":memory:", credential: "${PROGRAM_KEY}", name:`), { self });
      await listeners.push({ data: null, waitUntil() {} });
      assert.ok(shown.includes("Wake up"), shown.join());
      assert.equal(typeof listeners.notificationclick, "function");
    },
    "function onClick": async (code) => {
      const endpoint = await stage.open("subscriber");
      const target = stage.receiver.subscription();
      const subscribe = async () => ({ endpoint: target.endpoint, getKey: (name) => target[name] });
      const ready = { scope: "https://app.example/", pushManager: { getSubscription: async () => null, subscribe } };
      const navigator = { serviceWorker: { register() {}, ready } };
      const Notification = { requestPermission: () => "granted" };
      await (await stage.run(code, { endpoint, navigator, Notification }))("onClick")();
      await until("push to be on", () => endpoint.state.push);
    },
    "/my-login/token": async (code) => {
      const fetch = async () => new Response(await loginToken("dana@example.org"));
      const { Endpoint } = await stage.load("@conclave/client");
      assert.equal((await Endpoint.open((await stage.run(code, { fetch }))("options"))).user, DANA);
    },
    "function visit": async (code) => {
      const webhook = stage.receiver.webhook();
      const brief = code.replace("https://bot.example/wake", webhook.url).replace("quietMs: 10_000", "quietMs: 0");
      await (await stage.run(brief, { signingKey: webhook.signingKey }))("visit")();
      await bob.send("agent:bot", "Wake up", { until: "stored" });
      await until("the webhook", () => webhook.payloads.length > 0);
    },
  },
  "docs/react.md": {
    "function App": ["browser/shown_code", "the guide's app works in StrictMode"],
    "function WriteTo": ["browser/shown_code", "the guide's WriteTo button selects the conversation"],
    "function GermanChat": ["browser/shown_code", "the guide's chat can be translated and restyled"],
    "function Transcript": ["browser/shown_code", "the README's inbox shows posts as unread"],
  },
  "docs/testing.md": { startApp: ["release/own_worker", "the example test in docs/testing.md passes"] },
  "docs/vite.md": {
    listenForPush: ["release/vite_guide", "an offline seller gets push notifications"],
    "function Messages": ["release/vite_guide", "an offline seller gets push notifications"],
  },
  "docs/troubleshooting.md": {
    "logger: console": (code) => stage.run(code).then(() => stage.prints(/own post certified conversation=agent:bob/)),
  },
  "web-client/README.md": {
    "takeOver: true": printsMessages,
    TestEnvironment: ["agents/runners", "the package works under Jest"],
    "Backend.connect": async (code) => {
      const group = groupId();
      // The sample loops forever, so stop it by throwing when it logs its first line.
      const log = (sequenceId) => assert.fail(`printed ${sequenceId}`);
      const scope = { groupId: group, mlsMessage: privateMessage(group, [1]), console: { log } };
      await assert.rejects(stage.run(code.replace('"token"', `"${PROGRAM_KEY}"`), scope), /printed \d+/);
    },
  },
};

/** Asserts that a code block occurs in the file that its fence names, ignoring indentation. */
function assertCut({ label, code }) {
  const flat = (text) => text.replace(/^ +/gm, "");
  const files = Object.keys(EXAMPLES).flatMap((folder) => fs.globSync(`${folder}/**/*.{js,jsx,ts,tsx}`, { cwd: root }));
  const isSource = (file) => file.endsWith(`/${label}`) && flat(read(file)).includes(flat(code));
  assert.ok(files.some(isSource), `no example's ${label} has this code:\n${code}`);
}

describe("code samples in the guides", () => {
  before(async () => {
    await stage.start();
    app = await stage.load("@conclave/client/app");
    const others = ["carol", "dave", "witness-a", "witness-b", DANA, "user:ann", "user:ben"];
    for (const who of ["bob", ...others]) await stage.partner(who);
    bob = await stage.partner("bob");
    await (await stage.open("alice")).send("agent:bob", "hello");
    await stage.clear();
  });
  afterEach(() => stage.clear());
  after(() => stage.stop());

  for (const page of PAGES.sort()) {
    for (const sample of readSamples(page)) {
      const { code, label, line } = sample;
      test(`${page}:${line}`, { timeout: 2 * DEFAULT_DEADLINE_MS }, async () => {
        if (label) return assertCut(sample);
        const [, script = (...args) => stage.run(...args)] =
          Object.entries(SCRIPTS[page] ?? {}).find(([words]) => code.includes(words)) ?? [];
        if (Array.isArray(script)) {
          const source = read(`tests/${script[0]}.test.mjs`);
          return assert.ok(source.includes(`test("${script[1]}`) && source.includes(`"${page}"`), script.join(": "));
        }
        const endpoint = code.includes("Endpoint.open(") ? undefined : await stage.open(SPEAKERS[page] ?? "alice");
        await script(code, { endpoint, alice: endpoint, bob });
      });
    }
  }
});

test("each `SCRIPTS` entry matches one code block, and each example is used by its test file", () => {
  for (const page in SCRIPTS) for (const words in SCRIPTS[page]) findSample(page, words);
  for (const [folder, file] of Object.entries(EXAMPLES)) {
    // The starter's test gets its files from `conclave init`, so look for `--template` instead of the folder.
    assert.ok(read(`tests/${file}.test.mjs`).includes(folder.startsWith("examples/") ? folder : "--template"), file);
  }
});

// The URL in the samples needs a standalone backend. An app uses the same port, but serves its backend under /conclave.
test("each page with a sample that needs a standalone backend links to the setup instructions", () => {
  for (const page of PAGES.filter((page) => readSamples(page).some(({ code }) => code.includes(`"${LOCAL_URL}"`))))
    assert.match(read(page), /quick-start\.md#run-a-standalone-backend/, page);
});
