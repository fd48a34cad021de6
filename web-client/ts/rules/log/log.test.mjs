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

test("formatLine() escapes quotes and control characters and truncates long values", () => {
  const fields = { id: "agent:ben", none: null, count: 0, key: 'a\nb" by=me\u001b[2J\u009b\u2028\u202e' };
  assert.equal(
    formatLine("seen", fields),
    'seen id=agent:ben count=0 key="a\\nb\\" by=me\\u001b[2J\ufffd\ufffd\ufffd"',
  );
  assert.ok(formatLine("seen", { key: "x".repeat(1e6) }).length < 600);
});

test("errorFields() redacts tokens, URL secrets and input quoted in an error message", () => {
  for (const error of [
    new ConclaveError("content-invalid", 'invalid type: string "PLANTED", expected a part'),
    new TypeError('Headers.append: "key\nPLANTED" is an invalid header value.'),
    new ConclaveError("corrupt", "unknown field `PLANTED`"),
    new ConclaveError("unknown", "refused: Bearer PLANTED-token"),
    new Error("fetch failed", { cause: new Error("no route to https://ann:PLANTED@example.org/hook/PLANTED") }),
  ])
    assert.doesNotMatch(formatLine("failed", errorFields(error)), /PLANTED/);
});

test("logEvent() redacts tokens and URL paths in an event's detail", () => {
  const { log, lines } = recorded();
  const detail = "bad Bearer PLANTED-token for https://push.example/PLANTED";
  logEvent(log, "agent:ann", { kind: "push", state: "failed", code: "unknown", detail }, undefined);
  assert.deepEqual(lines, [
    'warn conclave[ann] push failed code=unknown reason="bad Bearer [hidden] for https://push.example"',
  ]);
});

test("rate limiting one conversation logs one notice and does not suppress other log lines", (t) => {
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

test("log lines about different devices of the same sender share one rate limit", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const { log, lines } = recorded();
  for (let device = 0; device < 500; device++)
    log.error("failed", { conversation: `agent:u-${device}`, from: "user:mallory" });
  log.error("failed", { from: "user:ben" });
  assert.deepEqual(lines.slice(11), ["error conclave[ann] failed from=user:ben"]);
});

test("a global rate limit caps log lines caused by many different strangers", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  for (const [level, most] of Object.entries({ debug: 1_000, warn: 100 })) {
    const { log, lines } = recorded();
    for (let name = 0; name < 10_000; name++) log[level]("junk", { conversation: `agent:s${name}` });
    assert.deepEqual(lines.slice(most), [
      `${level} conclave[ann] lines suppressed for up to a minute message=junk source=all`,
    ]);
  }
});

test("logFailure() logs a warning, except for cancellations and network outages", () => {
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

test("a subscriber receives only its chosen log levels and replaces the logger until it stops", () => {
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

test("errors from a logger that throws or rejects do not propagate", async () => {
  const log = createLog({ warn: assert.fail, error: async (line) => assert.fail(line) });
  log.warn("thrown");
  log.error("rejected");
  // An unhandled rejection would fail the test here.
  await new Promise(setImmediate);
});

test("the default logger writes only warnings and errors, using console.warn and console.error", (t) => {
  const methods = ["log", "debug", "info", "warn", "error"].map((name) => t.mock.method(console, name, () => {}));
  for (const level of ["debug", "info", "warn", "error"]) createLog(undefined)[level]("line");
  assert.deepEqual(
    methods.map(({ mock }) => mock.callCount()),
    [0, 0, 0, 1, 1],
  );
});

test("createLog() rejects an invalid logger instead of silently disabling logging", () => {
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
