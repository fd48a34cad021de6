// The benchmark app for a logged-in user, with the conversation list and chat from docs/react.md. With `bare`, the page
// renders nothing and only acknowledges `messages()`. With `firstPost`, it sends a post to a user as soon as it can.

import { Endpoint } from "@conclave/client";
import { addressWith, conversation } from "@conclave/client/app";
import { Chat, ConclaveProvider, ConversationList, useConnection, useEndpoint } from "@conclave/client/react";
import { useEffect, useState } from "react";
import { createRoot } from "react-dom/client";

const SUMMARY = ".conclave-summary";

const { options, token, bare, firstPost } = JSON.parse(new URLSearchParams(location.search).get("app"));
const credential = () => token;
const opened = Promise.withResolvers();

async function sendFirstPost(endpoint, select) {
  const address = await addressWith(endpoint, [firstPost.to]);
  select(address);
  await conversation(endpoint, address).send(firstPost.text);
}

function Inbox() {
  const [address, setAddress] = useState();
  const endpoint = useEndpoint();
  const { error } = useConnection();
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

let lastAcknowledged;

async function acknowledgeAll(endpoint) {
  for await (const { message, acknowledge } of endpoint.messages()) {
    await acknowledge();
    lastAcknowledged = message.content[0].text;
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

const queryAll = (selector) => [...document.querySelectorAll(selector)];

function showsAsRead(text) {
  const newest = queryAll(".conclave-post[data-status=certified]").at(-1);
  const [line] = queryAll(`${SUMMARY}[aria-current]`);
  // Match only the start of the text, because the list truncates it.
  const hasText = (element) => element?.textContent.includes(text.slice(0, 20));
  return hasText(newest) && hasText(line) && line.querySelector(".conclave-badge") === null;
}

const longTasks = [];
new PerformanceObserver((tasks) => longTasks.push(...tasks.getEntries())).observe({ type: "longtask" });

/** When the row of the expected post was added, in milliseconds since the epoch. */
let shownAt;

function expectPost(text) {
  shownAt = undefined;
  new MutationObserver((_, observer) => {
    if (!queryAll(".conclave-bubble").at(-1)?.textContent.includes(text)) return;
    shownAt = Date.now();
    observer.disconnect();
  }).observe(document.body, { childList: true, subtree: true });
}

window.app = {
  address: async () => (await opened.promise).address,

  accept: async (address) => (await opened.promise).accept(address),

  /** Opens the listed conversation with this address. Returns whether the list contains it. */
  select(address) {
    const [line] = queryAll(`${SUMMARY}[data-address="${address}"]`);
    line?.click();
    return line !== undefined;
  },

  /** Starts a conversation with the agent at `address`. */
  begin: async (address) => void (await conversation(await opened.promise, address).send("Hello")),

  /** Types `text` into the message field. Returns whether the field exists. */
  type(text) {
    const [field] = queryAll(".conclave-field > textarea");
    field?.focus();
    return field !== undefined && document.execCommand("insertText", false, text);
  },

  /** Types `characters` letters, `pauseMs` apart. A late keystroke does not delay the following ones. */
  async typeAtPace({ characters, pauseMs }) {
    const startedAt = performance.now();
    for (let index = 0; index < characters; index += 1) {
      await new Promise((resolve) => setTimeout(resolve, startedAt + index * pauseMs - performance.now()));
      if (!window.app.type("x")) throw new Error("the page has no message field");
    }
  },

  /**
   * Returns whether the draft is saved. If it is not, the `beforeunload` event makes the chat save it and ask for
   * confirmation before leaving.
   */
  hasSavedDraft: () => dispatchEvent(new Event("beforeunload", { cancelable: true })),

  /** Clicks "Send" and returns the time of the click. */
  send() {
    const sentAt = Date.now();
    queryAll(".conclave-field > .conclave-primary")[0].click();
    return sentAt;
  },

  /** Starts watching for a post with the given text. `shownAt` then returns the time at which its row was added. */
  expect: expectPost,

  shownAt: () => shownAt,

  lines: () => queryAll(SUMMARY).length,

  posts: () => queryAll(".conclave-post").length,

  unread: () => Number.parseInt(queryAll(".conclave-badge")[0]?.textContent),

  /** Returns the duration in milliseconds of each long task (50 ms or more) since the previous call. */
  takeLongTasks: () => longTasks.splice(0).map(({ duration }) => duration),

  /** Returns whether the newest post has this text and is both certified and read. */
  hasRead: (text) => (bare ? lastAcknowledged === text : showsAsRead(text)),

  close: async () => (await opened.promise).close(),
};
