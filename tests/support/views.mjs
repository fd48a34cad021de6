// Helpers for testing views and conversation lists against real endpoints, over a link with added latency. Two
// endpoints opened with the same name share a store, like two browser tabs.

/** @import * as client from "@conclave/client" */
/** @import * as app from "@conclave/client/app" */
import path from "node:path";
import { after, afterEach, before } from "node:test";
import { DELAYED_LINK, Deployment, temporaryFolder } from "./deployment.mjs";
import { until } from "./until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "./users.mjs";

const importBuilt = (/** @type {string} */ file) =>
  import(new URL(`../../target/client-package/dist/${file}`, import.meta.url).href);
/** @type {typeof client} */
const { Endpoint } = await importBuilt("node.js");
/** @type {typeof app} */
const { conversations } = await importBuilt("app.js");

/**
 * Starts a deployment for the calling test file, with users and attachments enabled. Each endpoint is closed when its
 * test ends.
 */
export function viewSuite() {
  /** @type {Deployment} */
  let deployment;
  const folder = temporaryFolder();
  /** @type {client.Endpoint[]} */
  const opened = [];
  before(async () => {
    const variables = { ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true" };
    deployment = await Deployment.start({ ...DELAYED_LINK, shards: 1, variables });
  });
  afterEach(async () => {
    for (const endpoint of opened.splice(0)) await endpoint.close();
  });
  after(async () => {
    await deployment?.stop();
    folder.remove();
  });

  /** Opens an agent with the API key. @param {string | undefined} name @param {object} [options] */
  async function open(name, options) {
    const { url } = deployment;
    const endpoint = await Endpoint.open({ url, name, store: ":memory:", credential: PROGRAM_KEY, ...options });
    opened.push(endpoint);
    return endpoint;
  }

  /** Opens one of a user's devices. @param {string} user @param {string} browser @param {object} [options] */
  async function device(user, browser, options) {
    const store = path.join(folder.path, `${user}-${browser}.db`);
    return open(undefined, { credential: await loginToken(user), store, ...options });
  }

  return { open, device, folder, url: () => deployment.url };
}

/** @param {{ name: string }[]} members */
export const groupAddress = (...members) =>
  `group:${members
    .map(({ name }) => name)
    .sort()
    .join()}`;

/**
 * Subscribes to `live` as a page would, and records its snapshots. It does not call `load`, so a missed change
 * notification fails the test.
 * @param {app.Live<any>} live
 */
export function watchView(live) {
  /** @type {any[]} */
  const history = [];
  live.subscribe((state) => history.push(state));
  /** @param {string} what @param {(snapshot: any) => unknown} holds */
  const when = (what, holds) => until(what, () => history.length > 0 && holds(history.at(-1)) && history.at(-1));
  const lineOf = (/** @type {app.Row} */ { text, status }) => `${text} ${status}`;
  /** @param {string[]} lines */
  const shows = (...lines) => when(lines.join(), ({ rows }) => rows.map(lineOf).join() === lines.join());
  return Object.assign(Object.create(live), { history, when, shows });
}

/** @param {client.Endpoint} endpoint */
export const loadSummaries = async (endpoint) => (await conversations(endpoint).load()).conversations;

/** Like `watchView`, but for the endpoint's conversation list. @param {client.Endpoint} endpoint */
export function watchList(endpoint) {
  const list = watchView(conversations(endpoint));
  /** @param {string} what @param {(lines: any[]) => unknown} holds */
  const when = async (what, holds) =>
    (await list.when(what, (/** @type {any} */ state) => !state.isLoading && holds(state.conversations))).conversations;
  return { when };
}
