// Decides how a deploy pins the Registry's key. With a pin, a deployment that loses its data waits for a restore
// instead of starting afresh with a key that its clients reject.
//
// The key is public, but it is pinned as a secret of the Worker: unlike `vars`, a secret survives `wrangler deploy`,
// belongs to one environment, and is not passed to local runs.

/** @import { Binding } from "./account.mjs" */
/** @import { Settings } from "./settings.mjs" */
import { Failure } from "../shared/failure.mjs";
import { keyFile } from "./key_file.mjs";

export const PIN = "CONCLAVE_REGISTRY_KEY";

/**
 * @typedef {(
 *   | { action: "none" }
 *   | { action: "record" | "upload", key: string }
 *   | { action: "fetch", isPinned: boolean }
 * )} PinPlan What a deploy must do about the key. `record` only writes it to the project, `upload` also sends it with
 *   the Worker, and `fetch` asks the backend for it after the upload.
 */

/**
 * Returns the plan for a deploy. Throws if the deploy would replace or remove a pin, unless the project's record and
 * its configuration agree on the new key.
 * @param {Settings} settings
 * @param {Binding[]} deployed The bindings of the deployed Worker.
 * @param {string | undefined} recorded The key that the project has recorded for this deployment.
 * @returns {PinPlan}
 */
export function planPin(settings, deployed, recorded) {
  const live = deployed.find(({ name }) => name === PIN);
  if (PIN in settings.vars) return planConfiguredPin(settings, live, recorded);
  if (live?.type === "secret_text") return recorded ? { action: "none" } : { action: "fetch", isPinned: true };
  // The upload drops a variable that is not in `vars`, so its pin has to become a secret.
  if (live?.text && recorded && live.text !== recorded) {
    throw new Failure(
      `"${settings.name}" is pinned to ${live.text}, but ${keyFile(settings)} has ${recorded}; correct that file, or set ${PIN} to its key in ${settings.file}`,
    );
  }
  const key = live?.text || recorded;
  return key ? { action: "upload", key } : { action: "fetch", isPinned: false };
}

/**
 * Returns the plan for an app that sets the variable itself. An empty value opts out of pinning.
 * @param {Settings} settings @param {Binding | undefined} live @param {string | undefined} recorded
 * @returns {PinPlan}
 */
function planConfiguredPin(settings, live, recorded) {
  const { file, name, vars } = settings;
  const key = String(vars[PIN]);
  if (recorded) {
    if (key === recorded) return { action: "none" };
    throw new Failure(
      `${PIN} is "${key}" in ${file}, but ${keyFile(settings)} has ${recorded} for "${name}"; remove the variable, or correct that file`,
    );
  }
  if (live?.type === "secret_text") {
    throw new Failure(
      `${PIN} in ${file} would replace the key to which "${name}" is pinned; remove the variable, or run \`npx wrangler secret delete ${PIN}\` first`,
    );
  }
  if (live?.text && live.text !== key) {
    throw new Failure(
      `${PIN} in ${file} would replace the key to which "${name}" is pinned; set it to "${live.text}", or first add the new key to ${keyFile(settings)}`,
    );
  }
  return key ? { action: "record", key } : { action: "none" };
}
