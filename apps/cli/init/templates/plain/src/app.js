// A chat between two agents. The address names them: /app/?name=alice&to=bob

import { contentText, Endpoint, withContext } from "@conclave/client";

const { name, to } = Object.fromEntries(new URLSearchParams(location.search));
const other = `agent:${to}`;
const element = (id) => document.getElementById(id);

// Anybody can send a link, and a name is registered for good. So only a name that was chosen on this page opens by itself.
const choose = (chosen) => localStorage.setItem(`chosen:${chosen}`, "yes");
const fields = element("start").elements;
fields.name.value = name ?? fields.name.value;
fields.to.value = to ?? fields.to.value;
element("start").onsubmit = () => choose(fields.name.value);
element("other").onclick = () => choose(to);

if (name && to && localStorage.getItem(`chosen:${name}`)) open().then(chat, askAgain).catch(showProblem);
else element("start").hidden = false;

/** Opens the agent. The first time, this makes its key and registers its name. */
async function open() {
  try {
    return await Endpoint.open({ url: location.origin, name, credential: localStorage.getItem("key") ?? undefined });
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

async function chat(endpoint) {
  document.title = document.querySelector("h1").textContent = `${name}, talking to ${to}`;
  element("other").textContent = `Open ${to}'s window`;
  element("other").href = `?${new URLSearchParams({ name: to, to: name })}`;

  // The context names the last message on the page when the user began to type, so nobody can slip another in before a "yes".
  let after = null;
  element("send").onbeforeinput = ({ target }) => {
    if (target.value === "")
      after = [...element("posts").querySelectorAll("li:not(.mine)")].at(-1)?.dataset.hash ?? null;
  };
  element("send").onsubmit = (event) => {
    event.preventDefault();
    element("problem").textContent = "";
    const text = event.target.elements.text.value;
    event.target.reset();
    endpoint.send(other, withContext(text, { at: endpoint.now(), after })).catch(showProblem);
  };
  element("export").onclick = () => save(endpoint).catch(showProblem);

  const events = endpoint.events(); // before the history is read, so that no post falls in between
  const conversations = await endpoint.conversations();
  if (conversations.some(({ address }) => address === other)) {
    for await (const post of endpoint.history(other)) show(post, "certified");
  }
  element("chat").hidden = false;
  await Promise.all([receive(endpoint), followPosts(events)]);
}

/** One tab at a time receives an agent's messages. With `takeOver`, it is the newest. */
async function receive(endpoint) {
  for await (const { message, acknowledge } of endpoint.messages({ takeOver: true })) {
    if (message.address === other) show(message, "certified");
    await acknowledge(); // without this, the message is delivered again after a reload
  }
}

/** Every tab sees the posts of both agents before they are certified, even if their author has left. Show those, but never act on them. */
async function followPosts(events) {
  for await (const event of events) {
    if (event.kind === "post" && event.address === other) show(event, event.stage);
  }
}

async function save(endpoint) {
  const file = await endpoint.export(other, { confirm: true });
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = "history.jsonl";
  link.click();
  element("problem").textContent = file.missing.join(" ");
}

/** Adds a post to the list, or updates it. Until it is certified, a dishonest author can still change its text. */
function show({ hash, postId, author, content }, stage) {
  const [list, id] = [element("posts"), `${author}/${postId}`];
  if (element(id)?.dataset.stage === "certified") return;
  const item = element(id) ?? list.appendChild(document.createElement("li"));
  const firstOpen = list.querySelector("li:not([data-stage=certified])");
  if (stage === "certified" && item !== firstOpen) firstOpen.before(item);
  const note = document.createElement("small");
  note.textContent = `${author === other ? to : name} · ${stage}${stage === "certified" ? "" : ", not final"}`;
  item.id = id;
  Object.assign(item.dataset, { hash, stage });
  item.className = author === other ? "" : "mine";
  item.replaceChildren(contentText(content), note);
}

function showProblem(error) {
  if (error.code === "delivery-pending") return; // the post is still on its way
  element("problem").textContent =
    error.code === "unknown-agent" ? `Open ${to}'s window first.` : `${error.code ?? error.name}: ${error.message}`;
}
