// Tests `Approvals` through the starter in workerd, with the refund action that docs/ask.md adds. Only the tests of
// honest approvals use a slow network link, because in the others each step waits for the previous one.

import assert from "node:assert/strict";
import http from "node:http";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Endpoint, readContent, withContext } from "../../target/client-package/dist/node.js";
import { conversation, retireDevice, withDisplay } from "../../target/client-package/dist/app.js";
import { checkExport, fingerprintOf } from "../../target/client-package/dist/verify.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { listen } from "../support/listen.mjs";
import { Relay } from "../support/relay.mjs";
import { findSample } from "../support/samples.mjs";
import { templateWorker } from "../support/template_worker.mjs";
import { until } from "../support/until.mjs";

const ASSISTANT = "agent:assistant";
const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const OPERATOR_TOKEN = "o".repeat(43);
const VARIABLES = {
  STAND_IN_LOGIN: "local",
  CONCLAVE_IDENTIFIER: "starter.example.org",
  CONCLAVE_REGISTRY_POLICY: "token",
  CONCLAVE_LIMITS_FACTOR: "100",
  CONCLAVE_OPERATOR_TOKEN: OPERATOR_TOKEN,
};

/** The request handler of the shop in docs/ask.md, which knows the purchase A-1001. */
const { default: guideShop } = await import(
  `data:text/javascript,${encodeURIComponent(
    findSample("docs/ask.md", "createServer")
      .replace("createServer(", "export default (")
      .replace(/\.listen\(.*\)/, ""),
  )}`
);

/**
 * The fake shop's purchases by number. The shop answers a refund request with the purchase's `status`, or hangs if that
 * is `undefined`.
 */
const purchases = new Map();
const shop = http.createServer((request, response) => {
  if (request.url.includes("A-1001")) return guideShop(request, response);
  const purchase = purchases.get(request.url.split("/")[2]);
  if (request.method === "GET") return response.end(JSON.stringify({ user: purchase.user, euros: 80 }));
  purchase.attempts += 1;
  purchase.response = response;
  if (purchase.status) response.writeHead(purchase.status).end();
});

const objects = new AgentObjects();
const folder = temporaryFolder();
const call = (...args) => objects.call("assistant", ...args);
let shopUrl;
let worker;
before(async () => {
  shopUrl = await listen(shop);
  worker = templateWorker(["chat"], shopUrl);
  await objects.listen();
  await objects.start(VARIABLES, worker.entry, "Assistant");
  await call("start");
});
after(async () => {
  shop.close().closeAllConnections();
  worker.remove();
  await objects.stop().finally(() => folder.remove());
});

const loginOf = (user) => ({ cookie: `stand-in-user=${user.replace("user:", "")}` });

function deviceOf(name, { url } = objects) {
  const store = path.join(folder.path, crypto.randomUUID());
  return Endpoint.open({ url: `${url}/conclave`, store, headers: loginOf(`${name}@example.org`) });
}

const get = ({ user }, route) => fetch(`${objects.url}/api/orders${route}`, { headers: loginOf(user) });
const ordersOf = async (device) => (await (await get(device, "")).json()).orders;
const statusesOf = async (device) => (await ordersOf(device)).map(({ status }) => status);
const questionsOf = ({ user }) => `question:${encodeURIComponent(user)}:`;

async function reportOn(device, { hash }) {
  const receipt = await (await get(device, `/receipt?order=${hash}`)).blob();
  return checkExport(receipt, { key: await fingerprintOf(await device.registryKey()) });
}

/**
 * Sends a post whose context says that it replies to `to`, and that `to` is the last post its author saw. If `to` is
 * omitted, the context says that the author saw no posts. `context` overrides individual fields.
 */
function send(device, text, to, context) {
  const seen = to ? { after: to.hash, replyTo: to.hash } : { after: null };
  return device.send(to?.address ?? ASSISTANT, withContext(text, { at: Date.now(), ...seen, ...context }));
}

/** Waits for the assistant's first reply to `request` whose text matches `pattern`. */
function replyTo(device, request, pattern = /./, address = ASSISTANT) {
  return until(`a reply that matches ${pattern}`, async () => {
    const { entries } = await device.history(address, { last: 50 });
    return entries
      .filter(({ author }) => author === ASSISTANT)
      .map(({ hash, content }) => ({ hash, address, request, ...readContent(content) }))
      .find(({ text, context }) => context.replyTo === request.hash && pattern.test(text));
  });
}

const say = async (device, text, to, context) =>
  replyTo(device, await send(device, text, to, context), /./, to?.address);

/**
 * Creates a purchase whose refund request gets the HTTP status `status`, and asks the assistant to propose that refund.
 */
async function proposeRefund(device, status) {
  const number = `A-${purchases.size}`;
  const purchase = { user: device.user, status, attempts: 0 };
  purchases.set(number, purchase);
  return { purchase, proposal: await say(device, `refund ${number} 20`) };
}

async function approveRefund(device, status) {
  const { purchase, proposal } = await proposeRefund(device, status);
  return { purchase, yes: await send(device, "Yes", proposal) };
}

/**
 * Backdates the order that the post `yes` approved by `ageMs` and retries it, then waits for a reply to `yes` that
 * matches `pattern`.
 */
async function retryLater(device, yes, ageMs, pattern) {
  await until("the order", async () => (await ordersOf(device)).some(({ id }) => id === yes.hash));
  await call("ageOrder", yes.hash, ageMs);
  return replyTo(device, yes, pattern);
}

const assertChatWorks = async (device) => assert.match((await say(device, "still there?")).text, /your 2 words/);

test("`Approvals` rejects invalid options, and a second instance in one agent", async () => {
  assert.match(await call("addApprovals", { concurrency: 0 }), /`concurrency` must be a positive integer, got 0/);
  assert.match(await call("addApprovals", { labels: {} }), /unknown option `labels`/);
  assert.match(await call("addApprovals", {}), /only one `Approvals`/);
});

describe("the starter assistant's proposals", () => {
  test("an action runs only when the requesting user replies Yes to its proposal, and only once", async () => {
    await using ann = await deviceOf("ann");
    await using ben = await deviceOf("ben");
    const proposal = await say(ann, "order a pizza");
    await say(ben, "order a yacht");
    for (const text of ["Yes", "No"]) assert.match((await say(ben, text, proposal)).text, /does not answer one of my/);
    assert.match((await say(ann, "Yes")).text, /press a button/);
    await say(ann, "Yes", { ...proposal.request, address: ASSISTANT });
    await say(ann, "Yes, if it is free", proposal);
    assert.deepEqual([...(await ordersOf(ann)), ...(await ordersOf(ben))], []);

    await call("repeatNext");
    const done = await say(ann, "Yes", proposal);
    assert.deepEqual([done.text, done.data], ["Done: Order a pizza", [{ order: done.request.hash, status: "done" }]]);
    assert.match((await say(ann, "Yes", proposal)).text, /already answered/);
    assert.deepEqual(await statusesOf(ann), ["done"]);
    assert.equal(objects.log.split(`Placed the order ${done.request.hash}`).length, 2);
  });

  test("a Yes places no order if the proposal was replaced, declined, or is over a day or 20 posts old", async () => {
    await using cem = await deviceOf("cem");
    const replaced = await say(cem, "order tea");
    const declined = await say(cem, "order coffee");
    assert.equal((await call("stored", questionsOf(cem))).length, 1);
    assert.match((await say(cem, "Yes", replaced)).text, /^A newer question has replaced/);
    assert.match((await say(cem, "No", declined)).text, /will not/);
    assert.match((await say(cem, "Yes", declined)).text, /already answered/);
    const old = await say(cem, "order milk");
    await call("ageQuestion", questionsOf(cem), 25 * HOUR_MS);
    assert.match((await say(cem, "Yes", old)).text, /more than a day old/);
    const distant = await say(cem, "order juice");
    for (let exchanges = 0; exchanges < 10; exchanges++) await say(cem, "hm");
    assert.match((await say(cem, "No problem, thanks")).text, /your 3 words/);
    assert.match((await say(cem, "Yes", distant)).text, /^Too much has been said/);
    assert.deepEqual(await ordersOf(cem), []);
  });

  test("a Yes places no order if the action's description has changed since the proposal", async (t) => {
    await using cyd = await deviceOf("cyd");
    const proposal = await say(cyd, "order tea");
    await call("reword");
    t.after(() => call("undo"));
    assert.match((await say(cyd, "Yes", proposal)).text, /^The app has changed/);
    assert.deepEqual(await ordersOf(cyd), []);
  });

  test("a handler that has timed out neither replaces a proposal nor places an order", async () => {
    await using cas = await deviceOf("cas");
    const proposal = await say(cas, "order tea");
    for (const [text, to] of [["order coffee"], ["Yes", proposal]]) {
      await call("abandonNext");
      assert.equal((await say(cas, text, to)).text, "rejected");
    }
    assert.deepEqual(await ordersOf(cas), []);
    assert.equal((await say(cas, "Yes", proposal)).text, "Done: Order tea");
  });

  test("nothing is proposed in a group", async () => {
    await using laptop = await deviceOf("deb");
    await using phone = await deviceOf("deb");
    const address = `group:${[laptop.name, phone.name, "assistant"].sort().join()}`;
    const { text, data } = await replyTo(laptop, await laptop.send(address, "order tea"), /./, address);
    assert.match(text, /only in a direct conversation/);
    assert.deepEqual([data, await call("stored", questionsOf(laptop))], [[], []]);
  });

  test("nothing is proposed to a program", async (t) => {
    await using bot = await deviceOf("bot");
    await call("setProgram", true);
    t.after(() => call("setProgram", false));
    assert.match((await say(bot, "order coffee")).text, /only from users/);
  });

  test("a program's Yes places no order", async (t) => {
    await using bea = await deviceOf("bea");
    const proposal = await say(bea, "order tea");
    await call("setProgram", true);
    t.after(() => call("setProgram", false));
    assert.match((await say(bea, "Yes", proposal)).text, /only from users/);
    assert.deepEqual(await ordersOf(bea), []);
  });

  test("a typed yes or no is an ordinary message unless a proposal is open", async () => {
    await using dot = await deviceOf("dot");
    assert.match((await say(dot, "No problem, thanks")).text, /your 3 words/);
    const proposal = await say(dot, "order tea");
    assert.match((await say(dot, "no")).text, /press a button/);
    await say(dot, "No", proposal);
    assert.match((await say(dot, "yes")).text, /your word/);
  });

  test("a Yes that was certified before its proposal is rejected at once", async (t) => {
    await using dev = await deviceOf("dev");
    const proposal = await say(dev, "order tea");
    await call("setOvertaken", true);
    t.after(() => call("setOvertaken", false));
    assert.match((await say(dev, "Yes", proposal)).text, /^Your answer was recorded before my question/);
    assert.deepEqual(await ordersOf(dev), []);
  });

  test("a proposal stays open when the user gets another proposal on a second device", async () => {
    await using laptop = await deviceOf("eva");
    await using phone = await deviceOf("eva");
    const first = await say(laptop, "order a desk");
    await say(phone, "order a lamp");
    assert.equal((await say(laptop, "Yes", first)).text, "Done: Order a desk");
  });

  test("the assistant does not propose an action with invalid or misleading terms", async () => {
    await using fay = await deviceOf("fay");
    const wrongTerms = {
      order: "item",
      "refund A-1 €20": "euros",
      "refund A-1 -5": "euros",
      "refund A-1 0.001": "euros",
      "refund ../admin 5": "purchase",
    };
    for (const [request, term] of Object.entries(wrongTerms)) {
      const { text } = await say(fay, request);
      assert.deepEqual([...new Set(text.match(/^\w+(?=: )/gm))], [term], text);
    }
    assert.match((await say(fay, "order a p\u0430zza")).text, /could be misread/);
    assert.deepEqual(await call("stored", questionsOf(fay)), []);
  });
});

describe("the starter assistant's receipts", () => {
  test("a receipt names the user, omits other posts, and still verifies after the device is retired", async () => {
    await using laptop = await deviceOf("gus");
    await using phone = await deviceOf("gus");
    await say(laptop, "my secret");
    const { yes } = await approveRefund(laptop, 200);
    await replyTo(laptop, yes, /^Done/);
    await retireDevice(phone, laptop.address);

    const [{ id }] = await ordersOf(phone);
    const { verdict, headline, messages } = await reportOn(phone, { hash: id });
    assert.equal(verdict, "open-ended");
    assert.match(headline, /signed by assistant and gus@example\.org/);
    for (const { provenTime } of messages) assert.match(provenTime, /^Signed no later than /);
    assert.deepEqual(
      messages.map(({ parts, marks }) => [parts[0].text.replace(/A-\d+/, "A"), marks.map(({ kind }) => kind)]),
      [
        ["Refund €20.00 for purchase A", ["left-out"]],
        ["Yes", []],
      ],
    );
  });

  test("no cache may store a user's orders or receipts", async () => {
    await using wim = await deviceOf("wim");
    await say(wim, "Yes", await say(wim, "order tea"));
    const [{ id }] = await ordersOf(wim);
    for (const route of ["", `/receipt?order=${id}`]) {
      const { status, headers } = await get(wim, route);
      assert.deepEqual([status, headers.get("cache-control")], [200, "no-store"]);
    }
  });

  test("orders are paginated, and only the user who placed them can read them", async () => {
    await using hal = await deviceOf("hal");
    for (let count = 0; count < 11; count++) await say(hal, "Yes", await say(hal, `order item ${count}`));
    const first = await (await get(hal, "")).json();
    const second = await (await get(hal, `?before=${first.orders.at(-1).id}`)).json();
    assert.deepEqual(
      [first, second].map(({ orders, hasMore }) => [orders.length, orders[0].description, hasMore]),
      [
        [10, "Order item 10", true],
        [1, "Order item 0", false],
      ],
    );
    const stranger = { user: "user:eve@example.org" };
    assert.deepEqual((await (await get(stranger, `?before=${first.orders[0].id}`)).json()).orders, []);
    assert.equal((await get(stranger, `/receipt?order=${first.orders[0].id}`)).status, 404);
    assert.equal((await fetch(`${objects.url}/api/orders`)).status, 401);
  });

  test("the action is cancelled if a modified client causes a warning in the receipt for its Yes", async () => {
    await using ida = await deviceOf("ida");
    const spoilers = {
      "other-posts": (proposal) => send(ida, "Yes", proposal, { otherPosts: true }),
      missing: (proposal) => send(ida, "Yes", proposal, { announced: [proposal.request.hash] }),
      date: (proposal) => send(ida, "Yes", proposal, { at: Date.now() + HOUR_MS }),
    };
    for (const [warning, spoil] of Object.entries(spoilers)) {
      const { purchase, proposal } = await proposeRefund(ida, 200);
      const yes = await spoil(proposal);
      assert.match((await replyTo(ida, yes)).text, /^Cancelled: .*Please ask again/s, warning);
      await until(`${warning} in the log`, () => objects.log.match(`receipt unusable.*${yes.hash}.*${warning}`));
      assert.deepEqual([purchase.attempts, (await get(ida, `/receipt?order=${yes.hash}`)).status], [0, 404]);
    }
  });

  test("the action is cancelled if its receipt fails verification", async (t) => {
    await using ike = await deviceOf("ike");
    const { purchase, proposal } = await proposeRefund(ike, 200);
    await call("corruptExcerpts");
    t.after(() => call("undo"));
    const yes = await send(ike, "Yes", proposal);
    assert.match((await replyTo(ike, yes)).text, /^Cancelled: .*would not prove your approval/s);
    assert.deepEqual([purchase.attempts, (await get(ike, `/receipt?order=${yes.hash}`)).status], [0, 404]);
  });

  test("the assistant proposes again if another post would put a warning on the receipt", async () => {
    await using ivy = await deviceOf("ivy");
    const spoilers = [
      () => say(ivy, "iPhone\u044b"),
      (proposal) => say(ivy, "hm", proposal, { replyTo: `pit_${"A".repeat(43)}` }),
    ];
    for (const spoil of spoilers) {
      const { purchase, proposal } = await proposeRefund(ivy, 200);
      await spoil(proposal);
      const repeated = await say(ivy, "Yes", proposal);
      assert.match(repeated.text, /^Refund €20\.00 .*\nAnother message .* must ask again/);
      assert.deepEqual([repeated.data, purchase.attempts], [proposal.data, 0]);
      const done = await say(ivy, "Yes", repeated);
      assert.match(done.text, /^Done/);
      assert.deepEqual([purchase.attempts, (await reportOn(ivy, done.request)).verdict], [1, "open-ended"]);
    }
    assert.deepEqual(await statusesOf(ivy), ["done", "done"]);
  });

  test("neither a Persian description nor a failure's message gives an outcome a warning", async () => {
    await using ira = await deviceOf("ira");
    assert.match((await say(ira, "Yes", await say(ira, "persian pay"))).text, /^بازپرداخت.*\nDone$/);
    assert.match((await say(ira, "Yes", await say(ira, "persian fail"))).text, /\nFailed\n.*under "Your orders"/);
    assert.equal((await ordersOf(ira))[0].reason, "We have no iPhone\u044b.");
    const { entries } = await ira.history(ASSISTANT);
    const marks = withDisplay(entries, new Set()).flatMap((post) => post.marks);
    assert.deepEqual(
      marks.filter(({ isWarning }) => isWarning),
      [],
    );
  });

  test("the action is cancelled if the device is retired just after sending its Yes", async () => {
    await using stolen = await deviceOf("jon");
    await using phone = await deviceOf("jon");
    const { purchase, proposal } = await proposeRefund(stolen, 200);
    await call("hold");
    await send(stolen, "Yes", proposal);
    await call("whenHeld");
    await retireDevice(phone, stolen.address);
    await call("release");
    await until("the cancellation", async () => (await statusesOf(phone))[0] === "cancelled");
    assert.match((await ordersOf(phone))[0].reason, /retired or suspended/);
    assert.equal(purchase.attempts, 0);
  });

  test("an order is cancelled after a minute if its Yes refers to a post that never arrives", async () => {
    await using joy = await deviceOf("joy");
    const { purchase, proposal } = await proposeRefund(joy, 200);
    const yes = await send(joy, "Yes", proposal, { meanwhile: [`pit_${"B".repeat(43)}`] });
    await retryLater(joy, yes, 5_000, /taking longer/);
    await retryLater(joy, yes, MINUTE_MS, /^Cancelled/);
    assert.equal(purchase.attempts, 0);
  });

  test("a receipt warning about the user's own name does not block the action", async () => {
    await using mary = await deviceOf("mary  ann");
    const { text, request } = await say(mary, "Yes", await say(mary, "order tea"));
    assert.deepEqual([text, (await reportOn(mary, request)).verdict], ["Done: Order tea", "has-warnings"]);
  });
});

describe("an honest approval over a slow network link", () => {
  let link;
  before(async () => (link = Object.assign(await Relay.start(objects.url), { tripMs: 150 })));
  after(() => link.stop());

  /**
   * Sends the texts in `before` and waits for the proposal to appear in the view. Then sends the texts in `between`,
   * replies "Yes" to the proposal, and checks that the order completes.
   */
  async function approve(name, before, between = []) {
    await using device = await deviceOf(name, link);
    const view = conversation(device, ASSISTANT);
    const shown = Promise.withResolvers();
    view.subscribe(({ rows }) => {
      const row = rows.find(({ text }) => text.includes("Shall I go ahead?"));
      if (row) shown.resolve(row);
    });
    await view.send("hello");
    await until("the first reply", () => view.get().rows[1]?.status === "certified");
    for (const text of before) await view.send(text);
    const proposal = await shown.promise;
    for (const text of between) await view.send(text);
    const yes = await view.send("Yes", { replyTo: proposal });
    assert.match((await replyTo(device, yes, /^Done|done nothing/)).text, /^Done/, name);
    assert.equal((await reportOn(device, yes)).verdict, "open-ended", name);
  }

  test("a Yes is accepted when sent at once, after a burst of messages, or after a follow-up question", async () => {
    await Promise.all([
      approve("quick", ["order tea"]),
      approve("chatty", ["one", "two", "three", "order tea", "four", "five"]),
      approve("curious", ["order tea"], ["Is delivery free?"]),
    ]);
  });

  test("a Yes is accepted for terms written in Chinese, Arabic or Persian", async () => {
    const items = {
      chinese: "两份宫保鸡丁，30元",
      arabic: "2 بيتزا كبيرة بسعر 30 ريال",
      persian: "دو کتاب\u200cچه ۲۰ برگ",
    };
    await Promise.all(Object.entries(items).map(([name, item]) => approve(name, [`order ${item}`])));
  });
});

describe("the starter assistant's failure handling", () => {
  test("the guide's refund reports a second approval as already refunded", async () => {
    await using dana = await deviceOf("dana");
    const refund = async () => (await say(dana, "Yes", await say(dana, "refund A-1001 20"))).text;
    assert.match(await refund(), /^Done/);
    assert.match(await refund(), /^Failed: .*already been refunded/s);

    // A retry of the first approval has the same key, so it succeeds.
    const [, { id }] = await ordersOf(dana);
    const retry = { method: "PUT", headers: { "idempotency-key": id }, body: '{"euros":20}' };
    assert.equal((await fetch(`${shopUrl}/purchases/A-1001/refund`, retry)).status, 200);
  });

  test("an action that gets HTTP 402 fails without a retry, and still has a receipt", async () => {
    await using kim = await deviceOf("kim");
    const { purchase, yes } = await approveRefund(kim, 402);
    assert.match((await replyTo(kim, yes)).text, /^Failed: Refund €20\.00 .*\nThe payment provider declined/);
    await assertChatWorks(kim);
    assert.deepEqual([purchase.attempts, (await reportOn(kim, yes)).verdict], [1, "open-ended"]);
  });

  test("an action that gets HTTP 503 is retried, and its outcome is reported as unknown after an hour", async () => {
    await using lea = await deviceOf("lea");
    const recovering = await approveRefund(lea, 503);
    await retryLater(lea, recovering.yes, MINUTE_MS, /taking longer/);
    const hopeless = await approveRefund(lea, 503);
    await retryLater(lea, hopeless.yes, MINUTE_MS, /taking longer/);
    await assertChatWorks(lea);

    recovering.purchase.status = 200;
    await retryLater(lea, hopeless.yes, HOUR_MS, /^Outcome unknown/);
    await retryLater(lea, recovering.yes, 0, /^Done/);
    assert.deepEqual((await statusesOf(lea)).sort(), ["done", "unknown"]);
  });

  test("an action that ignores its signal times out and is retried", async () => {
    await using max = await deviceOf("max");
    const yes = await send(max, "Yes", await say(max, "stall forever"));
    await until("the timeout", async () => (await call("stallAbortReason")) === "TimeoutError");
    await retryLater(max, yes, 0, /^Done/);
  });

  test("six actions run at once without blocking the chat or timers, and a seventh says that it waits", async () => {
    await using stack = new AsyncDisposableStack();
    const requests = await Promise.all(
      Array.from({ length: 7 }, async (_, index) => {
        const device = stack.use(await deviceOf(`queued${index}`));
        return { device, ...(await proposeRefund(device, undefined)) };
      }),
    );
    const seventh = requests.pop();
    await Promise.all(requests.map(({ device, proposal }) => send(device, "Yes", proposal)));
    await until("six calls", () => requests.every(({ purchase }) => purchase.attempts === 1));

    seventh.purchase.status = 200;
    const notice = await say(seventh.device, "Yes", seventh.proposal);
    assert.match(notice.text, /^In progress: .*Other orders are ahead of yours/s);
    await call("setOwnTimer", "order:42");
    await until("the app's timer", async () => (await call("firedTimers")).includes("order:42"));
    assert.equal(seventh.purchase.attempts, 0);

    for (const { purchase } of requests) purchase.response.end();
    await replyTo(seventh.device, notice.request, /^Done/);
    assert.deepEqual(await call("firedTimers"), ["order:42"]);
  });

  test("the action waits for its receipt while the Registry is down, and is cancelled after an hour", async (t) => {
    await using ned = await deviceOf("ned");
    await assertChatWorks(ned);
    await call("setRegistryDown", true);
    t.after(() => call("setRegistryDown", false));
    const waiting = await approveRefund(ned, 200);
    const hopeless = await approveRefund(ned, 200);
    for (const { yes } of [waiting, hopeless]) await retryLater(ned, yes, MINUTE_MS, /taking longer/);
    await assertChatWorks(ned);
    await retryLater(ned, hopeless.yes, HOUR_MS, /^Cancelled: .*within an hour/s);
    assert.equal(waiting.purchase.attempts, 0);

    await call("setRegistryDown", false);
    await retryLater(ned, waiting.yes, 0, /^Done/);
    assert.deepEqual([waiting.purchase.attempts, hopeless.purchase.attempts], [1, 0]);
  });

  test("pausing the agent lets a running action finish", async (t) => {
    await using ola = await deviceOf("ola");
    const { purchase } = await approveRefund(ola, undefined);
    await until("the call", () => purchase.attempts === 1);
    await call("startPausing");
    t.after(() => call("start"));
    purchase.response.end();
    await call("whenPaused");
    assert.deepEqual(await statusesOf(ola), ["done"]);
  });

  test("an order resumes after a SIGKILL during its action, with the same receipt", async () => {
    await using oli = await deviceOf("oli");
    const { purchase, yes } = await approveRefund(oli, undefined);
    await until("the call", () => purchase.attempts === 1);
    const { result } = await reportOn(oli, yes);
    purchase.status = 200;
    await objects.restart();
    await assertChatWorks(oli);
    await replyTo(oli, yes, /^Done/);
    assert.equal((await reportOn(oli, yes)).result.existedBefore, result.existedBefore);
  });

  test("an order that 0.9.0 left running is finished once after the upgrade", async () => {
    await using ora = await deviceOf("ora");
    const { purchase, yes } = await approveRefund(ora, undefined);
    await until("the call", () => purchase.attempts === 1);
    await call("storeJobsAsRelease09");
    purchase.status = 200;
    await objects.restart();
    await assertChatWorks(ora);
    await replyTo(ora, yes, /^Done/);
    await until("the job to end", async () => !(await call("hasJob", yes.hash)));
    assert.deepEqual([purchase.attempts, await call("hasJob", "agent:recorded")], [2, true]);
  });

  test("an order stops with an unknown outcome if a deploy changes its action's description", async () => {
    await using pam = await deviceOf("pam");
    const { purchase, yes } = await approveRefund(pam, 503);
    await retryLater(pam, yes, MINUTE_MS, /taking longer/);
    await call("redescribeOrder", yes.hash);
    const { attempts } = purchase;
    await retryLater(pam, yes, 0, /^Outcome unknown: .*The app has changed/s);
    assert.equal(purchase.attempts, attempts);
  });

  test("an order times out after an hour even if resolving its action throws", async () => {
    await using pat = await deviceOf("pat");
    const { yes } = await approveRefund(pat, 503);
    await retryLater(pat, yes, MINUTE_MS, /taking longer/);
    await call("breakOrder", yes.hash);
    await retryLater(pat, yes, HOUR_MS, /^Outcome unknown: .*within an hour/s);
  });

  test("an order is rejected if the agent has 1,000 orders in progress, or the user three", async () => {
    await using pia = await deviceOf("pia");
    const proposal = await say(pia, "order tea");
    await call("fillOrders");
    assert.match((await say(pia, "Yes", proposal)).text, /too busy/);
    await call("clearOrders");
    assert.deepEqual(await ordersOf(pia), []);

    const pending = [];
    for (let count = 0; count < 3; count++) pending.push(await approveRefund(pia, 503));
    assert.match((await say(pia, "Yes", await say(pia, "order tea"))).text, /already have 3/);
    for (const { purchase } of pending) purchase.status = 200;
  });

  test("an order finishes without a post if the app has forgotten its conversation", async () => {
    await using ray = await deviceOf("ray");
    const { purchase, yes } = await approveRefund(ray, undefined);
    await until("the call", () => purchase.attempts === 1);
    await call("forget", ray.address);
    purchase.response.end();
    await until("the job to end", async () => !(await call("hasJob", yes.hash)));
    assert.deepEqual(await statusesOf(ray), ["done"]);
  });

  test("erasing a user reports a running order as unknown, and neither retries it nor messages the user", async () => {
    await using rex = await deviceOf("rex");
    const { purchase, yes } = await approveRefund(rex, undefined);
    await until("the call", () => purchase.attempts === 1);
    const headers = { authorization: `Bearer ${OPERATOR_TOKEN}`, "content-type": "application/json" };
    const request = { method: "POST", headers, body: JSON.stringify({ user: rex.user, devices: [rex.address] }) };
    const erase = async () => (await fetch(`${objects.url}/conclave/agent-operator/erase`, request)).json();
    const unknownOrders = [];
    await call("hold");
    const erasing = until("the erasure", async () => {
      const progress = await erase();
      unknownOrders.push(...(progress.unknownOrders ?? []));
      return progress.isDone;
    });

    // The action ends after the conversation is deleted, but before the erasure is complete.
    await call("whenHeld");
    purchase.response.end();
    await until("the job to end", async () => !(await call("hasJob", yes.hash)));
    await call("release");
    await erasing;
    assert.deepEqual(
      { unknownOrders, hasConversation: await call("hasConversation", rex.address) },
      { unknownOrders: [yes.hash], hasConversation: false },
    );
    assert.deepEqual([await ordersOf(rex), purchase.attempts], [[], 1]);
  });
});
