/** The landing page's script. */
import { addCopyButtons } from "../shared/copy.js";
import { byId } from "../shared/dom.js";

// Redirect to the demo if the URL has an `agent` parameter, so that demo links also work without the `/demo/` path.
if (new URLSearchParams(location.search).has("agent")) location.replace(`/demo/${location.search}${location.hash}`);

addCopyButtons();

const pause = byId("pause");
pause.hidden = false;
pause.addEventListener("click", () => {
  pause.textContent = byId("certified").classList.toggle("paused") ? "Play" : "Pause";
});
