// The app whose startup is measured. It opens an endpoint, subscribes to the conversation list and to one conversation,
// and marks that conversation as read. It renders nothing, because rendering is the app's cost and not the client's.
// Times are in milliseconds since navigation began.

import { Endpoint } from "@conclave/client";
import { conversation, conversations } from "@conclave/client/app";

/**
 * The page's parameters. `address` is the conversation to open, and `newest` is the text to wait for in it. With
 * `late`, the page shows no rows until the endpoint has fully opened.
 */
const { options, address, newest, late } = JSON.parse(new URLSearchParams(location.search).get("app"));

const seen = { list: undefined, view: undefined, longestTaskMs: 0 };
let changed = Promise.withResolvers();

function updateSeen(change) {
  Object.assign(seen, change);
  changed.resolve();
  changed = Promise.withResolvers();
}

/** Resolves with the time at which `holds` is first true. */
async function waitUntil(holds) {
  for (;;) {
    const error = seen.error ?? seen.list?.error ?? seen.view?.error;
    if (error) throw error;
    if (holds()) return performance.now();
    await changed.promise;
  }
}

const fail = (error) => updateSeen({ error });

const longTasks = new PerformanceObserver((tasks) => {
  seen.longestTaskMs = Math.max(seen.longestTaskMs, ...tasks.getEntries().map(({ duration }) => duration));
});

function subscribe(endpoint) {
  // Start observing only now, because evaluating the scripts is a long task in every start.
  longTasks.observe({ type: "longtask" });
  conversations(endpoint).subscribe((list) => updateSeen({ list }));
  const view = conversation(endpoint, address);
  view.subscribe((snapshot) => {
    updateSeen({ view: snapshot });
    if (snapshot.gap === "unread") void view.loadOlder();
    else if (snapshot.unread > 0) view.markRead().catch(fail);
  });
}

const readable = Promise.withResolvers();
const opened = Endpoint.open({ ...options, ...(!late && { onReadable: readable.resolve }) });
opened.then(readable.resolve, fail);
readable.promise.then(subscribe).catch(fail);

const newestRow = () => seen.view?.rows.at(-1);
const openSummary = () => seen.list?.conversations.find((line) => line.address === address);
const isLoaded = () => seen.list?.isLoading === false && seen.view?.isLoading === false;

/** Returns what the page currently shows, for the benchmark's assertions. */
const shownState = () => ({
  lines: seen.list.conversations.length,
  rows: seen.view.rows.length,
  newest: newestRow()?.text,
  posts: newestRow()?.entry && newestRow().entry.position + 1,
  unread: seen.view.unread,
});

const firstShown = waitUntil(() => isLoaded() && (newest === undefined || newestRow()?.text === newest)).then((ms) => ({
  ms,
  ...shownState(),
}));

window.app = {
  /**
   * Resolves when the list and the conversation have first loaded and, if `newest` is set, the last row has that text.
   */
  firstShown: () => firstShown,

  /**
   * Resolves when the list and the view have been loaded from the fully open endpoint, every topic has been read to its
   * end, and nothing is waiting to be sent.
   */
  async started() {
    const endpoint = await opened;
    // Rows loaded before the endpoint was fully open have no unread marks, so load everything again.
    await Promise.all([conversations(endpoint).load(), conversation(endpoint, address).load()]);
    await endpoint.settled({ quietMs: 0 });
    return { ms: performance.now(), ...shownState() };
  },

  /** Resolves when the conversation has `posts` certified posts, and the view and the list show them as read. */
  async hasRead(posts) {
    const isListed = () => openSummary()?.unread === 0 && openSummary().last?.entry?.position === posts - 1;
    const ms = await waitUntil(
      () => isLoaded() && shownState().posts === posts && seen.view.unread === 0 && isListed(),
    );
    return { ms, longestTaskMs: seen.longestTaskMs, ...shownState() };
  },

  /** Sends a post and resolves when its row has the status `sent`. */
  async send(text) {
    await (await opened).send(address, text, { until: "stored" });
    await waitUntil(() => newestRow()?.text === text && newestRow().status === "sent");
  },

  registered: () => opened.then(() => undefined),

  accept: async () => (await opened).accept(address),

  unacknowledged: async () => (await Array.fromAsync((await opened).inbox())).length,

  close: async () => (await opened).close(),
};
