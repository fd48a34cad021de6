import { ConclaveError } from "@conclave/client";

import { byId, element } from "../shared/dom.js";

/** Advice for the errors that a user can fix, by error code. */
const ADVICE: Readonly<Record<string, string>> = {
  "name-taken":
    "This name is taken. Choose another. If it was yours, its key was lost when the browser's data was cleared.",
  unauthenticated: "This server is private. Ask its operator for the access key, and try again.",
  "not-admitted": "The operator does not allow this name. Choose another.",
  "resource-exhausted": "This server has reached one of its limits. Try again later.",
  "unknown-agent": "There is no such member yet. Open it in another window first.",
  "network-unavailable": "The server cannot be reached. Try again later.",
  "store-locked": "This member is open in another window of this browser. Close it there, or open another member here.",
  "registry-untrusted":
    "This member belongs to a different deployment from the one now at this address. Choose another name.",
  "store-unavailable":
    "This browser does not let the page store data, so it cannot keep a member here. The page requires HTTPS or localhost.",
  "invalid-file": "This file is incomplete or has been modified. Get a new copy from its source.",
  "already-exists": "This file has already been used here. Open the member by name, and delete the file.",
  "quota-exceeded": "The browser's storage is full.",
  "newer-schema": "This member's data was saved by a newer version of this page. Reload the page.",
};

/** Shows an error in the alert bar until the user dismisses it or another error replaces it. */
export function showFailure(failure: unknown): void {
  const code = failure instanceof ConclaveError ? failure.code : undefined;
  const words = failure instanceof Error ? failure.message : String(failure);
  const dismiss = element("button", { type: "button", "data-testid": "dismiss" }, "Dismiss");
  dismiss.addEventListener("click", () => {
    clearFailure();
    byId("content").focus({ preventScroll: true });
  });
  const advice = code === undefined ? undefined : ADVICE[code];
  const text = element(
    "div",
    {},
    element("p", {}, advice ?? words),
    advice === undefined ? null : element("p", { class: "hint" }, words),
  );
  byId("alert").replaceChildren(text, dismiss);
}

export function clearFailure(): void {
  byId("alert").replaceChildren();
}
