// Tests the format, rate limits and levels of log lines. agents/log.test.mjs tests logging with real posts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createLog } from "../../endpoint/log.ts";
import { ConclaveError } from "../errors.ts";
import { logEvent } from "./events.ts";
import { errorFields, formatLine } from "./line.ts";
import { remoteLogger } from "./logger.ts";
import { RecordingLogger } from "../../../../tests/support/log.mjs";

function recorded() {
  const logger = new RecordingLogger();
  return { log: createLog(logger, "ann"), lines: logger.lines };
}

test("no value can begin a line, forge a field, control a terminal or make a line long", () => {
  const fields = { id: "agent:ben", none: null, count: 0, key: 'a\nb" by=me\u001b[2J\u009b\u2028\u202e' };
  assert.equal(
    formatLine("seen", fields),
    'seen id=agent:ben count=0 key="a\\nb\\" by=me\\u001b[2J\ufffd\ufffd\ufffd"',
  );
  assert.ok(formatLine("seen", { key: "x".repeat(1e6) }).length < 600);
});

test("an error's reason has no token, and nothing that a parser quotes", () => {
  for (const error of [
    new ConclaveError("content-invalid", 'invalid type: string "PLANTED", expected a part'),
    new TypeError('Headers.append: "key\nPLANTED" is an invalid header value.'),
    new ConclaveError("corrupt", "unknown field `PLANTED`"),
    new ConclaveError("unknown", "refused: Bearer PLANTED-token"),
    new Error("fetch failed", { cause: new Error("no route to https://ann:PLANTED@example.org/hook/PLANTED") }),
  ])
    assert.doesNotMatch(formatLine("failed", errorFields(error)), /PLANTED/);
});

test("an event's detail may be a server's text, so its tokens and paths are hidden too", () => {
  const { log, lines } = recorded();
  const detail = "bad Bearer PLANTED-token for https://push.example/PLANTED";
  logEvent(log, "agent:ann", { kind: "push", state: "failed", code: "unknown", detail }, undefined);
  assert.deepEqual(lines, [
    'warn conclave[ann] push failed code=unknown reason="bad Bearer [hidden] for https://push.example"',
  ]);
});

test("a flood in one conversation is cut off and announced once, and silences nothing else", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const { log, lines } = recorded();
  for (let count = 0; count < 10_000; count++) log.warn("junk", { conversation: "agent:mallory" });
  log.warn("junk", { conversation: "agent:ben" });
  log.warn("other", { conversation: "agent:mallory" });
  t.mock.timers.tick(60_000);
  log.warn("junk", { conversation: "agent:mallory" });
  assert.deepEqual(lines.slice(10), [
    "warn conclave[ann] lines suppressed for up to a minute message=junk source=agent:mallory",
    "warn conclave[ann] junk conversation=agent:ben",
    "warn conclave[ann] other conversation=agent:mallory",
    "warn conclave[ann] junk conversation=agent:mallory",
  ]);
});

test("all devices and groups of one sender share one limit", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const { log, lines } = recorded();
  for (let device = 0; device < 500; device++)
    log.error("failed", { conversation: `agent:u-${device}`, from: "user:mallory" });
  log.error("failed", { from: "user:ben" });
  assert.deepEqual(lines.slice(11), ["error conclave[ann] failed from=user:ben"]);
});

test("strangers with any number of names cannot flood the log together", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  for (const [level, most] of Object.entries({ debug: 1_000, warn: 100 })) {
    const { log, lines } = recorded();
    for (let name = 0; name < 10_000; name++) log[level]("junk", { conversation: `agent:s${name}` });
    assert.deepEqual(lines.slice(most), [
      `${level} conclave[ann] lines suppressed for up to a minute message=junk source=all`,
    ]);
  }
});

test("a failure in the background is a warning, unless it was cancelled or the endpoint is offline", () => {
  const { log, lines } = recorded();
  log.logFailure("work", new TypeError("a bug"));
  log.logFailure("work", new ConclaveError("corrupt", "final"));
  log.logFailure("work", new ConclaveError("quota-exceeded", "the disk is full", { retryable: true }));
  log.logFailure("work", new ConclaveError("network-unavailable", "away", { retryable: true }));
  log.logFailure("work", new ConclaveError("closed", "closed"));
  log.logFailure("work", AbortSignal.abort().reason);
  assert.deepEqual(
    lines.map((line) => line.split(" ")[0]),
    ["warn", "warn", "warn", "debug"],
  );
});

test("each subscriber gets the levels that it asked for, and the log's own logger only the lines before and after", () => {
  const { log, lines } = recorded();
  const records = [];
  log.debug("before");
  const stop = log.subscribe(remoteLogger(["warn", "toString"], (record) => records.push(record)));
  assert.deepEqual(log.levels, ["warn"]);
  log.debug("unwanted");
  log.warn("wanted");
  stop();
  log.debug("after");
  assert.deepEqual(records, [{ kind: "log", level: "warn", line: "conclave[ann] wanted" }]);
  assert.deepEqual(lines, ["debug conclave[ann] before", "debug conclave[ann] after"]);
});

test("a logger that throws or rejects stops nothing", async () => {
  const log = createLog({ warn: assert.fail, error: async (line) => assert.fail(line) });
  log.warn("thrown");
  log.error("rejected");
  // An unhandled rejection would fail the test here.
  await new Promise(setImmediate);
});

test("by default only warnings and errors are written, by the console's methods for standard error", (t) => {
  const methods = ["log", "debug", "info", "warn", "error"].map((name) => t.mock.method(console, name, () => {}));
  for (const level of ["debug", "info", "warn", "error"]) createLog(undefined)[level]("line");
  assert.deepEqual(
    methods.map(({ mock }) => mock.callCount()),
    [0, 0, 0, 1, 1],
  );
});

test("a mistaken logger is refused, and does not turn the log off in silence", () => {
  for (const logger of [
    console.log,
    "debug",
    true,
    null,
    { debug: true },
    { level: "debug" },
    new (class {
      log() {}
    })(),
  ])
    assert.throws(() => createLog(logger), { code: "invalid-options" });
  assert.deepEqual(createLog({}).levels, []);
});
