// A chat between two agents. The address names them: /?name=alice&to=bob

import { Endpoint, textBlocks } from "@conclave/client";
import { conversation } from "@conclave/client/app";
import { postItem, warningOf } from "./post.js";
import { SeenRows } from "./seen.js";

const { name, to } = Object.fromEntries(new URLSearchParams(location.search));
const element = (id) => document.getElementById(id);

// Anybody can send a link, and a name is registered for good. So only a name that was chosen on this page opens by itself.
const choose = (chosen) => localStorage.setItem(`chosen:${chosen}`, "yes");
const fields = element("start").elements;
fields.name.value = name ?? fields.name.value;
fields.to.value = to ?? fields.to.value;
element("start").onsubmit = () => choose(fields.name.value);
element("other").onclick = () => choose(to);

if (name && to && localStorage.getItem(`chosen:${name}`)) open().then(allowPosts, askAgain).catch(showProblem);
else element("start").hidden = false;

/** Opens the agent. The first time, this makes its key and registers its name. */
async function open() {
  const credential = localStorage.getItem("key") ?? undefined;
  try {
    // With `onReadable`, the stored posts show while the store is still being checked.
    return await Endpoint.open({ url: "/conclave", name, credential, onReadable: chat });
  } catch (error) {
    const key = error.code === "unauthenticated" && prompt("This deployment needs a key:");
    if (!key) throw error;
    localStorage.setItem("key", key.trim());
    return open();
  }
}

function askAgain(error) {
  element("start").hidden = false;
  showProblem(error);
}

function allowPosts(endpoint) {
  chat(endpoint);
  element("submit").disabled = false;
}

let shownEndpoint;

function chat(endpoint) {
  if (endpoint === shownEndpoint) return;
  shownEndpoint = endpoint;
  document.title = document.querySelector("h1").textContent = `${name}, talking to ${to}`;
  element("other").textContent = `Open ${to}'s window`;
  element("other").href = `?${new URLSearchParams({ name: to, to: name })}`;

  // The view's problems, such as a full storage, pass by themselves. Their alert goes with the next good snapshot.
  let passing;
  const showPassing = (error) => {
    if (error) showProblem(error);
    else if (passing && element("problem").dataset.code === passing.code) showText("");
    passing = error;
  };

  // The view has the stored posts and the new ones, in every tab.
  const talk = conversation(endpoint, `agent:${to}`);
  const seen = new SeenRows();
  const update = (snapshot) => {
    show(snapshot);
    showPassing(snapshot.error);
    seen.watch(snapshot.rows, element("posts").children, (rows) => {
      readOut("warning", warningOf(snapshot, seen.limit(snapshot.rows).length < snapshot.rows.length));
      // `markRead` covers the older pages too, so it waits until their unread posts are loaded.
      if (snapshot.unread > 0 && snapshot.gap !== "unread") talk.markRead(rows).catch(showPassing);
    });
  };
  talk.subscribe(update);
  document.onvisibilitychange = () => update(talk.get());

  // A post says which rows its author had read when she began to type, so nobody can slip another in before a "yes".
  let shown = [];
  element("send").onbeforeinput = ({ target }) => {
    if (target.value === "") shown = seen.limit(talk.get().rows);
  };
  element("send").onsubmit = (event) => {
    event.preventDefault();
    showText("");
    const field = element("text");
    const text = field.value;
    field.value = "";
    // While the store is checked, no row looks unread. So she may have seen fewer than it seemed at her first key.
    talk.send(text, { shown: seen.limit(shown) }).catch((error) => {
      // Nothing was stored, so the text goes back.
      field.value ||= text;
      showProblem(error);
    });
  };
  // A post is final, and a touch screen has no Shift+Enter. So there Enter makes a new line. 229 is a key of an input method.
  element("text").onkeydown = (event) => {
    const isNewLine = event.shiftKey || matchMedia("(pointer: coarse)").matches;
    if (event.key !== "Enter" || isNewLine || event.isComposing || event.keyCode === 229) return;
    event.preventDefault();
    element("submit").click();
  };
  // The field keeps the focus, so a phone's keyboard stays open.
  element("submit").onmousedown = (event) => event.preventDefault();
  element("older").onclick = () => talk.loadOlder().catch(showProblem);
  element("export").onclick = () => save(talk).catch(showProblem);
  element("chat").hidden = false;
}

function show(snapshot) {
  const { rows, members, hasOlder, changedRows } = snapshot;
  element("posts").replaceChildren(...rows.map((row) => postItem(row, changedRows.includes(row.key), members)));
  element("older").hidden = !hasOlder;
  // The browser lays out this hidden element too, so it gets only the start of a long text.
  const [start, more] = textBlocks(rows.findLast(({ mine }) => !mine)?.text ?? "");
  readOut("newest", more ? `${start}…` : start);
}

/** A screen reader would repeat a text that is set again. */
function readOut(id, text) {
  if (element(id).textContent !== text) element(id).textContent = text;
}

async function save(talk) {
  const file = await talk.export();
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = "history.jsonl";
  link.click();
  showText(file.missing.join(" "));
}

function showProblem({ code, name: kind, message }) {
  const advice = {
    "unknown-agent": `Open ${to}'s window first.`,
    "network-unavailable": "The service is unavailable for now. Try again later.",
  };
  showText(advice[code] ?? `${code ?? kind}: ${message}`, code);
}

function showText(text, code = "") {
  element("problem").textContent = text;
  element("problem").dataset.code = code;
}
