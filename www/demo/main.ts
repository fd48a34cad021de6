/** The demo's entry point. Each window runs either one named agent or the playground's four members. */
import { Endpoint, ConclaveError } from "@conclave/client";
import { parseAgentName } from "@conclave/client/app";

import { deploymentOptions, withAccessKey } from "./access.js";
import { clearFailure, showFailure } from "./alert.js";
import { byId, element } from "../shared/dom.js";
import { transferInForm, transferredPage } from "./transfer.js";
import { roleOf } from "./playground/roles.js";
import { Playground } from "./playground/playground.js";
import { agentFromUrl, rememberAgent, setAgentInUrl } from "./recent_agents.js";
import { Room } from "./room.js";
import { startPage } from "./start.js";

const content = byId("content");

function showStart(suggestion: string): void {
  document.title = "Demo · Conclave";
  const enter = () => openPlayground(true).catch(showFailure);
  content.replaceChildren(
    startPage(roleOf(suggestion) === undefined ? suggestion : "", open, enter, transferInForm(showRoom)),
  );
  content.focus({ preventScroll: true });
}

/** Shows why an agent failed to open or has stopped. */
function showAgentFailure(name: string, failure: unknown): void {
  if (!(failure instanceof ConclaveError && failure.code === "moved")) return showFailure(failure);
  const leave = (): void => {
    setAgentInUrl(undefined);
    showStart("");
  };
  content.replaceChildren(transferredPage(name, leave));
  content.focus();
}

async function open(typed: string): Promise<void> {
  clearFailure();
  let name = typed;
  try {
    name = parseAgentName(typed);
    if (roleOf(name) === "guest") await openPlayground(false);
    else showRoom(await withAccessKey(() => Endpoint.open({ ...deploymentOptions(), name })));
  } catch (failure) {
    showAgentFailure(name, failure);
  }
}

async function openPlayground(mayRename: boolean): Promise<void> {
  clearFailure();
  const { guest, playground } = await withAccessKey(() => Playground.open(mayRename));
  showRoom(guest, playground);
}

function showRoom(endpoint: Endpoint, playground?: Playground): void {
  rememberAgent(endpoint.name);
  setAgentInUrl(endpoint.name);
  const room = new Room(endpoint, playground);
  content.replaceChildren(room.element);
  room.run().catch(showFailure);
  void endpoint.closed.then((failure: ConclaveError | undefined) => {
    if (failure === undefined) setAgentInUrl(undefined);
    clearFailure();
    showStart(endpoint.name);
    if (failure !== undefined) showAgentFailure(endpoint.name, failure);
  });
}

async function start(): Promise<void> {
  const name = agentFromUrl();
  if (name === undefined) return showStart("");
  const waiting = element("p", { class: "opening quiet", role: "status" }, "Opening…");
  content.replaceChildren(waiting);
  try {
    // Open the agent from the URL only if it already exists in this browser, because anyone can send a link and
    // registering a name is permanent.
    if ((await Endpoint.inspect({ url: location.origin, name })) !== "create") return await open(name);
  } finally {
    if (waiting.isConnected) showStart(name);
  }
  const question = "This link is for a member that is not in this browser. To register the name below, choose Open.";
  content
    .querySelector(".start form")
    ?.prepend(element("p", { role: "status", "data-testid": "link-question" }, question));
}

// Track the visible height, because a phone's on-screen keyboard covers the page without resizing it, which would push
// the top of the chat out of view.
visualViewport?.addEventListener("resize", function () {
  document.body.style.setProperty("--visible-height", `${this.height * this.scale}px`);
  if (this.scale === 1 && content.querySelector(".room")) scrollTo(0, 0);
});

start().catch(showFailure);
