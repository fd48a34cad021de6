/** The landing page's script. */
import { addCopyButtons } from "../shared/copy.js";
import { byId } from "../shared/dom.js";

addCopyButtons();

const pause = byId("pause");
pause.hidden = false;
pause.addEventListener("click", () => {
  pause.textContent = byId("certified").classList.toggle("paused") ? "Play" : "Pause";
});
