// The commands that the Registry runs: suspensions, devices, registration tokens and key rotation.

/** @import { Context } from "./commands.mjs" */
/** @import { Status } from "./deployment_client.mjs" */
import { Failure } from "../shared/failure.mjs";
import { formatUtcMinute, formatTable, quoteUntrusted } from "../shared/terminal.mjs";

const DAY_SECONDS = 24 * 60 * 60;
const HASHED_USER_ID = /^~[\w-]{43}$/;
const blocked = (/** @type {"name" | "caller"} */ subject) =>
  `It is blocked in case someone uses it later. If you mistyped it, undo that with \`resume-${subject}\`, and suspend the right one.`;

/** Creates the handler for one of the four commands that suspend or resume a name or a caller. */
export function suspensionCommand(
  /** @type {"suspend" | "resume"} */ action,
  /** @type {"name" | "caller"} */ subject,
) {
  return async (/** @type {Context} */ { deployment, argument }) => {
    // A user id is never trimmed, because it can contain any character.
    const target = argument.startsWith("user:") ? argument : argument.trim();
    const json = await deployment.call(`${action}-${subject}`, { [subject]: target });
    if (action === "suspend") {
      const unknown =
        subject === "name" ? explainUnknownName(json, target) : await explainUnknownCaller(deployment, target);
      // The suspension stays in place, because someone who can sign in can make calls without registering a device.
      if (unknown) {
        const text = `warning: ${unknown}\n${blocked(subject)}`;
        return { json: { ...json, isKnown: false }, text, hasWarnings: true };
      }
    }
    const [changed, unchanged] = action === "suspend" ? ["is now", "was already"] : ["is no longer", "was not"];
    return { json, text: `The ${subject} ${quoteUntrusted(target)} ${json.changed ? changed : unchanged} suspended.` };
  };
}

/**
 * Says why `name` seems to be mistyped. Returns `undefined` unless the Registry reports it as unknown.
 * @param {{ changed: boolean, isKnown?: boolean }} result @param {string} name
 */
function explainUnknownName({ isKnown }, name) {
  return isKnown === false ? `no such name is registered: ${quoteUntrusted(name)}.` : undefined;
}

/**
 * Says why `caller` seems to be mistyped. Returns `undefined` if the deployment knows it, or cannot look it up, as with
 * a hashed user id or an agent.
 * @param {Context["deployment"]} deployment @param {string} caller
 */
async function explainUnknownCaller(deployment, caller) {
  const user = /^user:(.+)$/s.exec(caller)?.[1];
  if (user !== undefined) {
    if (HASHED_USER_ID.test(user) || (await deployment.call("devices", { user })).devices.length > 0) return undefined;
    return `no such user is known: ${quoteUntrusted(user)} has no devices. Ids must match exactly, including capitals and spaces.`;
  }
  const key = /^api_key:([^@]+)/.exec(caller)?.[1];
  if (key === undefined) return undefined;
  const names = apiKeyNames(await deployment.call("status"));
  if (names.includes(key)) return undefined;
  return `no such API key is configured: ${quoteUntrusted(key)}. Names are case-sensitive. Configured keys: ${names.join(", ") || "none"}`;
}

/** Returns the API keys' names, as `describe_credentials` in crates/operations/src/configuration lists them. */
function apiKeyNames(/** @type {Status} */ { settings }) {
  const credentials = new Map(settings).get("Credentials") ?? "";
  return /API keys: (?!none;)([^;]+)/.exec(credentials)?.[1].split(", ") ?? [];
}

/** Runs the `suspended` command, which lists the suspended names and callers. */
export async function listSuspended(/** @type {Context} */ { deployment }) {
  const json = await deployment.call("suspended");
  const rows = [...json.names.map((name) => ["name", name]), ...json.callers.map((caller) => ["caller", caller])];
  return { json, text: rows.length > 0 ? formatTable(rows, 2) : "No names or callers are suspended." };
}

/**
 * Throws if `user` looks like a hashed user id. The `callers` command prints a long or unusual id as a hash, but the
 * Registry cannot look up a user by that hash.
 */
export function requireUnhashedUserId(/** @type {string} */ user) {
  if (HASHED_USER_ID.test(user))
    throw new Failure(`user:${user} is the hash of an id; use the original id from your login`);
}

/** Runs the `devices` command, which lists a user's devices. */
export async function listDevices(/** @type {Context} */ { deployment, argument: user }) {
  const json = await deployment.call("devices", { user });
  if (json.devices.length === 0) requireUnhashedUserId(user);
  if (json.devices.length === 0) return { json, text: `user:${user} has no devices.` };
  const formatTime = (/** @type {number | null} */ ms) => (ms === null ? "" : formatUtcMinute(ms));
  const rows = json.devices.map(({ name, state, registeredMs, openedMs, retiredMs }) => [
    name,
    state,
    ...[registeredMs, openedMs, retiredMs].map(formatTime),
  ]);
  const text = formatTable([["DEVICE", "STATE", "REGISTERED", "OPENED", "RETIRED"], ...rows], 5);
  return { json, text: json.hasMore ? `${text}\nOlder devices are not shown.` : text };
}

/** Runs the `retire-device` command. */
export async function retireDevice(/** @type {Context} */ { deployment, argument: name, confirm }) {
  await confirm(`This permanently retires the device ${name} at ${deployment.url}.`, "retire");
  const json = await deployment.call("retire-device", { name });
  return { json, text: `The device ${name} ${json.changed ? "is now" : "was already"} retired.` };
}

/** Runs the `admission-token` command, which issues a single-use token for registering a name. */
export async function issueAdmissionToken(/** @type {Context} */ { deployment, argument: name, days }) {
  const json = await deployment.call("name-token", { name, seconds: days * DAY_SECONDS });
  return { json, text: json.token };
}

/** Runs the `rotate-key` command, which gives the Registry a new signing key. */
export async function rotateKey(/** @type {Context} */ { deployment, now, confirm }) {
  await confirm(`This gives the Registry at ${deployment.url} a new signing key.`, "rotate");
  const json = await deployment.call("rotate-key", { now });
  const from = new Date(json.signsFromMs).toISOString();
  return {
    json,
    text: `New cards will be signed with the key ${json.key} from ${from}.\nTake a new backup, because older backups do not contain this key.`,
  };
}
