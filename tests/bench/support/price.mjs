// Counts what Cloudflare bills for the posts of four real endpoints, and prices it. Start at `reportPrice`.

import { Endpoint } from "../../../target/client-package/dist/node.js";
import { Deployment, temporaryFolder } from "../../support/deployment.mjs";
import { Relay } from "../../support/relay.mjs";
import { until } from "../../support/until.mjs";
import { isQuick, reportValue } from "./figures.mjs";

const NAMES = ["alice", "bob", "carol", "dave"];
const GROUP = `group:${NAMES}`;
const POSTS = isQuick ? 10 : 40;

/** Cloudflare's list prices, in dollars for a million. Twenty WebSocket messages to an object count as one request. */
const PRICES = { workerRequest: 0.3, cpuMs: 0.02, objectRequest: 0.15, objectMessage: 0.15 / 20, row: 1 };

/** Returns the averages for a later post. The deployment must be a test build with one shard. */
async function count(deployment, relay, endpoints) {
  const counter = async (name) => Number(await (await fetch(`${deployment.url}/fail/shard/${name}`)).text());
  const postsOf = async (endpoint) => (await endpoint.conversations())[0]?.posts;
  let posts = 0;
  const post = async () => {
    await endpoints[0].send(GROUP, "x".repeat(100));
    posts += 1;
    for (const endpoint of endpoints) await until("the post", async () => (await postsOf(endpoint)) === posts);
    await relay.idle();
  };
  await post();
  for (const endpoint of endpoints.slice(1)) await endpoint.accept(GROUP);
  await post();

  const rows = await counter("rows-written");
  const events = await counter("activity");
  relay.events = [];
  for (let done = 0; done < POSTS; done += 1) await post();
  const calls = (pattern) => relay.calls.filter((call) => pattern.test(call)).length / POSTS;
  return {
    requests: calls(/^(?!socket )/),
    messages: calls(/^socket Publish$/),
    // Reading the counter is an event too.
    events: ((await counter("activity")) - events - 1) / POSTS,
    rows: ((await counter("rows-written")) - rows) / POSTS,
  };
}

/** Reports the price of a post that takes `cpuMs`, on a deployment with these `options`. */
export async function reportPrice(way, cpuMs, options) {
  const deployment = await Deployment.start({ shards: 1, direct: true, ...options });
  const relay = await Relay.start(deployment.url);
  const folder = temporaryFolder();
  const endpoints = [];
  try {
    for (const name of NAMES)
      endpoints.push(await Endpoint.open({ url: relay.url, name, store: `${folder.path}/${name}.db` }));
    const { requests, messages, events, rows } = await count(deployment, relay, endpoints);
    const dollars =
      requests * PRICES.workerRequest +
      cpuMs * PRICES.cpuMs +
      (events - messages) * PRICES.objectRequest +
      messages * PRICES.objectMessage +
      rows * PRICES.row;
    reportValue(`the price of a million posts ${way}`, dollars, "dollars");
  } finally {
    await Promise.all(endpoints.map((endpoint) => endpoint.close()));
    relay.stop();
    await deployment.stop();
    folder.remove();
  }
}
