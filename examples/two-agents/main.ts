// Two agents on one page: one asks, the other answers. The page's `?url=` parameter selects the backend.

import { ConclaveError, contentText, Endpoint } from "@conclave/client";
import { serve } from "@conclave/client/app";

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

try {
  // `await using` closes the endpoints at the end of this block, even after an error.
  await using asker = await Endpoint.open({ url, name: `asker-${visitor()}` });
  await using answerer = await Endpoint.open({ url, name: `answerer-${visitor()}` });
  // It ends when the endpoint closes.
  serve(answerer, ({ content }) => `that has ${contentText(content).length} letters`, { takeOver: true }).catch(
    console.error,
  );

  const question = "how long is this?";
  const { postId } = await asker.send(answerer.address, question);
  show(`asked: ${question}`);
  console.log("certified as", postId);

  for await (const { message, acknowledge } of asker.messages({ takeOver: true })) {
    show(`answered: ${contentText(message.content)}`);
    await acknowledge();
    break;
  }
  show("done");
} catch (error) {
  show(error instanceof ConclaveError ? `${error.code}: ${error.message}` : String(error));
}
