// `cargo xtask bench node`: measures an endpoint in Node against the same endpoint in Chromium (the "floor"). The agent with the
// long history moves from Node to the browser, so both open the same posts.

import { chromium } from "playwright-core";
import { Machine } from "../support/machine.mjs";
import { LAUNCH } from "../support/browser.mjs";
import { serve } from "../support/project.mjs";
import { isQuick, report } from "./support/figures.mjs";
import { median } from "./support/load.mjs";

/** Writing them takes about 15 minutes. */
const POSTS = Number(process.env.CONCLAVE_BENCH_POSTS ?? (isQuick ? 200 : 10_000));
const POSTS_A_TURN = isQuick ? 50 : 100;
const TURNS = 3;
const PASSPHRASE = "only a benchmark";
const MIB = 1024 * 1024;

// These functions run in a process or in a page.

const listen = (endpoint) => {
  void (async () => {
    for await (const { acknowledge } of endpoint.messages()) await acknowledge();
  })().catch(() => undefined);
  void (async () => {
    for await (const event of endpoint.events())
      if (event.kind === "share" && event.usedUpBy !== null) await endpoint.accept(event.address);
  })();
};

const postsPerSecond = async (endpoint, [to, posts]) => {
  const begin = performance.now();
  let begun = 0;
  await Promise.all(
    Array.from({ length: 8 }, async () => {
      while (begun++ < posts)
        await endpoint
          .send(to, `post ${begun}`)
          .catch((error) => error.code === "delivery-pending" || Promise.reject(error));
    }),
  );
  return (posts * 1000) / (performance.now() - begin);
};

const machine = new Machine();
await machine.start({ CONCLAVE_LIMITS_FACTOR: "1000" });
const files = await serve(machine.project.path, { "access-control-allow-origin": "*" });
const context = await chromium.launchPersistentContext(machine.file("profile"), LAUNCH);

async function newPage() {
  const page = await context.newPage();
  await page.goto(`${machine.url}/favicon.svg`);
  return page;
}

/** Opens an agent in a new page, with the interface of `Machine.member`. */
async function pageMember(name) {
  const page = await newPage();
  const opened = await page.evaluate(async (name) => {
    const { Endpoint } = await import("/client/index.js");
    const begin = performance.now();
    window.endpoint = await Endpoint.open({ url: location.origin, name, worker: false });
    return performance.now() - begin;
  }, name);
  return {
    page,
    opened,
    run: (work, argument) => page.evaluate(`(${work})(endpoint, ${JSON.stringify(argument)})`),
    close: () => page.close(),
  };
}

/** Opens the long history several times. Returns the median seconds and the MiB of heap and wasm memory. */
async function openings(open, bytesOf) {
  const turns = [];
  for (let turn = 0; turn < TURNS; turn += 1) {
    const member = await open("reader");
    turns.push([(await member.opened) / 1000, (await bytesOf(member)) / MIB]);
    await member.close();
  }
  return [0, 1].map((column) => median(turns.map((turn) => turn[column])));
}

const wasmBytes = async (_, folder) =>
  (await (await import(`${folder}/conclave_web_client.js`)).default()).memory.buffer.byteLength;

async function processBytes(member) {
  const heap = await member.run(() => (globalThis.gc(), process.memoryUsage().heapUsed));
  return heap + (await member.run(wasmBytes, machine.file("node_modules/@conclave/client/dist")));
}

async function pageBytes(member) {
  const session = await context.newCDPSession(member.page);
  await session.send("HeapProfiler.collectGarbage");
  return (await session.send("Runtime.getHeapUsage")).usedSize + (await member.run(wasmBytes, "/client"));
}

function compare(what, unit, floor, backend) {
  report({
    what: `${what}: Node against Chromium`,
    unit,
    digits: 1,
    isMoreBetter: unit === "posts/s",
    goal: null,
    cpuRatio: Number.NaN,
    floor,
    backend,
    ratio: backend / floor,
  });
}

try {
  const members = await Promise.all([
    machine.member("writer"),
    machine.member("reader"),
    pageMember("page-writer"),
    pageMember("page-reader"),
  ]);
  const [writer, reader, pageWriter, pageReader] = members;
  await reader.run((endpoint) => endpoint.accept("agent:writer"));
  await pageReader.run((endpoint) => endpoint.accept("agent:page-writer"));
  for (const member of members) await member.run(listen);
  const [inNode, inPage] = [[], []];
  for (let written = 0; written < POSTS; written += POSTS_A_TURN) {
    inNode.push(await writer.run(postsPerSecond, ["agent:reader", POSTS_A_TURN]));
    if (inPage.length < TURNS) inPage.push(await pageWriter.run(postsPerSecond, ["agent:page-reader", POSTS_A_TURN]));
    console.error(`${written + POSTS_A_TURN} of ${POSTS} posts, ${inNode.at(-1).toFixed(1)} a second`);
  }
  compare("certified posts between two agents", "posts/s", median(inPage), median(inNode.slice(0, TURNS)));
  for (const member of members) await member.close();

  const [nodeSeconds, nodeMib] = await openings((name) => machine.member(name), processBytes);
  console.error(`Node opened them in ${nodeSeconds.toFixed(1)} s, with ${nodeMib.toFixed(0)} MiB`);
  await (await machine.member("reader")).run(async (endpoint, passphrase) => {
    await process.getBuiltinModule("node:fs/promises").writeFile("moved", (await endpoint.move(passphrase)).stream());
  }, PASSPHRASE);
  const arrival = await newPage();
  await arrival.evaluate(
    async ([file, passphrase]) => {
      const { Endpoint } = await import("/client/index.js");
      await (await Endpoint.arrive(await (await fetch(file)).blob(), passphrase)).close();
    },
    [`${files.url}/moved`, PASSPHRASE],
  );
  await arrival.close();
  const [pageSeconds, pageMib] = await openings(pageMember, pageBytes);
  compare(`start with ${POSTS} posts`, "s", pageSeconds, nodeSeconds);
  compare("JavaScript heap and wasm memory after that start", "MiB", pageMib, nodeMib);
} finally {
  await context.close();
  await files.stop();
  await machine.stop();
}
