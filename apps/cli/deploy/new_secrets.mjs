// Makes the secrets that a deployment lacks.

/** @import { Binding } from "./account.mjs" */
/** @import { Settings } from "./settings.mjs" */
import { keepSecrets, newSecret, readSecrets } from "../shared/secrets.mjs";
import { isOn } from "../shared/variables.mjs";

/** The variables and secrets that let a caller in while credentials are on. */
const CREDENTIAL = /^CONCLAVE_AUTH_(API_KEY_.*|JWKS_URL|KEYS|AGENTS)$/;

/**
 * Makes and saves the `missing` secrets, if there are any. A second attempt to create a deployment gets the same ones.
 * @param {Settings} settings @param {Binding[]} deployed @param {boolean} isNew Whether no backend runs yet.
 */
export function prepareSecrets(settings, deployed, isNew) {
  const kept = keptFor(settings);
  const secrets = deployed.filter(({ type }) => type === "secret_text").map(({ name }) => name);
  const hasCredential = [...Object.keys(settings.vars), ...secrets].some((name) => CREDENTIAL.test(name));
  const names = [
    ...(isNew && !secrets.includes("CONCLAVE_OPERATOR_TOKEN") ? ["CONCLAVE_OPERATOR_TOKEN"] : []),
    ...(isOn(settings.vars.CONCLAVE_AUTH_ENABLED) && !hasCredential ? ["CONCLAVE_AUTH_API_KEY_app"] : []),
  ];
  // A running deployment never gets an old secret back: the user may have deleted it because it leaked.
  const missing = Object.fromEntries(names.map((name) => [name, (isNew && kept.secrets[name]) || newSecret()]));
  Object.assign(kept.secrets, missing);
  keepSecrets(settings.name, kept);
  return { kept, missing: names.length > 0 ? missing : undefined };
}

/** @returns {ReturnType<typeof readSecrets>} This deployment's secrets. Those of another with the same name are moved aside. */
function keptFor(/** @type {Settings} */ { name, account_id, vars }) {
  const owner = `${account_id} ${vars.CONCLAVE_IDENTIFIER}`;
  const found = readSecrets(name);
  if (found.owner === owner) return found;
  if (Object.keys(found.secrets).length > 0) keepSecrets(`${name}.until-${Date.now()}`, { ...found, origins: [] });
  return { owner, origins: [], secrets: {} };
}
