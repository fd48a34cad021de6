// Measures the time and the network round trips needed to send a post and to open an endpoint on a slow link. The
// endpoints run in Chromium. tests/bench/README.md explains the rows. Set CONCLAVE_TIMELINE=1 to print the traffic of
// each row's median run.

import fs from "node:fs";
import path from "node:path";
import { build } from "esbuild";
import { launchOrdinary } from "../support/browser.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { sortMembers, lookUp } from "../support/private_topics.mjs";
import { root, serve } from "../support/project.mjs";
import { Relay } from "../support/relay.mjs";
import { until } from "../support/until.mjs";
import { chosenParts, isQuick, report, reportCount } from "./support/figures.mjs";
import { fewestTrips, Lockstep } from "./support/lockstep.mjs";
import { waitUntilQuiet } from "./support/quiet.mjs";

const PARTS = chosenParts(["times", "counts"]);
const TRIP_MS = 500;
const RUNS = isQuick ? 1 : 3;
/** An idle period long enough for the agent's proof and the Registry's keys to be due for renewal. */
const QUIET_SECONDS = 310;

const folder = temporaryFolder();
let deployment, relay, site, browser;
let lastName = 0;
const newName = () => `agent-${(lastName += 1)}`;

/** Serves the package as an app would: bundled, and from a separate origin. */
async function serveApp() {
  const dist = path.join(root, "target/client-package/dist");
  const entryPoints = ["index.js", "conclave_worker.js"].map((name) => path.join(dist, name));
  await build({ entryPoints, bundle: true, format: "esm", outdir: folder.path });
  fs.copyFileSync(
    path.join(dist, "conclave_web_client_bg.wasm"),
    path.join(folder.path, "conclave_web_client_bg.wasm"),
  );
  fs.writeFileSync(
    path.join(folder.path, "index.html"),
    '<script type="module">import { Endpoint } from "./index.js"; Object.assign(window, { Endpoint, agents: {} });</script>',
  );
  return serve(folder.path);
}

/**
 * Opens the app in a new browser profile with `size` new agents. The first two agents in the returned `names` can
 * compute a group's topic themselves.
 */
async function openApp(size, url = relay.url) {
  const page = await browser.newPage();
  await page.goto(site.url);
  const members = [];
  for (const name of Array.from({ length: size }, newName)) {
    await page.evaluate(
      async (options) => {
        const endpoint = (window.agents[options.name] = await window.Endpoint.open(options));
        void (async () => {
          for await (const delivery of endpoint.messages()) await delivery.acknowledge();
        })();
      },
      { url, name },
    );
    members.push(await lookUp(deployment.url, name));
  }
  const names = sortMembers(members).map(({ name }) => name);
  const addressAt = (own) => (size === 2 ? `agent:${names.find((name) => name !== own)}` : `group:${names.toSorted()}`);
  /** Sends a post and returns how many milliseconds it takes until the author sees it certified. */
  const post = (author = names[0]) =>
    page.evaluate(
      async ([name, to]) => {
        const start = performance.now();
        await window.agents[name].send(to, "a short chat message");
        return performance.now() - start;
      },
      [author, addressAt(author)],
    );
  const accept = (own) =>
    page.evaluate(([name, address]) => window.agents[name].accept(address), [own, addressAt(own)]);
  return { page, names, post, accept };
}

/** Runs `work` on the slow link. Everything else runs without delay, to save time. */
async function onSlowLink(work) {
  // After a page loads in a new profile, Chromium stays busy for longer than it takes to open an endpoint.
  await waitUntilQuiet();
  await relay.idle();
  Object.assign(relay, { tripMs: TRIP_MS, events: [] });
  const startMs = performance.now();
  const result = await work();
  const events = [...relay.events];
  relay.tripMs = 0;
  return { result, startMs, events };
}

/** Runs `work` in lockstep and returns the number of round trips it takes. */
async function inLockstep(work) {
  await waitUntilQuiet();
  using links = new Lockstep(relay);
  let isDone = false;
  const [trips] = await Promise.all([links.stepUntil(() => isDone), work().finally(() => (isDone = true))]);
  return trips;
}

async function repeat(run) {
  const runs = [];
  while (runs.length < RUNS) runs.push(await run());
  return runs;
}

/** Reports the median time of `runs`, which are results of `onSlowLink`. */
function reportTime(what, goal, runs) {
  const { result, startMs, events } = runs.toSorted((a, b) => a.result - b.result)[Math.floor(runs.length / 2)];
  if (process.env.CONCLAVE_TIMELINE) {
    console.error(`\n${what}\n  trip  connection`);
    for (const event of events) {
      const trip = ((event.atMs - startMs) / TRIP_MS).toFixed(2).padStart(6);
      console.error(
        `${trip}  #${event.connection} ${event.what} ${event.bytes ? `${event.bytes} bytes` : ""} ${event.call ?? ""}`,
      );
    }
  }
  report({
    what,
    baseline: TRIP_MS,
    conclave: result,
    ratio: result / TRIP_MS,
    goal,
    isMoreBetter: false,
    unit: "ms",
    digits: 0,
  });
}

/**
 * Measures a post after a simulated idle period of `QUIET_SECONDS`. The deployment's clock cannot be changed, so the
 * relay first makes that clock appear to lag, and the endpoints' clocks then jump forward to the real time.
 */
async function postAfterQuietMinutes(link, { page, post }) {
  relay.clockLagSeconds = QUIET_SECONDS;
  await post();
  await relay.idle();
  relay.clockLagSeconds = 0;
  relay.closeHttpConnections();
  for (const scope of [page, ...page.workers()]) {
    await scope.evaluate((ms) => {
      const { now } = Date;
      Date.now = () => now() + ms;
    }, QUIET_SECONDS * 1_000);
  }
  return link(post);
}

/**
 * Measures a scenario's time and its number of round trips. `run(link)` must pass the work to be measured to `link`.
 * `goal` limits the time and `budget` limits the count; both are given in round trips.
 */
async function measure(what, { goal, budget }, run) {
  if (PARTS.includes("times")) reportTime(what, goal, await repeat(() => run(onSlowLink)));
  if (PARTS.includes("counts"))
    reportCount(what, await fewestTrips(budget, () => run(inLockstep)), "trips", { budget });
}

async function measureLaterPosts(size) {
  const app = await openApp(size);
  await app.post();
  for (const name of app.names.slice(1)) await app.accept(name);
  // Warm up, because WebAssembly starts unoptimised.
  await repeat(app.post);
  await measure(`a post, ${size} members`, { goal: 3.5, budget: 3 }, (link) => link(app.post));
  await measure(`a post after five quiet minutes, ${size} members`, { goal: 4, budget: 3 }, (link) =>
    postAfterQuietMinutes(link, app),
  );
  await app.page.close();
}

async function sendFirstPost(link, size, authorPlace) {
  const { page, names, post } = await openApp(size);
  return link(() => post(names[authorPlace])).finally(() => page.close());
}

/**
 * Measures opening a new agent. If `neighbour` is given, that agent, whose link has no delay, invites the new one as
 * soon as its name is registered, and the measurement lasts until the invitation arrives.
 */
async function openNewAgent(link, neighbour) {
  const { page } = await openApp(0);
  const name = newName();
  const open = () =>
    page.evaluate(
      async ([options, isInvited]) => {
        const start = performance.now();
        const endpoint = await window.Endpoint.open({ ...options, accept: "none" });
        if (!isInvited) return performance.now() - start;
        for await (const { kind } of endpoint.events({ signal: AbortSignal.timeout(30_000) })) {
          if (kind === "invitation") return performance.now() - start;
        }
        throw new Error("the invitation did not arrive");
      },
      [{ url: relay.url, name }, neighbour !== undefined],
    );
  const invite = async () => {
    await until("the registration", () => relay.calls.includes("POST Register"));
    // In lockstep mode, polling for the name while its registration is buffered would prevent the processes from
    // becoming idle.
    await relay.sentMayPass;
    await until("the name", () =>
      neighbour.page.evaluate(async (to) => {
        const [endpoint] = Object.values(window.agents);
        if (!(await endpoint.isRegistered(to))) return false;
        // Do not await the post, because the new agent never accepts the invitation.
        endpoint.send(to, "hello").catch(() => undefined);
        return true;
      }, `agent:${name}`),
    );
  };
  return link(async () => (await Promise.all([open(), neighbour && invite()]))[0]).finally(() => page.close());
}

try {
  deployment = await Deployment.start({ shards: 1, variables: { CONCLAVE_LIMITS_FACTOR: "100" } });
  [relay, site, browser] = [await Relay.start(deployment.url), await serveApp(), await launchOrdinary()];
  await measureLaterPosts(2);
  await measureLaterPosts(4);
  await measureLaterPosts(10);
  await measure("the first post, 2 members", { goal: 5, budget: 4 }, (link) => sendFirstPost(link, 2, 0));
  await measure("the first post, 4 members, if the author can compute the topic", { goal: 6, budget: 5 }, (link) =>
    sendFirstPost(link, 4, 0),
  );
  await measure("the first post, 4 members, if the author must ask for the topic", { goal: 6, budget: 6 }, (link) =>
    sendFirstPost(link, 4, 3),
  );
  const neighbour = await openApp(1, deployment.url);
  // Exclude the TCP and TLS handshakes, because no client can avoid them on a first visit.
  relay.connectionTrips = 0;
  await measure("opening a new device", { goal: 1.5, budget: 1 }, openNewAgent);
  await measure("opening a new device and receiving an invitation", { goal: 2.5, budget: 2 }, (link) =>
    openNewAgent(link, neighbour),
  );
} finally {
  await browser?.close();
  relay?.stop();
  await site?.stop();
  await deployment?.stop();
  folder.remove();
}
