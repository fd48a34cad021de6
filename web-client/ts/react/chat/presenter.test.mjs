import assert from "node:assert/strict";
import { test } from "node:test";
import { ChatPresenter } from "./presenter.ts";
import { CHAT_LABELS } from "./labels.ts";
import { ConclaveError } from "../../rules/errors.ts";

function presenterOf(props) {
  const invalid = [];
  return { show: new ChatPresenter(props, new Date(0), (value) => invalid.push(value)), invalid };
}

function fail() {
  throw new Error("no translation");
}

const say = (label) => (typeof label === "function" ? label("agent:shop", "a", "b") : label);

test("a custom label falls back to its default if it throws or yields a value of the wrong type", () => {
  for (const [name, fallback] of Object.entries(CHAT_LABELS)) {
    const values = [undefined, null, 1, {}, () => null, () => ({}), async () => "late", fail];
    values.push(typeof fallback === "string" ? () => "text" : "text");
    if (name !== "nameTag" && name !== "refusal") values.push(() => undefined);
    for (const property of [{ get: fail }, ...values.map((value) => ({ value }))]) {
      const { show, invalid } = presenterOf({ labels: Object.defineProperty({}, name, property) });
      assert.equal(say(show.labels[name]), say(fallback), name);
      assert.deepEqual([...new Set(invalid)], [`labels.${name}`]);
    }
  }
});

test("`displayName` falls back only for the user that it fails on, and `nameTag` may return undefined", () => {
  const { show, invalid } = presenterOf({
    labels: { displayName: (id) => ({ "user:a": "Ann" })[id], nameTag: () => undefined },
  });
  assert.deepEqual(
    [show.formatName("user:b"), show.formatName("user:a"), show.labels.nameTag("agent:shop")],
    ["b", "Ann", undefined],
  );
  assert.deepEqual(invalid, ["labels.displayName"]);
});

test("a label's error is reported without its message, which may contain a user or file name", () => {
  const reasons = [];
  new ChatPresenter({ labels: { displayName: fail } }, new Date(0), (_, reason) => reasons.push(reason)).formatName(
    "user:a",
  );
  assert.deepEqual(reasons, ["it threw Error"]);
});

test("an invalid `locale` or non-object `labels` is reported and falls back to the defaults", () => {
  const textsOf = ({ show }) => [show.formatTime(1), show.formatSize(1_500), show.formatNames(["user:a", "user:b"])];
  for (const props of [{ locale: "de_CH" }, { locale: "" }, { locale: null }, { labels: null }, { labels: "de" }]) {
    const made = presenterOf(props);
    assert.deepEqual(textsOf(made), textsOf(presenterOf({})));
    assert.deepEqual(made.invalid, Object.keys(props));
  }
});

test("formatTime() shows a question mark for an invalid time", () => {
  const { show, invalid } = presenterOf({});
  assert.deepEqual([show.formatTime(NaN), show.formatTime(9e15)], ["?", "?"]);
  assert.deepEqual(invalid, ["time", "time"]);
});

test("a retired device's error is explained, instead of being reported as unexpected", () => {
  assert.match(CHAT_LABELS.error(new ConclaveError("device-retired", "retired")), /is retired.*Use another device/);
});

test("formatPeople() omits witnesses, and refers to them without names if nobody else is left", () => {
  const witnesses = ["agent:one", "agent:two"];
  const show = new ChatPresenter({}, new Date(0), assert.fail, witnesses);
  assert.equal(show.formatPeople(["user:ben", ...witnesses]), "ben");
  assert.equal(show.formatPeople(witnesses), "the witnesses");
  assert.equal(show.formatPeople(["agent:one"]), "a witness");
  assert.equal(show.formatPeople([]), "");
});
