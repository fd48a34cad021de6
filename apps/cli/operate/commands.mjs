// Defines the `operate` commands and their options, with the help text for each.

/** @import { AgentRoute } from "../shared/agent_route.mjs" */
/** @import { Deployment } from "./deployment.mjs" */
import { agentNameOf, userIdOf } from "../shared/addresses.mjs";
import { VERBOSE_OPTION } from "../shared/log.mjs";
import { abortBackup, backUp, verify } from "./backup.mjs";
import { eraseUser } from "./erase.mjs";
import { devices, retireDevice, rotateKey, suspended, suspension, token } from "./registry.mjs";
import { SHARDS_MAX, abortReshard, reshard } from "./reshard.mjs";
import { restore } from "./restore.mjs";
import { callers, deleteFile, deleteTopic, status, topics } from "./storage.mjs";

/**
 * @typedef {object} Context The parsed command line.
 * @property {Deployment} deployment
 * @property {AgentRoute} agent The agent's operator route at the deployment's origin. The route may not exist.
 * @property {string} argument
 * @property {string[]} allArguments
 * @property {boolean} keepRegistry
 * @property {boolean} backendOnly
 * @property {boolean} acceptPause
 * @property {number} limit
 * @property {number} days
 * @property {boolean} now
 * @property {(consequence: string, word: string) => Promise<void>} confirm
 *
 * @typedef {object} Command
 * @property {string} [argument] The name of the command's argument, if any. A trailing `...` means that it can be
 *   repeated.
 * @property {(keyof typeof OPTIONS)[]} [options] The options that the command accepts in addition to the common ones.
 * @property {string} summary
 * @property {string} [details]
 * @property {(context: Context) => Promise<{ json: object, text: string, hasWarnings?: boolean }>} run
 */

export const OPTIONS = /** @type {const} */ ({
  url: {
    type: "string",
    usage: "--url URL",
    help: "The deployment [default: $CONCLAVE_URL, or http://127.0.0.1:8787]",
  },
  json: { type: "boolean", usage: "--json", help: "Print the result or the error as JSON" },
  verbose: VERBOSE_OPTION,
  yes: { type: "boolean", short: "y", usage: "-y, --yes", help: "Do not ask for confirmation" },
  help: { type: "boolean", short: "h", usage: "-h, --help", help: "Print help, also for one command" },
  limit: { type: "string", usage: "--limit N", help: "How many to list, up to 1000 [default: 20]" },
  days: { type: "string", usage: "--days N", help: "How long the token is valid, up to 365 [default: 7]" },
  "keep-registry": { type: "boolean", usage: "--keep-registry", help: "Keep the present names, suspensions and keys" },
  "backend-only": { type: "boolean", usage: "--backend-only", help: "Do not call the agent in your Worker" },
  "accept-pause": {
    type: "boolean",
    usage: "--accept-pause",
    help: "If the copy cannot catch up with publishes, pause them for as long as it needs",
  },
  now: {
    type: "boolean",
    usage: "--now",
    help: "Use the new key at once, without giving clients ten minutes to learn it",
  },
});

export const COMMON_OPTIONS = /** @type {const} */ (["url", "json", "verbose", "yes", "help"]);

/**
 * Parsers that strip the optional `user:` or `agent:` prefix from an argument, keyed by the argument's name.
 * @type {Record<string, (text: string) => string>}
 */
export const ARGUMENT_READERS = { USER: userIdOf, NAME: agentNameOf };

const CALLER =
  "CALLER is api_key:NAME[@ADDRESS], jwt:ISSUER#SUBJECT, user:USER_ID, program:NAME, agent:AGENT_ID or ip:ADDRESS,\nas `callers` prints it.";
const PLACE = `PLACE is a folder, or r2://BUCKET/PREFIX. A bucket needs the environment variables R2_ACCESS_KEY_ID,
R2_SECRET_ACCESS_KEY and R2_ENDPOINT (https://ACCOUNT_ID.r2.cloudflarestorage.com).`;

/** @type {Record<string, Command>} */
export const COMMANDS = {
  status: {
    options: ["backend-only"],
    summary:
      "Show the health of the backend and of your agent, the main settings, and the state and size of every object",
    details:
      "Exits with 3 after a warning: your agent does not work, an object is not serving, it is time to reshard, or an archive fails or fills up.",
    run: status,
  },
  topics: {
    options: ["limit"],
    summary: "List the largest topics",
    details: "Measures every envelope in small steps, so it takes a while on a large deployment.",
    run: topics,
  },
  callers: {
    options: ["limit"],
    summary: "List the callers that have published and uploaded the most",
    details:
      "The figures are estimates, and include envelopes that were deleted since. Small and idle callers are left out.",
    run: callers,
  },
  "delete-topic": {
    argument: "TOPIC...",
    summary: "Delete every envelope of one or more topics",
    details:
      "TOPIC is hexadecimal, as `topics` prints it. Callers can still publish to the topic, so suspend an abuser first.",
    run: deleteTopic,
  },
  "delete-file": {
    argument: "DIGEST...",
    summary: "Delete one or more files",
    details: "DIGEST is the end of the file's address. Callers can upload the file again, so suspend an abuser first.",
    run: deleteFile,
  },
  "suspend-caller": {
    argument: "CALLER",
    summary: "Reject the calls of a caller",
    details: CALLER,
    run: suspension("suspend", "caller"),
  },
  "resume-caller": {
    argument: "CALLER",
    summary: "End the suspension of a caller",
    details: CALLER,
    run: suspension("resume", "caller"),
  },
  "suspend-name": { argument: "NAME", summary: "Suspend a device or agent", run: suspension("suspend", "name") },
  "resume-name": { argument: "NAME", summary: "End the suspension of a name", run: suspension("resume", "name") },
  suspended: { summary: "List the suspended names and callers", run: suspended },
  devices: {
    argument: "USER",
    summary: "List the devices of a user",
    details: "USER is user:ID, or only the id.",
    run: devices,
  },
  "retire-device": {
    argument: "NAME",
    summary: "Retire a user's device, for ever",
    details: "NAME begins with u-, as `devices` prints it. With the login, the user can still add a new device.",
    run: retireDevice,
  },
  "erase-user": {
    argument: "USER",
    options: ["backend-only"],
    summary: "Erase a user from the backend and from your agent, for ever",
    details: `It retires the user's devices. Your agent forgets its direct conversations with them.
If it is a successor, its predecessors' stores are deleted, with every user's conversations.

First end the user's login. If the command is interrupted, run it again. Run it again after a restore too.`,
    run: eraseUser,
  },
  token: {
    argument: "NAME",
    options: ["days"],
    summary: "Print a token that registers a name once",
    details:
      "The client passes it as `admissionToken`. It also works for a reserved name, and replaces the name's earlier token.",
    run: token,
  },
  "rotate-key": {
    options: ["now"],
    summary: "Give the Registry a new key, signed by the old one",
    details: "If CONCLAVE_REGISTRY_SEED is set, first put the new seed in the secret CONCLAVE_REGISTRY_NEXT_SEED.",
    run: rotateKey,
  },
  backup: {
    argument: "PLACE",
    options: ["backend-only"],
    summary: "Copy all of the backend's data, while the deployment serves",
    details: `${PLACE}\n\nKeep the backup secret: it has the keys for push, and can have the Registry's private key.
Exits with 3 if it has copied the backend, but your agent does not work, or a deployment
that is not on this machine lacks CONCLAVE_REGISTRY_KEY.`,
    run: backUp,
  },
  "abort-backup": { summary: "Drop the snapshot of an abandoned backup", run: abortBackup },
  verify: {
    argument: "PLACE",
    summary: "Check a backup's checksums, without a deployment",
    details: PLACE,
    run: verify,
  },
  restore: {
    argument: "PLACE",
    options: ["keep-registry"],
    summary: "Replace the backend's data with a backup, and check your agent",
    details: `${PLACE}\n\nThe deployment needs the backup's identifier and Registry seed, and gets the backup's number of shards.
It serves no data until the restore finishes. If the restore is interrupted, run it again.

Exits with 3 if your agent does not work. An agent that has lost its key needs a successor,
and the command then prints the steps.`,
    run: restore,
  },
  reshard: {
    argument: "N",
    options: ["accept-pause"],
    summary: "Take the deployment to N shards",
    details: `N is a multiple of the present count, up to ${SHARDS_MAX}. The shards are copied while they serve, and the command
first says how long it expects that to take. At the end, publishes pause for a few seconds, and clients retry them.

Ctrl-C gives up, unless the last step of the copy has begun. A small deployment gets there at once.
The command goes on if its terminal closes, and retries a lost connection during the copy. If it dies, run it
again within an hour. Otherwise the deployment gives up by itself, or finishes if the pause had begun.`,
    run: reshard,
  },
  "abort-reshard": {
    summary: "Give up a reshard, and keep the present shards",
    run: abortReshard,
  },
};
