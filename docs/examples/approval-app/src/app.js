import { Endpoint, safeFileName } from "@conclave/client";
import { approvals } from "@conclave/client/app";

const byId = (id) => document.getElementById(id);
const element = (tag, properties) => Object.assign(document.createElement(tag), properties);
const showProblem = (error) => byId("problem").replaceChildren(error.message);
const button = (textContent, act, disabled = false) =>
  element("button", { textContent, disabled, onclick: () => act().catch(showProblem) });
const save = (blob, name) => element("a", { href: URL.createObjectURL(blob), download: safeFileName(name) }).click();

function card({ asker, text, input, files, warnings, status, isReady, decidedAt, approve, reject, receipt }) {
  const article = element("article");
  article.append(
    element("h2", { textContent: `${asker} asks: ${text}` }),
    element("pre", { textContent: JSON.stringify(input, null, 2) }),
    ...files.map((file) => button(file.name, async () => save(await file.blob(), file.name))),
    element("p", { role: "status", textContent: status }),
    ...warnings.map((textContent) => element("p", { role: "alert", textContent })),
  );
  if (status === "open") article.append(button("Approve", approve, !isReady), button("Reject", reject, !isReady));
  if (decidedAt) article.append(button("Save the receipt", async () => save(await receipt(), "receipt.json")));
  return article;
}

async function order() {
  const response = await fetch("/api/orders", { method: "POST" });
  if (!response.ok) throw new Error(`The order failed with status ${response.status}.`);
}

try {
  const endpoint = await Endpoint.open({ url: "/conclave" });
  const list = approvals(endpoint, { from: ["agent:shop"] });
  list.subscribe(() => byId("requests").replaceChildren(...list.get().requests.map(card)));
  addEventListener("beforeunload", (event) => {
    if (list.get().requests.some(({ status }) => status === "sending")) event.preventDefault();
  });
  byId("requests").before(button("Start a purchase", order));
  for await (const { kind, state } of endpoint.events()) {
    if (kind === "connection") byId("connection").textContent = state;
  }
} catch (error) {
  if (error.code === "unauthenticated") byId("login").hidden = false;
  else showProblem(error);
}
