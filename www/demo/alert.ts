import { ConclaveError } from "@conclave/client";

import { byId, element } from "../shared/dom.js";

/** Advice for the errors that a user can fix, by error code. */
const ADVICE: Readonly<Record<string, string>> = {
  "name-taken":
    "This name is taken. Choose another. A name of your own is lost with the browser's data, which held its key.",
  unauthenticated: "This server is private. Ask its operator for the access key, and try again.",
  "not-admitted": "The operator does not allow this name. Choose another.",
  "resource-exhausted": "A limit of this server is reached. Try again later.",
  "unknown-agent": "There is no such member yet. Open it in another window first.",
  "invalid-address": "Name 1 to 31 other members, each once, and by a name that a member can have.",
  "network-unavailable": "The server can not be reached. Try again when it can.",
  "store-locked": "This member is open in another window of this browser. Close it there, or open another member here.",
  "registry-untrusted":
    "Another deployment answers at this address than the one this member belongs to. Open a member of another name.",
  "store-unavailable":
    "This browser does not let the page store anything, so a member can not be kept here. The page needs https or localhost.",
  "invalid-file": "This file is incomplete or was changed. Get it again from where it came.",
  "already-exists": "This file was already used here. Open the member by its name, and delete the file.",
  "quota-exceeded": "The browser's storage is full.",
  "newer-schema": "A newer version of this page wrote this member's store. Reload the page.",
};

/** Shows a failure until it is dismissed or the next one comes. */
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
