// Tests the notifications shown for a push, against a mock of the service worker's global scope.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { Tray } from "./tray.ts";

const HOME = "https://app.example/chat/";
const ALICE = "#conversation=agent%3Aalice";

/** The visible notifications by tag, the URLs that were opened, and the names of the errors reported as uncaught. */
let showing, opened, reported;

beforeEach(() => {
  [showing, opened, reported] = [new Map(), [], []];
  globalThis.reportError = (error) => reported.push(error.name);
  globalThis.clients = { matchAll: async () => [], openWindow: async (url) => opened.push(url) };
  globalThis.registration = {
    scope: HOME,
    getNotifications: async () => [...showing.values()],
    showNotification: async (title, options) =>
      showing.set(options.tag, { title, ...options, close: () => showing.delete(options.tag) }),
  };
});

const push = (navigate) =>
  Tray.open({ data: { text: () => JSON.stringify({ notification: { title: "News", navigate } }) } });
const unseen = (posts) => ({ posts: new Map(posts.map((one) => [one, one.address])), hasOthers: false });
const post = (hash, text) => ({ hash, address: "agent:alice", content: [{ text }] });
const careless = ({ content }) => ({ title: content[0].text.trim(), body: "" });
const titles = () => Array.from(showing.values(), ({ title }) => title);

test("a notification click opens the app's home page if the pushed URL has another origin", async () => {
  const foreign = ["https://evil.example/", "https://app.example.org/", "https://app.example@evil.example/", "//a/", 7];
  for (const navigate of ["https://app.example/inbox", ...foreign]) {
    await (await push(navigate)).update(unseen([post("a", "hello")]), careless);
    await Tray.handleClick(showing.get("conclave a"));
  }
  assert.deepEqual(
    opened,
    ["https://app.example/inbox", ...foreign.map(() => HOME)].map((page) => page + ALICE),
  );
});

test("a notification's link includes the receiving device in the conversation address", async () => {
  const own = `u-${"a".repeat(26)}`;
  await (await push(HOME)).update(unseen([post("a", "hello")]), careless, `agent:${own}`);
  assert.equal(showing.get("conclave a").navigate, `${HOME}#conversation=group%3Aalice%2C${own}`);
});

test("the app can set a notification's URL only within its origin, and an existing fragment is kept", async () => {
  const byText = ({ content }) => ({ title: "Alice", body: "", navigate: content[0].text });
  const posts = [post("a", "deals/7"), post("b", "//evil.example/"), post("c", undefined)];
  await (await push(`${HOME}#/inbox`)).update(unseen(posts), byText);
  for (const notification of [...showing.values()]) await Tray.handleClick(notification);
  assert.deepEqual([opened, reported], [[`${HOME}deals/7`, `${HOME}#/inbox`], ["TypeError"]]);
});

/** Mocks the browser's open windows. Returns an array that collects the paths of the windows that are focused. */
function withWindows(...windows) {
  const focused = [];
  clients.matchAll = async () =>
    windows.map(({ path, isApp, visibilityState = "hidden" }) => ({
      url: new URL(path, HOME).href,
      visibilityState,
      focus: async () => focused.push(path),
      postMessage: (_, [port]) => isApp && port?.postMessage(true),
    }));
  return focused;
}

test("a notification click focuses the app's window at any path, but no other same-origin page", async () => {
  const blog = { path: "/blog" };
  const order = { path: "/orders/7", isApp: true };
  const frozen = { path: "/chat/#top" };
  for (const [windows, expected] of [
    [[blog, frozen, order], { focused: ["/orders/7"], opened: [] }],
    [[blog, frozen], { focused: ["/chat/#top"], opened: [] }],
    [[blog], { focused: [], opened: [HOME] }],
  ]) {
    const focused = withWindows(...windows);
    await push(HOME);
    await Tray.handleClick(showing.get("conclave"));
    assert.deepEqual({ focused, opened }, expected);
  }
});

test("a visible page suppresses a notification only if that page is the app", async () => {
  withWindows({ path: "/orders/7", isApp: true, visibilityState: "visible" });
  await push(HOME);
  assert.deepEqual(titles(), []);
  withWindows({ path: "/blog", visibilityState: "visible" }, { path: "/orders/7", isApp: true });
  await push(HOME);
  assert.deepEqual(titles(), ["News"]);
});

test("handleClick() ignores the app's own notification, even if its tag starts with `conclave`", async () => {
  await registration.showNotification("Update", { tag: "conclave-update", data: null });
  await Tray.handleClick(showing.get("conclave-update"));
  assert.deepEqual([titles(), opened], [["Update"], []]);
});

test("if formatting a post throws, the generic notification stays and other posts are still shown", async () => {
  await (await push(HOME)).update(unseen([post("a", undefined), post("b", "hello")]), careless);
  assert.deepEqual([titles(), reported], [["hello"], ["TypeError"]]);

  const tray = await push(HOME);
  await tray.update(unseen([post("c", undefined)]), careless);
  await tray.closeRedundantPlaceholder();
  assert.deepEqual(titles(), ["hello", "News"]);
});

test("a push does not list notifications while another push is showing one (Chromium workaround)", async () => {
  const first = await push(HOME);
  const second = await push(HOME);
  const { showNotification, getNotifications } = registration;
  const begun = Promise.withResolvers();
  const drawn = Promise.withResolvers();
  const calls = [];
  registration.showNotification = async (...given) => {
    begun.resolve();
    await drawn.promise;
    calls.push("shown");
    return showNotification(...given);
  };
  registration.getNotifications = () => {
    calls.push("listed");
    return getNotifications();
  };
  const adding = first.update(unseen([post("a", "hello")]), careless);
  await begun.promise;
  const tidying = second.closeRedundantPlaceholder();
  drawn.resolve();
  await Promise.all([adding, tidying]);
  assert.deepEqual([calls, titles()], [["shown", "listed", "listed"], ["hello"]]);
});
