// One user of an app fills the permanent storage, with the API key that all its users have.

/** @import { Attacker } from "../flood.mjs" */
import { beginner } from "../victims.mjs";
import * as fillStorage from "./fill_storage.mjs";

const KEY = "the-key-that-every-user-of-the-app-has";

/** The key of a default `conclave deploy`, and a budget that the attack reaches within seconds. */
export const variables = {
  CONCLAVE_AUTH_ENABLED: true,
  CONCLAVE_AUTH_API_KEY_app: KEY,
  CONCLAVE_BUDGET_PERMANENT_MIB: 16,
};
const headers = { authorization: `Bearer ${KEY}` };

/** @param {string} url */
export const victim = (url) => beginner(url, headers);

/** @param {Attacker} target */
export const attack = (target) => fillStorage.attack({ ...target, headers });
