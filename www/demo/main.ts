/** The demo's entry point. Each window runs one agent, using only `@conclave/client`. */
import { Endpoint, type ConclaveError, StoreError } from "@conclave/client";

import { clearFailure, showFailure } from "./alert.js";
import { byId, element } from "../shared/dom.js";
import { arriveForm, movedPage } from "./move.js";
import { agentOfWindow, remember, setAgentOfWindow } from "./remembered.js";
import { Room } from "./room.js";
import { startPage } from "./start.js";

const content = byId("content");
const who = byId("who");

function showStart(suggestion: string): void {
  who.replaceChildren();
  document.title = "Conclave";
  const page = startPage(suggestion, open);
  page.append(arriveForm(showRoom));
  content.replaceChildren(page);
  content.querySelector("input")?.focus();
}

/** Shows why an agent did not open, or why it ended. */
function showEnd(name: string, failure: unknown): void {
  if (!(failure instanceof StoreError && failure.code === "moved")) return showFailure(failure);
  const leave = (): void => {
    setAgentOfWindow(undefined);
    showStart("");
  };
  content.replaceChildren(movedPage(name, leave));
  content.focus();
}

async function open(name: string): Promise<void> {
  clearFailure();
  let endpoint: Endpoint;
  try {
    endpoint = await Endpoint.open({ url: location.origin, name });
  } catch (failure) {
    showEnd(name, failure);
    return;
  }
  showRoom(endpoint);
}

function showRoom(endpoint: Endpoint): void {
  remember(endpoint.name);
  setAgentOfWindow(endpoint.name);
  const room = new Room(endpoint);
  const leave = element("button", { type: "button", "data-testid": "leave" }, "Close agent");
  leave.addEventListener("click", () => void endpoint.close());
  document.title = `${endpoint.name} · Conclave`;
  who.replaceChildren(
    element("span", {}, "You are ", element("strong", { "data-testid": "agent-name" }, endpoint.name)),
    room.status,
    leave,
  );
  content.replaceChildren(room.element);
  // The focused element was removed with the start page. An open conversation moves the focus again.
  content.querySelector("input")?.focus();
  room.run().catch(showFailure);
  void endpoint.closed.then((failure: ConclaveError | undefined) => {
    if (failure === undefined) setAgentOfWindow(undefined);
    clearFailure();
    showStart(endpoint.name);
    if (failure !== undefined) showEnd(endpoint.name, failure);
  });
}

async function begin(): Promise<void> {
  const name = agentOfWindow();
  showStart(name ?? "");
  if (name === undefined) return;
  // Anybody can send a link, and a registration is permanent. So a link opens only an agent that is already here.
  if ((await Endpoint.inspect({ url: location.origin, name })) !== "create") return open(name);
  const question = "This link names an agent that is not in this browser. Do you want to register the name below? Then choose Open.";
  content.querySelector(".start form")?.prepend(element("p", { role: "status", "data-testid": "link-question" }, question));
}

begin().catch(showFailure);
