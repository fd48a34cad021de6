// Simulates four users, each with a laptop and a phone, using the chat starter for a week. Each day's test depends on
// the previous one, and pages are really closed. After each step, every pending post on an open page must show what it
// is waiting for. The days are only labels: the backend uses the real clock.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { listDevices } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { launch } from "../support/browser.mjs";
import { press, send, waitForCertified } from "../support/chat_page.mjs";
import { Relay } from "../support/relay.mjs";
import { UserMachine, waitUntilServing } from "../support/release.mjs";
import { StarterApp } from "../support/starter_app.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
const BEGIN_AGAIN = "Start a new conversation";
/** The interval for polling a user's devices. Each poll is a call to the Registry. */
const LOOKUP_POLL_MS = 250;

const machine = new UserMachine();
const devices = [];
/** Every post sent during the week, with the device that sent it and the link to its conversation. */
const posts = [];
/** `observer` is an endpoint that is used only to query the Registry. */
let browser, relay, app, observer, ann, ben, cem, dan;

/** One of a user's browser profiles, with at most one open page. */
class Device {
  #profile;
  email;
  /** The name of this device's agent. */
  name;
  /** The open page, or `undefined` while the device is closed. */
  page;
  isRetired = false;
  /** The link to the conversation that was open when the page closed. */
  #lastLink = "/";

  /** Creates a device and signs `email` in on it, leaving its page open. */
  static async signIn(email, options) {
    const device = Object.assign(new Device(), { email });
    device.#profile = await app.newDevice(options);
    device.page = await app.signIn(device.#profile, email);
    device.name = await device.#firstInRegistry();
    devices.push(device);
    return device;
  }

  async open(link = this.#lastLink) {
    if (this.page) return void (await this.page.goto(link));
    this.page = await app.open(this.#profile, link);
    await app.isReady(this.page);
  }

  async close() {
    this.#lastLink = this.page.url();
    await this.page.close();
    this.page = undefined;
  }

  /**
   * Waits until the Registry lists this device as its user's most recently used, so that new conversations go to it.
   */
  becomesFirst() {
    const isFirst = async () => (await this.#firstInRegistry()) === this.name;
    return until(
      `the Registry to put this device of ${this.email} first`,
      isFirst,
      DEFAULT_DEADLINE_MS,
      LOOKUP_POLL_MS,
    );
  }

  /** Advances the clocks of the page and its workers by one minute. */
  async skipMinute() {
    for (const thread of [this.page, ...this.page.workers()])
      await thread.evaluate(() => {
        const { now } = Date;
        Date.now = () => now() + 60_000;
      });
  }

  /** Presses a button that starts a conversation, and waits until the new, empty chat replaces the previous one. */
  async begin(button) {
    await press(this.page, button);
    await this.page.locator(".conclave-chat:not(:has(.conclave-post)) textarea").waitFor();
  }

  async writeTo({ email }, text) {
    await this.page.getByLabel("People to chat with").fill(email);
    await this.begin("Start chat");
    await this.send(text);
  }

  async send(text) {
    await send(this.page, text);
    await this.#post(text).waitFor();
    posts.push({ device: this, link: this.page.url(), text });
  }

  /** Finds a new conversation in the list, and opens it. */
  async receives(text) {
    await this.page.locator(".conclave-summary", { hasText: text }).click();
    await waitForCertified(this.page, text);
  }

  says(text, outcome) {
    return this.#post(text).locator(".conclave-outcome", { hasText: outcome }).waitFor();
  }

  /** Waits until `reason` is shown as the cause of a post's delay, either in the post's row or in the chat's notice. */
  explains(text, reason) {
    const outcome = this.#post(text).locator(".conclave-outcome");
    const notice = this.page.locator(".conclave-notice", { hasText: reason });
    const inNoticedChat = this.page.locator(".conclave-chat", { has: notice }).locator(".conclave-outcome");
    const deferring = outcome.filter({ hasText: "Sent, not certified" }).and(inNoticedChat);
    return outcome.filter({ hasText: reason }).or(deferring).first().waitFor();
  }

  /**
   * Returns a snapshot of the open chat's notices and the status texts of its uncertified posts. Invitation notices are
   * excluded, because they name their sender without explaining a delay.
   */
  look() {
    return this.page.evaluate(() => ({
      notices: [...document.querySelectorAll(".conclave-notice:not([data-kind=invitation])")]
        .map(({ innerText }) => innerText)
        .join("\n"),
      outcomes: [...document.querySelectorAll(".conclave-post:not([data-status=certified]) .conclave-outcome")].map(
        ({ innerText }) => innerText,
      ),
    }));
  }

  #post(text) {
    return this.page.locator(".conclave-post[data-status]", { hasText: text });
  }

  async #firstInRegistry() {
    const listed = await listDevices(observer, `user:${this.email}`, { maxAgeMs: 0 });
    return listed.find(({ isLastUsed }) => isLastUsed).agent.slice("agent:".length);
  }
}

/** Signs a user in on a phone and then a laptop. The laptop is left open, and is the user's last used device. */
async function person(email) {
  const phone = await Device.signIn(email, PHONE);
  await phone.close();
  return { email, phone, laptop: await Device.signIn(email) };
}

/**
 * Asserts that the device's page explains every uncertified post. The explanation must name members whose devices
 * really are offline, refer to an earlier post, ask the author to come back online, or report a failure and offer a new
 * conversation.
 */
async function assertExplained(device) {
  const { notices, outcomes } = await device.look();
  const members = devices.filter(({ name }) => device.page.url().includes(name));
  const away = members.filter(({ page, isRetired }) => !page && !isRetired).map(({ email }) => email);
  for (const outcome of outcomes) {
    const shown = `${device.email} reads "${outcome}" and "${notices}", while [${away}] are away`;
    assert.doesNotMatch(shown, /agent:|user:/);
    if (outcome.startsWith("Not certified")) {
      assert.ok(members.some(({ isRetired }) => isRetired) && notices.includes(BEGIN_AGAIN), shown);
      continue;
    }
    if (outcome.includes("an earlier post")) {
      assert.notEqual(outcome, outcomes[0], shown);
      continue;
    }
    // A row does not repeat the reason for its delay if a notice already shows it.
    const reason = outcome === "Sent, not certified" ? notices : outcome;
    const named = reason.match(/\w+@example\.org/g) ?? [];
    assert.ok(away.length > 0 && named.every((email) => away.includes(email)), shown);
    assert.ok(
      /need to be online/.test(outcome) ? /need to be online again|a different device/.test(notices) : named.length > 0,
      shown,
    );
  }
}

/** Runs `act`, then waits until `assertExplained` passes on every open page. */
async function step(act) {
  await act();
  const open = devices.filter(({ page }) => page);
  await until("every post to say what it waits for", () => Promise.all(open.map(assertExplained)));
}

before(async () => {
  await machine.initStarter();
  const server = machine.shell("node_modules/.bin/wrangler dev --ip 127.0.0.1 --port 0 --inspector-port 0");
  const origin = await waitUntilServing(server);
  relay = Object.assign(await Relay.start(origin), { tripMs: 50 });
  browser = await launch();
  app = new StarterApp(browser, relay.url);
  const headers = { cookie: "stand-in-user=observer@example.org" };
  observer = await Endpoint.open({ url: `${origin}/conclave`, store: ":memory:", headers });
});
after(async () => {
  await Promise.all([browser?.close(), observer?.close()]);
  relay?.stop();
  await machine.stop();
});

test("a new conversation goes to the device a user posts from, not one that was only briefly opened", async () => {
  [ben, cem, dan] = await Promise.all(["ben", "cem", "dan"].map((name) => person(`${name}@example.org`)));
  ann = await person("ann@example.org");
  await step(async () => {
    await ann.phone.open();
    await ann.phone.becomesFirst();
    await ann.phone.close();
    await ann.laptop.skipMinute();
    await ann.laptop.writeTo(dan, "Back at my desk");
    await ann.laptop.becomesFirst();
  });
  await step(() => ben.laptop.writeTo(ann, "Will you bid this week?"));
  await ann.laptop.receives("Will you bid this week?");
});

test("a pending first post prompts its author to start again if the recipient switches device", async () => {
  await cem.laptop.close();
  await step(() => ben.laptop.writeTo(cem, "Are you in?"));
  assert.ok(!(await ben.laptop.look()).notices.includes(BEGIN_AGAIN));
  await ben.laptop.close();
  await cem.phone.open();
  await cem.phone.becomesFirst();
  await step(async () => {
    await ben.laptop.open();
    await ben.laptop.page.getByText(/cem@.* a different device.* cannot be withdrawn/).waitFor();
  });
  await ben.laptop.begin(BEGIN_AGAIN);
  await step(() => ben.laptop.send("Trying your phone"));
  await cem.phone.receives("Trying your phone");
});

test("with two of four members offline, a queued post warns that its author must be online again", async () => {
  const group = [ann.laptop, ben.laptop, cem.phone, dan.laptop];
  // The starter has no form for creating a group, so open the group by its URL.
  for (const device of group) {
    await device.open(`/#conversation=group:${group.map(({ name }) => name)}`);
    await device.page.locator(".conclave-post").first().waitFor({ state: "detached" });
  }
  await step(async () => {
    await ben.laptop.send("Bids, please");
    for (const { page } of group) await waitForCertified(page, "Bids, please");
  });
  await ben.laptop.close();
  await cem.phone.close();
  await step(async () => {
    await ann.laptop.send("Good morning");
    await ann.laptop.send("I bid 500");
    await ann.laptop.explains("I bid 500", /need to be online/);
    await dan.laptop.explains("Good morning", /ben@.*cem@|cem@.*ben@/);
    await dan.laptop.says("I bid 500", /Waiting for/);
  });
  await step(() => ann.laptop.close());
});

test("a queued post stays pending while its author is offline, but other posts are certified", async () => {
  const present = [ben.laptop, cem.phone, dan.laptop];
  await step(async () => {
    await Promise.all([ben.laptop.open(), cem.phone.open()]);
    for (const device of present) {
      await waitForCertified(device.page, "Good morning");
      await device.explains("I bid 500", ann.email);
    }
  });
  await step(async () => {
    await cem.phone.send("I bid 400");
    for (const { page } of present) await waitForCertified(page, "I bid 400");
  });
});

test("a second device points to the original device, and opening that one certifies its queued post", async () => {
  await step(async () => {
    await ann.phone.open(dan.laptop.page.url());
    await ann.phone.page.getByText("on one of your other devices").waitFor();
  });
  await ann.phone.close();
  await step(async () => {
    await ann.laptop.open();
    await waitForCertified(ann.laptop.page, "I bid 500");
  });
});

test("a pending post fails if the recipient's device is retired, and a new conversation is offered", async () => {
  await dan.laptop.close();
  await ben.laptop.close();
  await ben.phone.open();
  await step(() => ben.phone.writeTo(dan, "Who has won?"));
  await ben.phone.close();
  await dan.phone.open();
  dan.phone.page.once("dialog", (dialog) => dialog.accept());
  await press(dan.phone.page, "Retire");
  await dan.phone.page.getByText("Retired", { exact: true }).waitFor();
  dan.laptop.isRetired = true;
  await step(async () => {
    await ben.phone.open();
    await ben.phone.says("Who has won?", /^Not certified/);
  });
  await ben.phone.begin(BEGIN_AGAIN);
  await step(() => ben.phone.send("Did Ann win?"));
  await dan.phone.receives("Did Ann win?");
});

test("every post from the earlier tests is certified, or its author is offered a new conversation", async () => {
  const uncertified = [];
  for (const { device, link, text } of posts) {
    await step(async () => {
      await device.open(link);
      await device.says(text, /./);
    });
    if ((await device.look()).outcomes.length === 0) continue;
    await device.page.getByRole("button", { name: BEGIN_AGAIN }).waitFor();
    uncertified.push(text);
  }
  assert.deepEqual(uncertified, ["Are you in?", "Who has won?"]);
  assert.deepEqual(app.errors, []);
});
