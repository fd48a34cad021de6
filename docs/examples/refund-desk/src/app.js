import { Endpoint } from "@conclave/client";
import { approvals } from "@conclave/client/app";

const byId = (id) => document.getElementById(id);
const element = (tag, properties) => Object.assign(document.createElement(tag), properties);
const showProblem = (error) => byId("problem").replaceChildren(error.message);

function card({ asker, text, input, to, need, editable, warnings, status, isReady, approve, reject }) {
  const article = element("article");
  const addButton = (textContent, act) =>
    article.append(element("button", { textContent, disabled: !isReady, onclick: () => act()?.catch(showProblem) }));
  const approveAmount = (typed) => (typed ? approve({ edit: { euros: Number(typed) } }) : undefined);
  article.append(
    element("h2", { textContent: `${asker} asks: ${text}` }),
    element("p", { textContent: `${input.euros} EUR. It needs ${need} of ${to.join(", ")}.` }),
    element("p", { role: "status", textContent: [status, ...warnings].join(" ") }),
  );
  if (status !== "open") return article;
  addButton("Approve", approve);
  if (editable.euros) addButton("Approve less", () => approveAmount(prompt("How many EUR?")));
  addButton("Reject", reject);
  return article;
}

function show({ isLoading, requests }) {
  const linked = new URLSearchParams(location.search).get("key");
  const cards = requests.filter(({ key }) => !linked || key === linked).map(card);
  if (!isLoading) byId("requests").replaceChildren(...(cards.length ? cards : ["No request has arrived."]));
  onbeforeunload = requests.some(({ status }) => status === "sending") ? (event) => event.preventDefault() : null;
}

byId("login").onclick = () => cookieStore.set("user", prompt("Your mail address")).then(() => location.reload());
try {
  const list = approvals(await Endpoint.open({ url: "/conclave" }), { from: ["agent:desk"] });
  list.subscribe(() => show(list.get()));
} catch (error) {
  if (error.code === "unauthenticated") byId("login").hidden = false;
  else showProblem(error);
}
