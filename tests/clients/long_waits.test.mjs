// Tests that long timeouts and delays set by the caller or the deployment are not cut short by the runtime's own
// limits.

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { test } from "node:test";
import { Connection } from "../../target/client-package/dist/backend/transport/connection.js";
import { sleep } from "../../target/client-package/dist/time/timer.js";
import { outlastFetch } from "../support/impatient_fetch.mjs";
import { listen } from "../support/listen.mjs";
import { root } from "../support/project.mjs";

const TIMER_MS_MAX = 2 ** 31 - 1;
const GRPC_WEB = { "content-type": "application/grpc-web+proto" };
const MESSAGE = Buffer.of(0, 0, 0, 0, 1, 7);
const OK = Buffer.concat([Buffer.of(0x80, 0, 0, 0, 15), Buffer.from("grpc-status:0\r\n")]);

async function connectTo(t, answer) {
  const server = http.createServer(answer);
  t.after(() => server.close().closeAllConnections());
  return new Connection(await listen(server), undefined, {});
}

test("a call's `timeoutMs` overrides the runtime's default fetch timeouts", async (t) => {
  const connection = await connectTo(t, async (request, response) => {
    response.writeHead(200, GRPC_WEB);
    if (request.url === "/slow.Body/Call") response.flushHeaders();
    await outlastFetch();
    response.end(Buffer.concat([MESSAGE, OK]));
  });
  const call = (path) => connection.unary(path, Uint8Array.of(), { timeoutMs: 900_000 });
  for (const { message } of await Promise.all(["/slow.Head/Call", "/slow.Body/Call"].map(call))) {
    assert.deepEqual([...message], [7]);
  }
});

test("an idle timeout above the setTimeout maximum does not end the stream early", async (t) => {
  const connection = await connectTo(t, (_, response) => {
    setTimeout(() => response.writeHead(200, GRPC_WEB).end(Buffer.concat([MESSAGE, OK])), 2);
  });
  const stream = connection.openServerStream("/quiet.Stream/Call", Uint8Array.of());
  t.after(() => stream.close());
  // A timer whose delay overflows fires after 1 ms, which would be before the server responds.
  stream.setIdleTimeout(3 * TIMER_MS_MAX);
  assert.deepEqual(Object.keys(await stream.next()), ["message"]);
});

test("sleep() resolves on time for a delay above the setTimeout maximum", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const waiting = sleep(TIMER_MS_MAX + 5, undefined).then(() => "over");
  const after = (ms) => {
    t.mock.timers.tick(ms);
    return Promise.race([waiting, new Promise((resolve) => setImmediate(resolve))]);
  };
  assert.deepEqual([await after(TIMER_MS_MAX), await after(4), await after(1)], [undefined, undefined, "over"]);
});

test("only timer.ts passes a non-constant delay to the runtime's timers", () => {
  const files = fs
    .readdirSync(path.join(root, "web-client/ts"), { recursive: true })
    .map((name) => `web-client/ts/${name}`);
  const found = [];
  for (const file of files) {
    // Skip hosts/node/, where `setTimeout` comes from `node:timers/promises`.
    if (!/\.tsx?$/.test(file) || file.endsWith("/time/timer.ts") || file.includes("/hosts/node/")) continue;
    const source = fs.readFileSync(path.join(root, file), "utf8");
    for (const call of source.matchAll(/\b(setTimeout|setInterval|AbortSignal\.timeout)\(/g)) {
      let end = call.index + call[0].length;
      for (let depth = 1; depth > 0; end++) depth += { "(": 1, ")": -1 }[source[end]] ?? 0;
      const text = source.slice(call.index, end);
      if (!/[(,]\s*(\w+ \? [A-Z\d_]+ : )?[A-Z\d_]+,?\s*\)$|^\w+\(\w+\)$/.test(text)) found.push(`${file}: ${text}`);
    }
  }
  assert.deepEqual(found, [], "use startTimer");
});
