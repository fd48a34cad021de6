/** The landing page's script. */
import { addCopyButtons } from "../shared/copy.js";
import { byId } from "../shared/dom.js";

// A link that names an agent means the demo, also without its path.
if (new URLSearchParams(location.search).has("agent")) location.replace(`/demo/${location.search}${location.hash}`);

addCopyButtons();

const pause = byId("pause");
pause.hidden = false;
pause.addEventListener("click", () => {
  pause.textContent = byId("certified").classList.toggle("paused") ? "Play" : "Pause";
});
