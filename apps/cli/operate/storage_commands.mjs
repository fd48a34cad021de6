// The commands that report storage usage and free up space.

/** @import { Context } from "./commands.mjs" */
/** @import { DeploymentClient, Usage } from "./deployment_client.mjs" */
import { agentWarnings, checkAgent, jobWarnings } from "./agent_health.mjs";
import { forEachInParallel, REGISTRY_LOST_MESSAGE } from "./deployment_client.mjs";
import { reshardWarnings } from "./reshard.mjs";
import { showProgress, formatSize, formatTable } from "../shared/terminal.mjs";

/** The names of the topic kinds, indexed by a topic's first byte. */
const TOPIC_KINDS = ["group messages", "welcomes", "identity updates", "key packages", "commit log"];

const AGENT_STATES = {
  works: "works",
  fails: "fails",
  unreachable: "could not be reached",
  "no-route": "none found; if your Worker has one, call `routeOperator` before your login check",
};

/** Runs the `status` command, which reports the health of the backend and the agent. */
export async function reportStatus(/** @type {Context} */ { deployment, agent, backendOnly }) {
  const found = await deployment.call("status");
  const warnings = new Set(found.error === null ? [] : [found.error]);
  const rows = found.objects.map(({ name, state, bytes, error, archive }) => {
    if (state === "restoring") warnings.add("a restore has not finished; if it was interrupted, run it again");
    else if (error !== null) warnings.add(error.startsWith(name) ? error : `${name}: ${error}`);
    const used = bytes !== null && name.startsWith("shard-") ? bytes / found.shardCapacityBytes : undefined;
    const room = formatSize(found.shardCapacityBytes);
    if (used !== undefined && used >= 1)
      warnings.add(`${name} has used all of its ${room} and is rejecting new envelopes`);
    else if (used !== undefined && used >= 0.5) warnings.add(`${name} has used at least half of its ${room}`);
    for (const advice of archive?.advice ?? []) warnings.add(`${name} ${advice}`);
    return [
      name,
      state,
      bytes === null ? "unknown" : formatSize(bytes),
      used === undefined ? "" : `${Math.floor(100 * used)} %`,
      archive ? formatSize(archive.bytes) : "",
    ];
  });
  for (const warning of reshardWarnings(found)) warnings.add(warning);
  if ([...warnings].some((warning) => warning.includes(REGISTRY_LOST_MESSAGE)))
    warnings.add(
      "run `conclave operate restore PLACE` or, only if this is a new deployment, remove the pin in CONCLAVE_REGISTRY_KEY",
    );
  // Skip the agent check if the backend is down, because it would always fail.
  const health = found.serving && !backendOnly ? await checkAgent(agent) : undefined;
  for (const warning of health ? [...agentWarnings(health), ...jobWarnings(health)] : []) warnings.add(warning);
  const facts = [
    ["Deployment", `${found.identifier} at ${deployment.url}, version ${found.version}`],
    ["Health check", found.serving ? "passes" : "fails"],
    ["Agent", health ? AGENT_STATES[health.state] : "not checked"],
    ["Router instance", found.routerInstance ?? "unknown"],
    ["Last sequence id", found.lastSequenceId ?? "unknown"],
    ["Closed boundary", found.closedBoundary ?? "unknown"],
    ["Sequencer epoch", found.sequencerEpoch ?? "unknown"],
    ...found.settings,
  ];
  const parts = [
    formatTable(facts, 2),
    formatTable([["OBJECT", "STATE", "SIZE", "USED", "ARCHIVED"], ...rows], 2),
    [...warnings].map((text) => `warning: ${text}`).join("\n"),
  ];
  return {
    json: { ...found, agent: health, warnings: [...warnings] },
    text: parts.join("\n\n").trimEnd(),
    hasWarnings: warnings.size > 0,
  };
}

/** Runs the `topics` command, which lists the largest topics. */
export async function listTopics(/** @type {Context} */ { deployment, limit }) {
  /** @type {(Usage & { topic: string, kind: string, shard: string })[]} */
  let found = [];
  let scanned = 0;
  await forEachInParallel(await fetchShards(deployment), async (shard, signal) => {
    const request = { object: shard, limit, cursor: /** @type {unknown} */ (null) };
    do {
      const step = await deployment.call("largest-topics", request);
      const added = step.topics.map((entry) => ({
        ...entry,
        kind: TOPIC_KINDS[Number.parseInt(entry.topic.slice(0, 2), 16)],
        shard,
      }));
      // A topic's totals are cumulative, so a later entry replaces an earlier one.
      found = takeLargest(new Map([...found, ...added].map((entry) => [entry.topic, entry])), limit);
      request.cursor = step.cursor;
      scanned += step.scanned;
      showProgress(`Scanned ${scanned.toLocaleString("en")} envelopes`);
    } while (request.cursor !== null && !signal.aborted);
  });
  const rows = found.map(({ topic, kind, shard, envelopes, bytes }) => [
    topic,
    kind,
    shard,
    envelopes,
    formatSize(bytes),
  ]);
  const text =
    rows.length > 0
      ? formatTable([["TOPIC", "KIND", "SHARD", "ENVELOPES", "SIZE"], ...rows], 3)
      : "No envelopes are stored.";
  return { json: { topics: found }, text };
}

/** Runs the `callers` command, which lists the callers that have published and uploaded the most. */
export async function listCallers(/** @type {Context} */ { deployment, limit }) {
  /** @type {Map<string, Usage & { caller: string }>} */
  const totals = new Map();
  const { objects } = await deployment.call("status");
  const counting = objects.map(({ name }) => name).filter((name) => name.startsWith("shard-") || name === "files");
  await forEachInParallel(counting, async (object) => {
    for (const { caller, envelopes, bytes } of (await deployment.call("largest-callers", { object })).callers) {
      const before = totals.get(caller) ?? { envelopes: 0, bytes: 0 };
      totals.set(caller, { caller, envelopes: before.envelopes + envelopes, bytes: before.bytes + bytes });
    }
  });
  const found = takeLargest(totals, limit);
  const rows = found.map(({ caller, envelopes, bytes }) => [caller, envelopes, formatSize(bytes)]);
  const text =
    rows.length > 0
      ? formatTable([["CALLER", "ENVELOPES", "PUBLISHED"], ...rows], 1)
      : "No caller has published enough to be listed.";
  return { json: { callers: found }, text };
}

/** Runs the `delete-topic` command. */
export async function deleteTopic(/** @type {Context} */ { deployment, allArguments: topics, confirm }) {
  const { objects } = await deployment.call("status");
  const subject = topics.length === 1 ? `the topic ${topics[0]}` : `${topics.length} topics`;
  await confirm(`This deletes every envelope in ${subject} at ${deployment.url}.`, "delete");
  let deleted = 0;
  const report = () => `Envelopes deleted: ${deleted.toLocaleString("en")}`;
  for (const topic of topics) {
    const request = { topic, cursor: /** @type {unknown} */ (null) };
    do {
      const step = await deployment.call("delete-topic", request);
      request.cursor = step.cursor;
      deleted += step.deleted;
      showProgress(report());
    } while (request.cursor !== null);
  }
  const note =
    "\nTheir space will not be freed until the running backup ends. If that backup was abandoned, run `abort-backup`.";
  return { json: { deleted }, text: report() + (objects.some(({ state }) => state === "backing-up") ? note : "") };
}

/** Runs the `delete-file` command. */
export async function deleteFile(/** @type {Context} */ { deployment, allArguments: digests, confirm }) {
  const subject = digests.length === 1 ? `the file ${digests[0]}` : `${digests.length} files`;
  await confirm(`This deletes ${subject} at ${deployment.url}.`, "delete");
  let deleted = 0;
  for (const digest of digests) deleted += (await deployment.call("delete-file", { digest })).deleted;
  return { json: { deleted }, text: `Files deleted: ${deleted.toLocaleString("en")}` };
}

async function fetchShards(/** @type {DeploymentClient} */ deployment) {
  const { objects } = await deployment.call("status");
  return objects.map(({ name }) => name).filter((name) => name.startsWith("shard-"));
}

/** @type {<T extends Usage>(entries: Map<string, T>, limit: number) => T[]} */
function takeLargest(entries, limit) {
  return [...entries.values()].sort((one, other) => other.bytes - one.bytes).slice(0, limit);
}
