// Shows why the page failed to start, in the placeholder that index.html displays until then. This script is not
// bundled, so it also runs when the app's own script fails to load.

const placeholder = document.getElementById("startup");
const container = placeholder.parentElement;

/** @param {string} reason */
function showFailure(reason) {
  // React empties its root when a component throws.
  if (!container.hasChildNodes()) container.append(placeholder);
  placeholder.querySelector("[role=status]").hidden = true;
  placeholder.querySelector("[role=alert]").textContent = `The app could not start. ${reason}`;
}

// A script's load error does not bubble, so listen in the capture phase.
addEventListener(
  "error",
  ({ target, error, message }) => {
    if (target === window) showFailure(error?.message ?? message);
    else if (target instanceof HTMLScriptElement) showFailure("Its script failed to load.");
  },
  { capture: true },
);
