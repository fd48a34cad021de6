// Defines the `operate` commands and their options, with the help text for each.

/** @import { AgentRouteClient } from "../shared/agent_route_client.mjs" */
/** @import { DeploymentClient } from "./deployment_client.mjs" */
import { parseAgentName, parseUserId } from "../shared/addresses.mjs";
import { VERBOSE_OPTION } from "../shared/log.mjs";
import { abortBackup, backUp, verifyBackup } from "./backup.mjs";
import { KEY_FILE_VARIABLE, PUBLIC_KEY_VARIABLE, SAVED_KEY_FILE } from "./backup_keys.mjs";
import { eraseUser } from "./erase.mjs";
import {
  issueAdmissionToken,
  listDevices,
  retireDevice,
  rotateKey,
  listSuspended,
  suspensionCommand,
} from "./registry_commands.mjs";
import { SHARDS_MAX, abortReshard, reshard } from "./reshard.mjs";
import { restore, restoreOrdersOnly } from "./restore.mjs";
import { listCallers, deleteFile, deleteTopic, reportStatus, listTopics } from "./storage_commands.mjs";

/**
 * @typedef {object} Context The parsed command line.
 * @property {DeploymentClient} deployment
 * @property {AgentRouteClient} agent The agent's operator route at the deployment's origin. The route may not exist.
 * @property {string} argument
 * @property {string[]} allArguments
 * @property {boolean} keepRegistry
 * @property {boolean} replaceRegistry Never set together with `keepRegistry`.
 * @property {boolean} backendOnly
 * @property {boolean} acceptPause
 * @property {number} limit
 * @property {number} days
 * @property {boolean} now
 * @property {boolean} isInteractive Whether `confirm` asks a person, which needs a terminal and no `--yes`.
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
    help: "Address of the deployment [default: $CONCLAVE_URL, or http://127.0.0.1:8787]",
  },
  json: { type: "boolean", usage: "--json", help: "Print the result or the error as JSON" },
  verbose: VERBOSE_OPTION,
  yes: { type: "boolean", short: "y", usage: "-y, --yes", help: "Do not ask for confirmation" },
  help: { type: "boolean", short: "h", usage: "-h, --help", help: "Print general help, or help for the given command" },
  limit: { type: "string", usage: "--limit N", help: "Number of entries to list, up to 1000 [default: 20]" },
  days: { type: "string", usage: "--days N", help: "Days until the token expires, up to 365 [default: 7]" },
  "keep-registry": {
    type: "boolean",
    usage: "--keep-registry",
    help: "Keep the current Registry, even if it lacks registrations or retirements that the backup has",
  },
  "replace-registry": {
    type: "boolean",
    usage: "--replace-registry",
    help: "Replace the Registry with the backup's, undoing later retirements, suspensions and erasures",
  },
  "backend-only": { type: "boolean", usage: "--backend-only", help: "Do not call the agent in your Worker" },
  "accept-pause": {
    type: "boolean",
    usage: "--accept-pause",
    help: "If the copy cannot keep up with publishes, pause them for as long as necessary",
  },
  now: {
    type: "boolean",
    usage: "--now",
    help: "Use the new key immediately, instead of giving clients ten minutes to fetch it",
  },
});

export const COMMON_OPTIONS = /** @type {const} */ (["url", "json", "verbose", "yes", "help"]);

/**
 * Parsers that strip the optional `user:` or `agent:` prefix from an argument, keyed by the argument's name.
 * @type {Record<string, (text: string) => string>}
 */
export const ARGUMENT_READERS = { USER: parseUserId, NAME: parseAgentName };

const CALLER =
  "CALLER is api_key:NAME[@ADDRESS], jwt:ISSUER#SUBJECT, user:USER_ID, program:NAME, agent:AGENT_ID or ip:ADDRESS,\nas printed by `callers`.";
const PLACE = `PLACE is a folder or r2://BUCKET/PREFIX. For a bucket, set the environment variables R2_ACCESS_KEY_ID,
R2_SECRET_ACCESS_KEY and R2_ENDPOINT (https://ACCOUNT_ID.r2.cloudflarestorage.com).`;
const PRIVATE_KEY = `The backup's private key is read from the file that the environment variable ${KEY_FILE_VARIABLE} names,
or else from ${SAVED_KEY_FILE}.`;

/** @type {Record<string, Command>} */
export const COMMANDS = {
  status: {
    options: ["backend-only"],
    summary: "Show backend and agent health, the main settings, and the state and size of every object",
    details:
      "Exits with 3 if there is a warning: your agent is unreachable or not working, an object is not serving,\nit is time to reshard, an archive is failing or filling up, or deleting expired envelopes is overdue.",
    run: reportStatus,
  },
  topics: {
    options: ["limit"],
    summary: "List the largest topics",
    details: "Scans every envelope in small batches, so it can take a while on a large deployment.",
    run: listTopics,
  },
  callers: {
    options: ["limit"],
    summary: "List the callers that have published and uploaded the most",
    details:
      "The figures are estimates, and include envelopes that have since been deleted. Low-volume and idle callers are omitted.",
    run: listCallers,
  },
  "delete-topic": {
    argument: "TOPIC...",
    summary: "Delete every envelope in one or more topics",
    details:
      "TOPIC is in hexadecimal, as printed by `topics`. Callers can still publish to the topic, so suspend an abusive caller first.",
    run: deleteTopic,
  },
  "delete-file": {
    argument: "DIGEST...",
    summary: "Delete one or more files",
    details:
      "DIGEST is the last part of the file's URL. Callers can upload the file again, so suspend an abusive caller first.",
    run: deleteFile,
  },
  "suspend-caller": {
    argument: "CALLER",
    summary: "Reject all calls from a caller",
    details: CALLER,
    run: suspensionCommand("suspend", "caller"),
  },
  "resume-caller": {
    argument: "CALLER",
    summary: "Lift a caller's suspension",
    details: CALLER,
    run: suspensionCommand("resume", "caller"),
  },
  "suspend-name": { argument: "NAME", summary: "Suspend a device or agent", run: suspensionCommand("suspend", "name") },
  "resume-name": {
    argument: "NAME",
    summary: "Lift the suspension of a device or agent",
    run: suspensionCommand("resume", "name"),
  },
  suspended: { summary: "List the suspended names and callers", run: listSuspended },
  devices: {
    argument: "USER",
    summary: "List a user's devices",
    details: "USER is user:ID, or just the id.",
    run: listDevices,
  },
  "retire-device": {
    argument: "NAME",
    summary: "Permanently retire a user's device",
    details: "NAME starts with u-, as printed by `devices`. A user who can still sign in can add a new device.",
    run: retireDevice,
  },
  "erase-user": {
    argument: "USER",
    options: ["backend-only"],
    summary: "Permanently erase a user from the backend and from your agent",
    details: `Retires the user's devices, erases your agent's direct conversations with them, and deletes the user's uploads.
Stops if it cannot reach your agent's operator route. If your Worker has no agent, pass --backend-only.
If your agent is a successor, its predecessors' stores are deleted too, including every other user's conversations.

Revoke the user's login first. Run the command again if it is interrupted, and after a restore that replaces the Registry.

Exits with 3 if one of the user's orders was running, because its outcome is then unknown.`,
    run: eraseUser,
  },
  "admission-token": {
    argument: "NAME",
    options: ["days"],
    summary: "Print a one-time token for registering a name",
    details:
      "The client passes the token as `admissionToken`. It also works for reserved names, and replaces any earlier token for the name.",
    run: issueAdmissionToken,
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
    summary: "Back up the backend's data and your agent's orders while the deployment keeps serving",
    details: `${PLACE}\n\nThe backup is encrypted with age. The first run in a terminal creates a key in ${SAVED_KEY_FILE}.
Store a copy elsewhere, because no backup can be restored without it. A scheduled job needs only the public key, in the
environment variable ${PUBLIC_KEY_VARIABLE}. To use several keys, separate them with commas.

Exits with 3 if the backend was backed up but your agent is unreachable or not working, its orders could not be read,
or CONCLAVE_REGISTRY_KEY is not set on a remote deployment.`,
    run: backUp,
  },
  "abort-backup": { summary: "Discard the snapshot of an abandoned backup", run: abortBackup },
  "verify-backup": {
    argument: "PLACE",
    summary: "Decrypt a backup and verify its checksums, without contacting a deployment",
    details: `${PLACE}\n\n${PRIVATE_KEY}`,
    run: verifyBackup,
  },
  restore: {
    argument: "PLACE",
    options: ["keep-registry", "replace-registry"],
    summary: "Replace the backend's data with a backup, and give your agent the orders that it lacks",
    details: `${PLACE}\n\n${PRIVATE_KEY}

The deployment must have the same identifier and Registry seed as the backup, and takes on the backup's shard count.
It serves no data until the restore finishes. If the restore is interrupted, run it again.

The Registry, which holds the names, devices and suspensions, is kept if it has every registration and retirement in
the backup. The topics and files that it remembers as erased are then deleted again. An empty Registry is replaced, and
the command says which revocations to repeat. In any other case, choose --keep-registry or --replace-registry.
The confirmation says if that discards the sealing secret, which signed-out users need to open their histories.

Exits with 3 if your agent is unreachable or not working, or did not receive its orders. If the agent has lost its key,
the command prints the steps for replacing it with a successor.`,
    run: restore,
  },
  "restore-orders": {
    argument: "PLACE",
    summary: "Give your agent the orders that it lacks, without changing the backend",
    details: `${PLACE}\n\n${PRIVATE_KEY}

Orders that the agent has are not changed, and those of erased users are skipped. An order that was unfinished in the
backup ends with an unknown outcome, and does not run again.`,
    run: restoreOrdersOnly,
  },
  reshard: {
    argument: "N",
    options: ["accept-pause"],
    summary: "Increase the number of shards to N",
    details: `N must be a multiple of the current shard count, up to ${SHARDS_MAX}. The command prints a time estimate, then copies the
shards while they keep serving. At the end, publishes pause for a few seconds, and clients retry them.

Ctrl-C aborts the reshard, unless the copy has reached its last step, which a small deployment does almost immediately.
The command keeps running if its terminal closes, and reconnects if the connection drops during the copy. If it is
killed, run it again within an hour. Otherwise the deployment aborts the reshard on its own, or completes it if the
pause had already started.`,
    run: reshard,
  },
  "abort-reshard": {
    summary: "Abort a reshard and keep the current shards",
    run: abortReshard,
  },
};
