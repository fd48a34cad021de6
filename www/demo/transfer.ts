/** The forms for transferring an agent to or from another browser. */
import { Endpoint } from "@conclave/client";

import { deploymentOptions, withAccessKey } from "./access.js";
import { clearFailure, showFailure } from "./alert.js";
import { download, element } from "../shared/dom.js";
import { hint } from "./controls.js";
import { forgetAgent } from "./recent_agents.js";

/** Builds the form that permanently stops the agent in this browser and downloads its transfer file. */
export function transferOutForm(endpoint: Endpoint): HTMLElement {
  const form = passphraseForm("move", "Download and stop using here", async (passphrase) => {
    download(await endpoint.transferOut(passphrase), `${endpoint.name}.conclave`);
  });
  form.prepend(
    hint(
      "This member will permanently stop working in this browser. The file is not a backup: use it once, in one other browser.",
    ),
  );
  return collapsibleSection("move", "Move to another browser", form);
}

/** Builds the form that opens an agent from a transfer file. */
export function transferInForm(onOpen: (endpoint: Endpoint) => void): HTMLElement {
  const input = element("input", { type: "file", required: true, "data-testid": "arrive-file" });
  const form = passphraseForm("arrive", "Continue here", async (passphrase) => {
    const file = input.files?.[0];
    if (file !== undefined)
      onOpen(await withAccessKey(() => Endpoint.transferIn(file, passphrase, deploymentOptions())));
  });
  form.prepend(
    hint("Use a file only once, and delete it afterwards."),
    element("label", {}, "The member's file", input),
  );
  return collapsibleSection("arrive", "Move here from another browser", form);
}

/**
 * Builds the page for an agent that has been transferred out. The user can download the transfer file again or delete
 * the old store.
 */
export function transferredPage(name: string, onDone: () => void): HTMLElement {
  const store = { url: location.origin, name };
  const form = passphraseForm("again", "Download the file again", async (passphrase) => {
    download(await Endpoint.recreateTransferFile(store, passphrase), `${name}.conclave`);
  });
  form.prepend(
    hint(
      "Only do this if the member has not been opened anywhere else, for example because the download failed or you forgot the passphrase.",
    ),
  );
  const remove = element(
    "button",
    { type: "button", "data-testid": "moved-delete" },
    "The move worked: delete the data here",
  );
  remove.addEventListener("click", () => {
    if (
      !confirm(
        `Delete the key and history of ${name} from this browser? You will not be able to download the file again.`,
      )
    )
      return;
    Endpoint.deleteStore(store)
      .then(() => forgetAgent(name))
      .then(onDone, showFailure);
  });
  const back = element("button", { type: "button" }, "Back");
  back.addEventListener("click", onDone);
  return element(
    "div",
    { class: "moved" },
    element("h1", {}, `${name} has left this browser`),
    element("p", {}, "Open this page in the other browser, and choose “Move here from another browser”."),
    form,
    element("div", { class: "row" }, remove, back),
  );
}

function passphraseForm(
  id: "move" | "again" | "arrive",
  action: string,
  run: (passphrase: string) => Promise<void>,
): HTMLFormElement {
  const isNew = id !== "arrive";
  const input = element("input", {
    type: "password",
    required: true,
    minlength: isNew && "12",
    autocomplete: isNew ? "new-password" : "off",
    "data-testid": `${id}-passphrase`,
  });
  const submit = element("button", { "data-testid": `${id}-submit` }, action);
  const form = element(
    "form",
    {},
    element("label", {}, isNew ? "New passphrase, such as five random words" : "Passphrase", input),
    submit,
  );
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    clearFailure();
    submit.disabled = true;
    await run(input.value).catch(showFailure);
    submit.disabled = false;
  });
  return form;
}

function collapsibleSection(id: string, title: string, form: HTMLFormElement): HTMLElement {
  return element("details", { class: "move" }, element("summary", { "data-testid": `${id}-summary` }, title), form);
}
