// Turns the options of `conclave deploy` into settings, and asks for the missing ones before the first deploy.

/** @import { Settings } from "./settings.mjs" */
import { randomBytes } from "node:crypto";
import path from "node:path";
import { assignments, wholeNumber } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";
import { ask } from "../shared/terminal.mjs";
import { SECRET_NAME } from "../shared/variables.mjs";
import { SETTINGS_FILE, WORKER_NAME } from "./settings.mjs";

/** @typedef {Partial<Record<keyof typeof RULES | "account" | "shards", string>> & { var?: string[] }} Answers */
/** @typedef {{ accepts: (text: string) => boolean, wanted: string }} Rule */

// A test compares these two with docs/configuration.md.
export const LOCATIONS = ["wnam", "enam", "sam", "weur", "eeur", "apac", "apac-ne", "apac-se", "oc", "afr", "me"];
export const JURISDICTIONS = ["eu", "us", "fedramp", "fedramp-high"];

/** @type {(choices: string[]) => Rule} */
export const oneOf = (choices) => ({
  accepts: (text) => choices.includes(text),
  wanted: `one of ${choices.join(", ")}`,
});

/** @satisfies {Record<string, Rule>} */
const RULES = {
  name: { accepts: (text) => WORKER_NAME.test(text), wanted: "up to 63 lower-case letters, digits and inner hyphens" },
  access: oneOf(["key", "open"]),
  location: oneOf(["any", ...LOCATIONS]),
  jurisdiction: oneOf(["none", ...JURISDICTIONS]),
  identifier: { accepts: (text) => /^[!-~]{1,256}$/.test(text), wanted: "up to 256 ASCII characters without spaces" },
};

/** Asks until the answer is valid. An empty answer means `preset`. */
export async function askFor(/** @type {string} */ question, /** @type {Rule} */ rule, /** @type {string} */ preset) {
  console.error(`\n${question}`);
  for (;;) {
    const answer = (await ask(`[${preset}] > `)) || preset;
    if (rule.accepts(answer)) return answer;
    console.error(`Please type ${rule.wanted}.`);
  }
}

/**
 * The settings of a new deployment. Unless `mayAsk` is set, a missing answer gets its default.
 * @param {Answers} given @param {boolean} mayAsk @returns {Promise<Settings>}
 */
export async function newSettings(given, mayAsk) {
  check(given);
  const answer = async (
    /** @type {keyof typeof RULES} */ option,
    /** @type {string} */ preset,
    /** @type {string} */ question,
  ) => given[option] ?? (mayAsk ? askFor(question, RULES[option], preset) : preset);
  const folder = path
    .basename(process.cwd())
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "-");
  const name = await answer(
    "name",
    WORKER_NAME.test(folder) ? folder : "conclave",
    "What is the deployment's name? It becomes part of the address.",
  );
  const access = await answer(
    "access",
    "key",
    "Who may use it?\n  key   people who have a key, which is made for you\n  open  anybody, at your cost",
  );
  const location = await answer(
    "location",
    "any",
    `Where are most of its users? The data cannot move later.
  wnam, enam  western, eastern North America    sam  South America    afr  Africa
  weur, eeur  western, eastern Europe           apac Asia-Pacific     me   Middle East
  any         near the first caller             oc   Oceania`,
  );
  const jurisdiction = await answer(
    "jurisdiction",
    "none",
    `Must the data stay in a legal area (${JURISDICTIONS.join(", ")})? This is permanent.`,
  );
  const identifier = given.identifier ?? `${name}-${randomBytes(6).toString("hex")}`;
  const variables = variablesOf({ ...given, access, location, jurisdiction, identifier });
  return { name, vars: Object.fromEntries(Object.entries(variables).filter(([, value]) => value !== "")) };
}

/** Fails if the saved settings have a misplaced variable, or an option contradicts them. Repeating the first command is fine. */
export function checkAgainst(/** @type {Settings} */ saved, /** @type {Answers} */ given) {
  check(given);
  const mistake = misplacedVariable(saved.vars);
  if (mistake) throw new Failure(mistake);
  /** @type {Record<string, unknown>} */
  const present = { name: saved.name, account_id: saved.account_id ?? given.account, ...saved.vars };
  for (const [key, value] of Object.entries({ name: given.name, account_id: given.account, ...variablesOf(given) })) {
    if (value !== undefined && value !== String(present[key] ?? "")) {
      throw new Failure(
        `${SETTINGS_FILE} has another value for ${key}. Options set up a new deployment; to change this one, edit that file.`,
      );
    }
  }
}

function check(/** @type {Answers} */ given) {
  for (const [option, { accepts, wanted }] of Object.entries(RULES)) {
    const text = given[/** @type {keyof typeof RULES} */ (option)];
    if (text !== undefined && !accepts(text)) throw new UsageFailure(`--${option} must be ${wanted}`);
  }
  const mistake = misplacedVariable(assignments(given.var));
  if (mistake) throw new UsageFailure(mistake);
  if (given.shards !== undefined) wholeNumber("--shards", given.shards, 1024);
}

/** Explains the first name that does not belong under `[vars]`, if there is one. */
function misplacedVariable(/** @type {object} */ variables) {
  const secret = Object.keys(variables).find((name) => SECRET_NAME.test(name));
  if (secret) return `a secret does not belong in ${SETTINGS_FILE}; use \`npx conclave wrangler secret put ${secret}\``;
  // A line such as `workers_dev = false` at the end of the file would become a variable, and have no effect.
  const foreign = Object.keys(variables).find((name) => !name.startsWith("CONCLAVE_"));
  if (foreign)
    return `${foreign} is not a variable of the backend; if it is a key of wrangler.toml, put it above [vars] in ${SETTINGS_FILE}`;
}

/** The variables that the answers decide. An empty value stands for "not set". */
function variablesOf(/** @type {Answers} */ { identifier, access, location, jurisdiction, shards, var: others }) {
  return {
    ...(identifier && { CONCLAVE_IDENTIFIER: identifier }),
    ...(access && { [access === "open" ? "CONCLAVE_OPEN" : "CONCLAVE_AUTH_ENABLED"]: "true" }),
    ...(location && { CONCLAVE_LOCATION_HINT: location === "any" ? "" : location }),
    ...(jurisdiction && { CONCLAVE_JURISDICTION: jurisdiction === "none" ? "" : jurisdiction }),
    ...(shards && { CONCLAVE_SHARDS: shards }),
    ...assignments(others),
  };
}
