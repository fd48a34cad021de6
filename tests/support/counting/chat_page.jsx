// An app for a logged-in user, with the conversation list and chat from docs/react.md. `token` is the user's login,
// unless the requests carry it. With `bare`, the page renders nothing and only acknowledges `messages()`. With
// `firstPost`, it sends a post to a user as soon as it can.

/** @import { Address } from "@conclave/client" */
import { Endpoint } from "@conclave/client";
import { addressWith, conversation } from "@conclave/client/app";
import { Chat, ConclaveProvider, ConversationList, useConnection, useEndpoint } from "@conclave/client/react";
import { useEffect, useState } from "react";
import { createRoot } from "react-dom/client";

const SUMMARY = ".conclave-summary";

const { options, token, bare, firstPost } = JSON.parse(new URLSearchParams(location.search).get("app") ?? "");
const credential = token && (() => token);
/** @type {PromiseWithResolvers<Endpoint>} */
const opened = Promise.withResolvers();

/** @param {Endpoint} endpoint @param {(address: Address) => void} select */
async function sendFirstPost(endpoint, select) {
  const address = await addressWith(endpoint, [firstPost.to]);
  select(address);
  await conversation(endpoint, address).send(firstPost.text);
}

/** @type {Address | undefined} The address of the conversation that the chat shows. */
let selected;

function Inbox() {
  const [address, setAddress] = useState(/** @type {Address | undefined} */ (undefined));
  const endpoint = useEndpoint();
  const { error } = useConnection();
  useEffect(() => void (selected = address), [address]);
  useEffect(() => {
    if (error) opened.reject(error);
  }, [error]);
  useEffect(() => {
    if (endpoint === undefined) return;
    opened.resolve(endpoint);
    if (firstPost) sendFirstPost(endpoint, setAddress).catch(reportError);
  }, [endpoint]);
  return (
    <main style={{ display: "grid", gridTemplate: "90dvh / 1fr 3fr" }}>
      <ConversationList selected={address} onSelect={setAddress} />
      <Chat address={address} />
    </main>
  );
}

/** @type {string | undefined} */
let lastAcknowledged;

/** @param {Endpoint} endpoint */
async function acknowledgeAll(endpoint) {
  for await (const { message, acknowledge } of endpoint.messages()) {
    await acknowledge();
    lastAcknowledged = /** @type {{ text: string }} */ (message.content[0]).text;
  }
}

if (bare) {
  opened.resolve(Endpoint.open({ ...options, credential }));
  opened.promise.then(acknowledgeAll).catch(reportError);
} else {
  createRoot(document.body.appendChild(document.createElement("div"))).render(
    <ConclaveProvider {...options} credential={credential}>
      <Inbox />
    </ConclaveProvider>,
  );
}

/** @param {string} selector */
const queryAll = (selector) => /** @type {HTMLElement[]} */ ([...document.querySelectorAll(selector)]);

/** @param {string} text */
async function showsAsRead(text) {
  // Avoid a query for all posts, whose cost would count towards a long chat's.
  const last = document.querySelector("[role=log] .conclave-items")?.lastElementChild;
  const newest = last?.querySelector(".conclave-post:last-child") ?? last;
  if (selected === undefined || !newest?.matches("[data-status=certified]")) return false;
  const line = document.querySelector(`${SUMMARY}[aria-current]`);
  // Match only the start of the text, because the list truncates it.
  const hasText = (/** @type {Element | null} */ element) => element?.textContent.includes(text.slice(0, 20));
  if (!hasText(newest) || !hasText(line) || line?.querySelector(".conclave-badge")) return false;
  // The selected conversation's badge appears late, so its absence is not enough.
  return conversation(await opened.promise, selected).get().unread === 0;
}

/** @type {PerformanceEntry[]} */
const longTasks = [];
new PerformanceObserver((tasks) => longTasks.push(...tasks.getEntries())).observe({ type: "longtask" });

/** @type {number | undefined} When a key was last pressed, in milliseconds since the epoch. */
let pressedAt;
addEventListener("keydown", () => (pressedAt = Date.now()), true);

/** @type {number | undefined} When the row of the expected post was added, in milliseconds since the epoch. */
let shownAt;

/** @param {string} text */
function expectPost(text) {
  shownAt = undefined;
  new MutationObserver((_, observer) => {
    if (!queryAll(".conclave-bubble").at(-1)?.textContent.includes(text)) return;
    shownAt = Date.now();
    observer.disconnect();
  }).observe(document.body, { childList: true, subtree: true });
}

const app = {
  address: async () => (await opened.promise).address,

  accept: async (/** @type {Address} */ address) => (await opened.promise).accept(address),

  /** Opens the listed conversation with this address. Returns whether the list contains it. */
  select(/** @type {Address} */ address) {
    const [line] = queryAll(`${SUMMARY}[data-address="${address}"]`);
    line?.click();
    return line !== undefined;
  },

  /** Starts a conversation with the agent at `address`. */
  begin: async (/** @type {Address} */ address) => void (await conversation(await opened.promise, address).send("Hello")),

  /**
   * Returns whether the draft is saved. If it is not, the `beforeunload` event makes the chat save it and ask for
   * confirmation before leaving.
   */
  hasSavedDraft: () => dispatchEvent(new Event("beforeunload", { cancelable: true })),

  /** Returns the time of the most recent key press. */
  pressedAt: () => pressedAt,

  /** Starts watching for a post with the given text. `shownAt` then returns the time at which its row was added. */
  expect: expectPost,

  shownAt: () => shownAt,

  lines: () => queryAll(SUMMARY).length,

  posts: () => queryAll(".conclave-post").length,

  unread: () => Number.parseInt(queryAll(".conclave-badge")[0]?.textContent),

  /** Presses Send, and resolves with the milliseconds until the post has a row, which it has once it is stored. */
  timeSend() {
    const posts = app.posts();
const start = performance.now();
    queryAll('[aria-label="Send"]')[0]?.click();
    return new Promise((resolve) =>
      new MutationObserver((_, observer) => {
        if (app.posts() === posts) return;
        observer.disconnect();
        resolve(performance.now() - start);
      }).observe(document.body, { childList: true, subtree: true }),
    );
  },

  /** Returns how many of the open conversation's files this device has, and how many of its posts are in the outbox. */
  async files() {
    const { rows, unsavedFiles } = conversation(await opened.promise, /** @type {Address} */ (selected)).get();
    const saved = rows.flatMap(({ files }) => files).filter(({ digest }) => !(digest in unsavedFiles));
    return { saved: saved.length, unsent: rows.filter(({ outbox }) => outbox).length };
  },

  /** Returns the duration in milliseconds of each long task (50 ms or more) since the previous call. */
  takeLongTasks: () => longTasks.splice(0).map(({ duration }) => duration),

  /** Returns whether the newest post has this text and is both certified and read. */
  hasRead: (/** @type {string} */ text) => (bare ? lastAcknowledged === text : showsAsRead(text)),

  close: async () => (await opened.promise).close(),
};
Object.assign(window, { app });
