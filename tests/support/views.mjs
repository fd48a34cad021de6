// For tests of views and lists on real endpoints, over a delayed link. Two endpoints of one name are two tabs of one
// store.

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

/** Starts a deployment with users and files for the tests of a file. Each endpoint is closed after its test. */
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

  /** Opens a program. @param {string | undefined} name @param {object} [options] */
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
 * Subscribes, as a page does. Nothing calls `load`, so a missing notification fails the test.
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

/** Like `watchView`, for the lines of the list. @param {client.Endpoint} endpoint */
export function watchList(endpoint) {
  const list = watchView(conversations(endpoint));
  /** @param {string} what @param {(lines: any[]) => unknown} holds */
  const when = async (what, holds) =>
    (await list.when(what, (/** @type {any} */ state) => !state.isLoading && holds(state.conversations))).conversations;
  return { when };
}
