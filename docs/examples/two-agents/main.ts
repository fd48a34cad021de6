// Two agents on one page: one asks, the other answers. The page's `?url=` parameter selects the backend.

import { ConclaveError, Endpoint } from "@conclave/client";

const url = new URLSearchParams(location.search).get("url") ?? "http://127.0.0.1:8787";

function show(line: string): void {
  const item = document.createElement("li");
  item.textContent = line;
  document.querySelector("ol")?.append(item);
}

/** Returns a stable name suffix for this visitor, because a name belongs to the first key that registers it. */
function visitor(): string {
  const known = localStorage.getItem("visitor");
  if (known !== null) return known;
  const fresh = crypto.randomUUID().slice(0, 8);
  localStorage.setItem("visitor", fresh);
  return fresh;
}

/** Answers a question with its length. */
async function answerQuestion(endpoint: Endpoint): Promise<void> {
  for await (const { message, acknowledge } of endpoint.messages({ takeOver: true })) {
    const [part] = message.content;
    if (part?.type === "text") await endpoint.send(message.sender, `that has ${part.text.length} letters`);
    // Acknowledge last, so that the question is delivered again if the page closes before this point.
    await acknowledge();
    return;
  }
}

try {
  // `await using` closes the endpoints at the end of this block, even after an error.
  await using asker = await Endpoint.open({ url, name: `asker-${visitor()}` });
  await using answerer = await Endpoint.open({ url, name: `answerer-${visitor()}` });
  const answering = answerQuestion(answerer);

  const question = "how long is this?";
  const { postId } = await asker.send(answerer.address, question);
  show(`asked: ${question}`);
  console.log("certified as", postId);

  for await (const { message, acknowledge } of asker.messages({ takeOver: true })) {
    const [part] = message.content;
    show(`answered: ${part?.type === "text" ? part.text : "no text"}`);
    await acknowledge();
    break;
  }
  // The asker may receive the answer before the answerer's `send` resolves.
  await answering;
  show("done");
} catch (error) {
  show(error instanceof ConclaveError ? `${error.code}: ${error.message}` : String(error));
}
