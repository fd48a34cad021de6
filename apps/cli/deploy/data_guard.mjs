// Rejects a deploy that would cut a running deployment off from its data.

/** @import { Binding, DeployedWorker } from "./account.mjs" */
/** @import { Settings } from "./settings.mjs" */
import { isDeepStrictEqual } from "node:util";
import { Failure } from "../shared/failure.mjs";

/**
 * @typedef {{ worker: string, environment: string, className: string }} Namespace The identity of a Durable Object
 *   namespace: the Worker that defines its class, that Worker's service environment, and the name of the class.
 */

/** The variables that must never change after the first deploy. If one does, the Durable Objects reject every call. */
const IMMUTABLE_VARIABLES = ["CONCLAVE_IDENTIFIER", "CONCLAVE_JURISDICTION"];

/** The binding of the R2 bucket that stores old envelopes and files. */
const ARCHIVE = "ConclaveArchive";

/** The service environment of a binding that does not name one. */
const DEFAULT_ENVIRONMENT = "production";

/** Throws if `settings` change the deployment's identifier or jurisdiction, or point a binding at other data. */
export function checkSameDeployment(/** @type {Settings} */ settings, /** @type {DeployedWorker} */ deployed) {
  checkImmutableVariables(settings, deployed.bindings);
  for (const binding of deployed.bindings) {
    // An agent's class belongs to the app and can have any name, so check every class.
    if (binding.type === "durable_object_namespace") checkSameNamespace(settings, binding, deployed.migrationTag);
    else if (binding.type === "r2_bucket" && binding.name === ARCHIVE) checkSameBucket(settings, binding);
  }
}

/** @param {Settings} settings @param {Binding[]} bindings */
function checkImmutableVariables({ file, name, vars }, bindings) {
  for (const variable of IMMUTABLE_VARIABLES) {
    const binding = bindings.find((candidate) => candidate.name === variable);
    const deployed = String(binding?.text ?? binding?.json ?? "");
    if (deployed !== String(vars[variable] ?? "")) {
      throw new Failure(
        `${variable} cannot change, because the data of "${name}" is tied to it; set it to "${deployed}" in ${file}`,
      );
    }
  }
}

/**
 * Throws unless the archive keeps its bucket, which R2 identifies by both name and jurisdiction.
 * @param {Settings} settings @param {Binding} deployed
 */
function checkSameBucket({ file, name, r2_buckets }, { bucket_name, jurisdiction }) {
  const bound = r2_buckets.find(({ binding }) => binding === ARCHIVE);
  // If the configuration names no bucket, wrangler keeps the deployed one, provided that the jurisdiction matches.
  const keepsName = (bound?.bucket_name ?? bucket_name) === bucket_name;
  const keepsJurisdiction = (bound?.jurisdiction ?? "default") === (jurisdiction ?? "default");
  if (bound && keepsName && keepsJurisdiction) return;
  const setting = jurisdiction ? `with the \`jurisdiction\` "${jurisdiction}"` : "without a `jurisdiction`";
  throw new Failure(
    `"${name}" has existing data in the bucket ${bucket_name}; bind it as ${ARCHIVE} under \`r2_buckets\` in ${file}, ${setting}`,
  );
}

/**
 * Throws unless the binding `deployed` will refer to the same Durable Objects after the deploy.
 * @param {Settings} settings @param {Binding} deployed @param {string | undefined} migrationTag
 */
function checkSameNamespace(settings, deployed, migrationTag) {
  const { file, name, durable_objects } = settings;
  const bound = durable_objects.bindings.find((binding) => binding.name === deployed.name);
  // The app may remove its own bindings. `readSettings` has already checked that the backend's are present.
  if (!bound) return;
  const before = namespaceOf(deployed, name);
  const migrated = followMigrations(settings, before, migrationTag);
  const after = migrated && followExports(settings, migrated);
  if (!migrated || !after) {
    throw new Failure(
      `"${name}" has existing data in the class ${before.className}, which this deploy would delete; remove that deletion from ${file}`,
    );
  }
  // Another Worker keeps its class until it completes a transfer, so a binding may still name that Worker.
  const allowed = migrated.worker === name ? [after] : [after, migrated];
  if (allowed.some((namespace) => isDeepStrictEqual(namespace, namespaceOf(bound, name)))) return;
  const owner = after.worker === name ? "" : ` of the Worker "${after.worker}" (${after.environment})`;
  const setting = after.worker === name ? ", without a `script_name`" : "";
  throw new Failure(
    `"${name}" has existing data in the class ${after.className}${owner}; bind it as ${deployed.name} in ${file}${setting}`,
  );
}

/**
 * Returns the namespace that a binding of the Worker `ownName` refers to.
 * @param {{ class_name?: string, script_name?: string, environment?: string }} binding
 * @param {string} ownName
 * @returns {Namespace}
 */
function namespaceOf({ class_name = "", script_name, environment }, ownName) {
  return { worker: script_name || ownName, environment: environment || DEFAULT_ENVIRONMENT, className: class_name };
}

/**
 * Returns where the data of `namespace` will be after the pending migrations, or `undefined` if they delete it. Like
 * wrangler, treats every migration as pending if none has the tag `appliedTag`.
 * @param {Settings} settings @param {Namespace} namespace @param {string | undefined} appliedTag
 */
function followMigrations({ name, migrations }, namespace, appliedTag) {
  let current = namespace;
  for (const migration of migrations.slice(migrations.findIndex(({ tag }) => tag === appliedTag) + 1)) {
    const { worker, className } = current;
    if (worker === name && migration.deleted_classes?.includes(className)) return undefined;
    const move =
      worker === name
        ? migration.renamed_classes?.find(({ from }) => from === className)
        : migration.transferred_classes?.find(({ from, from_script }) => from === className && from_script === worker);
    if (move) current = namespaceOf({ class_name: move.to }, name);
  }
  return current;
}

/**
 * Like `followMigrations`, for classes that are declared in `exports`.
 * @param {Settings} settings @param {Namespace} namespace
 */
function followExports({ name, exports }, namespace) {
  const { worker, className: class_name } = namespace;
  const entry = exports[class_name];
  if (entry?.type !== "durable-object") return namespace;
  if (worker !== name) {
    const isTransferredHere = entry.state === "expecting-transfer" && entry.transfer_from === worker;
    return isTransferredHere ? namespaceOf({ class_name }, name) : namespace;
  }
  switch (entry.state) {
    case "deleted":
      return undefined;
    case "renamed":
      return namespaceOf({ class_name: entry.renamed_to }, name);
    case "transferred":
      return namespaceOf({ class_name, script_name: entry.transferred_to }, name);
    default:
      return namespace;
  }
}
