// Tests which key presses send a draft. A certified post is final, so it must not be sent by accident.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isSendKey } from "./enter_key.ts";

const ENTER = { key: "Enter", keyCode: 13, isComposing: false, shiftKey: false, ctrlKey: false, metaKey: false };

for (const [press, key, isTouch, sends] of [
  ["Enter", {}, false, true],
  ["another key", { key: "a", keyCode: 65 }, false, false],
  ["Shift+Enter", { shiftKey: true }, false, false],
  ["Enter during a composition", { isComposing: true }, false, false],
  ["the Enter that ends a composition in Safari", { keyCode: 229 }, false, false],
  ["Enter on a touch screen", {}, true, false],
  ["Ctrl+Enter on a touch screen", { ctrlKey: true }, true, true],
  ["⌘+Enter on a touch screen", { metaKey: true }, true, true],
])
  test(`${press} ${sends ? "sends" : "does not send"} the draft`, () => {
    assert.equal(isSendKey({ ...ENTER, ...key }, { isTouch }), sends);
  });
