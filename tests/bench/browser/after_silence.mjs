// Measures how long a post takes from the author's `<Chat>` to the reader's over a slow link, after more than a minute
// of real inactivity. The author types with real key presses, and pauses before pressing Enter.

import { setTimeout as sleep } from "node:timers/promises";
import { ChatPair, SEND_ACTIONS, TYPED_POST_TRIPS } from "../../support/counting/chat_pair.mjs";
import { Relay } from "../../support/relay.mjs";
import { until } from "../../support/until.mjs";
import { loginToken } from "../../support/users.mjs";
import { isQuick, reportCount, reportTurns } from "../support/figures.mjs";
import { waitForSilence } from "../support/silence.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";

const TRIP_MS = 500;
const TURNS = isQuick ? 1 : 3;
/** The number of unmeasured posts to send first, because WebAssembly code starts out unoptimised. */
const WARM_UP_POSTS = 10;
/** The pause between typing a post and sending it. It is long enough for Enter to start a login check. */
const REREAD_MS = 2_500;
/** The latency goal in round trips: one trip, plus processing time in both pages. */
const GOAL_TRIPS = 1.5;

const pressEnter = SEND_ACTIONS["pressing Enter"];

async function openPair(browser, relay) {
  const openTab = async (user) => {
    const tab = await browser.newTab({ url: relay.url });
    await tab.load({ page: "chat", token: await loginToken(user) });
    return tab;
  };
  const pair = new ChatPair(await openTab("author"), await openTab("reader"), [relay]);
  await pair.begin();
  return pair;
}

/**
 * Types a post, waits for `pause`, and sends the post over a link whose round trip takes `tripMs`. Returns the
 * milliseconds from pressing Enter until its row appears in the reader's chat, once all work for the post has finished.
 */
async function timePost(pair, relay, tripMs, pause) {
  const text = await pair.type();
  await pause?.();
  relay.tripMs = tripMs;
  await pressEnter(pair.author);
  const shownAt = await until("the post's row", () => pair.reader.call("shownAt"));
  await pair.waitUntilRead(text);
  await relay.idle();
  relay.tripMs = 0;
  return shownAt - (await pair.author.call("pressedAt"));
}

export async function measureAfterSilence(machine) {
  using stack = new DisposableStack();
  const relay = stack.adopt(await Relay.start(machine.url), (started) => started.stop());
  await using browser = await ReadersBrowser.launch(machine.url);
  const pair = await openPair(browser, relay);
  for (let posts = 0; posts < WARM_UP_POSTS; posts += 1) await timePost(pair, relay, 0);

  const turns = [];
  while (turns.length < TURNS) {
    console.error(`turn ${turns.length + 1} of ${TURNS}`);
    const afterSilenceMs = await timePost(pair, relay, TRIP_MS, () => waitForSilence(relay));
    turns.push({ afterSilenceMs, livelyMs: await timePost(pair, relay, TRIP_MS, () => sleep(REREAD_MS)) });
  }
  const lively = "until the reader's `<Chat>` shows a post in a lively chat";
  const silent = "until the reader's `<Chat>` shows a post after a minute of silence";
  const reportTime = (what, pick) => {
    const pairs = turns.map((turn) => [TRIP_MS, pick(turn)]);
    reportTurns(`${what} (baseline: one round trip)`, pairs, "ms", GOAL_TRIPS);
  };
  reportTime(lively, ({ livelyMs }) => livelyMs);
  reportTime(silent, ({ afterSilenceMs }) => afterSilenceMs);

  const text = await pair.type();
  await waitForSilence(relay);
  const trips = await pair.countTrips(text, pressEnter);
  console.error(`the trips of a post after a minute of silence:\n${trips.join("\n")}`);
  reportCount(silent, trips.length, "trips", { goal: 1, budget: TYPED_POST_TRIPS });
}
