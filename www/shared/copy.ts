/** Copy buttons for the code blocks that www/build/code.mjs generates. */
import { element } from "./dom.js";

const CONFIRMATION_MS = 2_000;

/** Adds a "Copy" button to each code block on the page. */
export function addCopyButtons(): void {
  for (const code of document.querySelectorAll(".code pre")) {
    const button = element("button", { type: "button", "aria-live": "polite" }, "Copy");
    button.addEventListener("click", async () => {
      try {
        // Trim the trailing newline, which would make a pasted command run immediately.
        await navigator.clipboard.writeText(code.textContent.trimEnd());
        button.textContent = "Copied";
      } catch {
        // Expected: the clipboard is unavailable, for example over plain HTTP.
        getSelection()?.selectAllChildren(code);
        button.textContent = "Selected";
      }
      setTimeout(() => (button.textContent = "Copy"), CONFIRMATION_MS);
    });
    code.after(button);
  }
}
