// Measures how long a post takes from the author's `<Chat>` to the reader's over a slow link, after more than a minute
// of inactivity.

import { setTimeout as sleep } from "node:timers/promises";
import { Relay } from "../../support/relay.mjs";
import { until } from "../../support/until.mjs";
import { loginToken } from "../../support/users.mjs";
import { isQuick, reportCount, reportTurns } from "../support/figures.mjs";
import { Lockstep } from "../support/lockstep.mjs";
import { waitUntilQuiet } from "../support/quiet.mjs";
import { waitForSilence } from "../support/silence.mjs";
import { postText } from "./peers.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";

const TRIP_MS = 500;
const TURNS = isQuick ? 1 : 3;
/** The number of unmeasured posts to send first, because WebAssembly code starts out unoptimised. */
const WARM_UP_POSTS = 10;
/** The pause between posts when simulating an active chat. */
const LIVELY_PAUSE_MS = 2_000;
/** The latency goal in round trips: one trip, plus processing time in both pages. */
const GOAL_TRIPS = 1.5;

/** Two users who both have their conversation open and connect to the deployment through the same relay. */
class ChatPair {
  #relay;
  #author;
  #reader;
  #posts = 0;

  static async open(browser, relay) {
    const pair = new ChatPair();
    pair.#relay = relay;
    const openTab = async (user) => {
      const tab = await browser.newTab({ url: relay.url });
      await tab.load({ page: "chat", token: await loginToken(user) });
      return { tab, address: await tab.call("address") };
    };
    const author = await openTab("author");
    const reader = await openTab("reader");
    pair.#author = author.tab;
    pair.#reader = reader.tab;
    await reader.tab.call("accept", author.address);
    await author.tab.call("begin", reader.address);
    await until("the author's line", () => author.tab.call("select", reader.address));
    await until("the reader's line", () => reader.tab.call("select", author.address));
    return pair;
  }

  /**
   * Sends a post and returns the milliseconds from the click on "Send" until its row appears in the reader's chat.
   * Resolves once all work for the post has finished.
   */
  async time(tripMs) {
    const text = await this.#type();
    this.#relay.tripMs = tripMs;
    const sentAt = await this.#author.call("send");
    const shownAt = await until("the post's row", () => this.#reader.call("shownAt"));
    await this.#settle(text);
    this.#relay.tripMs = 0;
    return shownAt - sentAt;
  }

  /** Sends a post like `time`, but runs the network in lockstep and returns the number of round trips. */
  async count() {
    const text = await this.#type();
    let trips;
    {
      using links = new Lockstep(this.#relay);
      await this.#author.call("send");
      trips = await links.stepUntil(() => this.#reader.call("shownAt"));
    }
    await this.#settle(text);
    return trips;
  }

  async #type() {
    const text = postText((this.#posts += 1));
    await this.#reader.call("expect", text);
    await until("the message field", () => this.#author.call("type", text));
    await waitUntilQuiet();
    return text;
  }

  async #settle(text) {
    await until("the post to be read", () => this.#reader.call("hasRead", text));
    await this.#relay.idle();
  }
}

export async function measureAfterSilence(machine) {
  using stack = new DisposableStack();
  const relay = stack.adopt(await Relay.start(machine.url), (started) => started.stop());
  await using browser = await ReadersBrowser.launch(machine.url);
  const pair = await ChatPair.open(browser, relay);
  for (let posts = 0; posts < WARM_UP_POSTS; posts += 1) await pair.time(0);

  const turns = [];
  while (turns.length < TURNS) {
    console.error(`turn ${turns.length + 1} of ${TURNS}`);
    await waitForSilence(relay);
    const afterSilenceMs = await pair.time(TRIP_MS);
    await sleep(LIVELY_PAUSE_MS);
    turns.push({ afterSilenceMs, livelyMs: await pair.time(TRIP_MS) });
  }
  const lively = "until the reader's `<Chat>` shows a post in a lively chat";
  const silent = "until the reader's `<Chat>` shows a post after a minute of silence";
  const reportTime = (what, pick) => {
    const pairs = turns.map((turn) => [TRIP_MS, pick(turn)]);
    reportTurns(`${what} (baseline: one round trip)`, pairs, "ms", GOAL_TRIPS);
  };
  reportTime(lively, ({ livelyMs }) => livelyMs);
  reportTime(silent, ({ afterSilenceMs }) => afterSilenceMs);

  await waitForSilence(relay);
  reportCount(silent, await pair.count(), "trips", { goal: 1 });
}
