/** Copy buttons for the code blocks that www/build/code.mjs writes. */
import { element } from "./dom.js";

const CONFIRMATION_MS = 2_000;

/** Adds a button to each code block of the page. */
export function addCopyButtons(): void {
  for (const code of document.querySelectorAll(".code pre")) {
    const button = element("button", { type: "button", "aria-live": "polite" }, "Copy");
    button.addEventListener("click", async () => {
      try {
        // With its last line break, a pasted command would run at once.
        await navigator.clipboard.writeText(code.textContent.trimEnd());
        button.textContent = "Copied";
      } catch {
        // Expected: the page has no access to the clipboard, as on plain http.
        getSelection()?.selectAllChildren(code);
        button.textContent = "Selected";
      }
      setTimeout(() => (button.textContent = "Copy"), CONFIRMATION_MS);
    });
    code.after(button);
  }
}
