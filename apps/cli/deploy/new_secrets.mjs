// Generates the secrets that a deployment is missing.

/** @import { Binding } from "./account.mjs" */
/** @import { Settings } from "./settings.mjs" */
import { saveSecrets, newSecret, readSecrets } from "../shared/secrets.mjs";
import { isOn } from "../shared/variables.mjs";

/** Matches the variables and secrets that give callers a way to authenticate when credentials are enabled. */
const CREDENTIAL = /^CONCLAVE_AUTH_(API_KEY_.*|JWKS_URL|KEYS|AGENTS)$/;

/**
 * Generates any secrets that the deployment needs, saves them locally, and returns them as `missing`. Retrying a first
 * deploy reuses the same secrets.
 * @param {Settings} settings
 * @param {Binding[]} deployed
 * @param {boolean} isNew Whether the backend has not been deployed yet.
 */
export function prepareSecrets(settings, deployed, isNew) {
  const kept = loadSavedSecrets(settings);
  const secrets = deployed.filter(({ type }) => type === "secret_text").map(({ name }) => name);
  const hasCredential = [...Object.keys(settings.vars), ...secrets].some((name) => CREDENTIAL.test(name));
  const names = [
    ...(isNew && !secrets.includes("CONCLAVE_OPERATOR_TOKEN") ? ["CONCLAVE_OPERATOR_TOKEN"] : []),
    ...(isOn(settings.vars.CONCLAVE_AUTH_ENABLED) && !hasCredential ? ["CONCLAVE_AUTH_API_KEY_app"] : []),
  ];
  // Never restore an old secret to a running deployment: the user may have deleted it because it leaked.
  const missing = Object.fromEntries(names.map((name) => [name, (isNew && kept.secrets[name]) || newSecret()]));
  Object.assign(kept.secrets, missing);
  saveSecrets(settings.name, kept);
  return { kept, missing };
}

/**
 * Loads the locally saved secrets of this deployment. If they belong to another deployment with the same Worker name,
 * they are moved to a separate file.
 * @returns {ReturnType<typeof readSecrets>}
 */
function loadSavedSecrets(/** @type {Settings} */ { name, account_id, vars }) {
  const owner = `${account_id} ${vars.CONCLAVE_IDENTIFIER}`;
  const found = readSecrets(name);
  if (found.owner === owner) return found;
  if (Object.keys(found.secrets).length > 0) saveSecrets(`${name}.until-${Date.now()}`, { ...found, origins: [] });
  return { owner, origins: [], secrets: {} };
}
