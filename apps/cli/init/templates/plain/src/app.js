// A chat between two agents, whose names come from the URL: /?name=alice&to=bob

import { Endpoint, splitIntoBlocks } from "@conclave/client";
import { conversation, parseAgentName } from "@conclave/client/app";
import { renderPost, composerWarning } from "./post.js";
import { SeenRowTracker } from "./seen.js";

const typed = Object.fromEntries(new URLSearchParams(location.search));
let name, to;
const element = (id) => document.getElementById(id);

// Open the agent named in the URL automatically only if the user has chosen that name on this page, because anyone can
// send a link and registering a name is permanent.
const rememberChosenName = (chosen) => localStorage.setItem(`chosen:${chosen}`, "yes");
const fields = element("start").elements;
fields.name.value = typed.name ?? fields.name.value;
fields.to.value = typed.to ?? fields.to.value;
element("start").onsubmit = () => rememberChosenName(fields.name.value);
element("other").onclick = () => rememberChosenName(to);

if (typed.name && typed.to && localStorage.getItem(`chosen:${typed.name}`))
  openAgent().then(enablePosting, showStartForm).catch(showProblem);
else showScreen("start");

function showScreen(id) {
  element("startup")?.remove();
  element(id).hidden = false;
}

/** Opens the agent. On first use, this generates its key and registers its name. */
async function openAgent() {
  [name, to] = [typed.name, typed.to].map(parseAgentName);
  if (name === to) throw new Error("Enter two different names: yours, and that of the person to talk to.");
  const credential = localStorage.getItem("key") ?? undefined;
  try {
    // `onReadable` lets the page show the stored posts while the store is still being verified.
    return await Endpoint.open({ url: "/conclave", name, credential, onReadable: startChat });
  } catch (error) {
    const key = error.code === "unauthenticated" && prompt("This deployment requires an access key:");
    if (!key) throw error;
    localStorage.setItem("key", key.trim());
    return openAgent();
  }
}

function showStartForm(error) {
  showScreen("start");
  showProblem(error);
}

function enablePosting(endpoint) {
  startChat(endpoint);
  element("submit").disabled = false;
}

let shownEndpoint;

function startChat(endpoint) {
  if (endpoint === shownEndpoint) return;
  shownEndpoint = endpoint;
  document.title = document.querySelector("h1").textContent = `${name}, talking to ${to}`;
  element("other").textContent = `Open ${to}'s window`;
  element("other").href = `?${new URLSearchParams({ name: to, to: name })}`;

  // The conversation view's latest error. Such errors (full storage, for example) are transient, so the alert is
  // cleared by the next snapshot without one.
  let passing;
  const showTransientError = (error) => {
    if (error) showProblem(error);
    else if (passing && element("problem").dataset.code === passing.code) showText("");
    passing = error;
  };

  // The view provides both stored and newly arriving posts, and works in every tab.
  const talk = conversation(endpoint, `agent:${to}`);
  const seen = new SeenRowTracker();
  const update = (snapshot) => {
    renderSnapshot(snapshot, talk);
    showTransientError(snapshot.error);
    seen.watch(snapshot.rows, element("posts").children, (rows) => {
      setLiveRegionText(
        "warning",
        composerWarning(snapshot, seen.takeSeenPrefix(snapshot.rows).length < snapshot.rows.length),
      );
      if (snapshot.unread > 0) talk.markRead(rows).catch(showTransientError);
    });
  };
  talk.subscribe(update);
  document.onvisibilitychange = () => update(talk.get());

  // Each post records which posts its author had read when they started typing, so that nobody can change what a "yes"
  // appears to answer by slipping in a post just before it.
  let shown = [];
  element("send").onbeforeinput = ({ target }) => {
    if (target.value === "") shown = seen.takeSeenPrefix(talk.get().rows);
  };
  element("send").onsubmit = (event) => {
    event.preventDefault();
    showText("");
    const field = element("text");
    const text = field.value;
    field.value = "";
    // Trim `shown` again to the rows that the user has actually seen. No row looks unread while the store is being
    // verified, so the list taken at the first keystroke may be too long.
    talk.send(text, { shown: seen.takeSeenPrefix(shown) }).catch((error) => {
      // Nothing was stored, so put the text back in the field.
      field.value ||= text;
      showProblem(error);
    });
  };
  // Enter sends, except on touch screens, where it inserts a line break: they have no Shift+Enter, and a post cannot be
  // taken back. Key code 229 means that an input method is handling the key.
  element("text").onkeydown = (event) => {
    const isNewLine = event.shiftKey || matchMedia("(pointer: coarse)").matches;
    if (event.key !== "Enter" || isNewLine || event.isComposing || event.keyCode === 229) return;
    event.preventDefault();
    element("submit").click();
  };
  // Keep the focus in the text field, so that a phone's keyboard stays open.
  element("submit").onmousedown = (event) => event.preventDefault();
  element("accept").onclick = () => talk.accept().catch(showProblem);
  element("older").onclick = () => talk.loadOlder().catch(showProblem);
  element("export").onclick = () => saveExport(talk).catch(showProblem);
  showScreen("chat");
}

function renderSnapshot(snapshot, talk) {
  const { rows, members, hasOlder, changedRows, invitation } = snapshot;
  const actions = {
    retryUnsent: (row) => talk.retryUnsent(row).catch(showProblem),
    removeUnsent: (row) => talk.removeUnsent(row).catch(showProblem),
  };
  element("posts").replaceChildren(
    ...rows.map((row) => renderPost(row, changedRows.includes(row.key), members, actions)),
  );
  element("older").hidden = !hasOlder;
  // The view reads and sends nothing while an invitation is waiting, for example because strangers' posts have used up
  // their storage quota.
  element("invitation").hidden = !invitation?.isWaiting;
  element("send").hidden = Boolean(invitation?.isWaiting);
  // The browser lays out this screen reader element even though it is hidden, so give it only the start of a long text.
  const [start, more] = splitIntoBlocks(rows.findLast(({ mine }) => !mine)?.text ?? "");
  setLiveRegionText("newest", more ? `${start}…` : start);
}

/** Sets the text of a live region, unless it is unchanged, because a screen reader would announce it again. */
function setLiveRegionText(id, text) {
  if (element(id).textContent !== text) element(id).textContent = text;
}

async function saveExport(talk) {
  const file = await talk.export();
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = "history.jsonl";
  link.click();
  showText(file.missing.join(" "));
}

function showProblem({ code, message }) {
  const advice = {
    "unknown-agent": `Open ${to}'s window first.`,
    "name-taken": `The name ${name} is taken. Choose another.`,
    "network-unavailable": "The service is currently unavailable. Try again later.",
  };
  showText(advice[code] ?? message, code);
}

function showText(text, code = "") {
  element("problem").textContent = text;
  element("problem").dataset.code = code;
}
