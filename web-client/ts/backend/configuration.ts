/**
 * Fills in defaults for the limits that a deployment omits from its configuration or reports as 0 (CONF-025, CONF-071).
 */
import { ConclaveError } from "../rules/errors.js";
import { definedFields, toSafeInteger } from "./transport/wire.js";
import type { Configuration, Limits } from "./types.js";

const MIB = 1024 * 1024;

/** The defaults for limits that a deployment omits or reports as 0. */
const LIMITS: Limits = {
  maxEnvelopeBytes: MIB,
  maxRequestBytes: 25 * MIB,
  maxResponseBytes: 25 * MIB,
  maxPublishTopics: 1_000,
  maxQueryTopics: 1_000,
  maxQueryLimit: 1_000,
  defaultQueryLimit: 100,
  maxNewestMetadataTopics: 1_000,
  maxNewestFullTopics: 100,
  maxUpdateAdds: 100_000,
  maxUpdateRemoves: 100_000,
  maxStreamTopics: 100_000,
  maxStaticTopics: 10_000,
  maxLookupIdentifiers: 250,
  maxScwSignatures: 100,
  maxIdentityEntries: 256,
  maxUpdateFramesPerSecond: 10,
  maxUpdateBurst: 100,
  maxPingFramesPerSecond: 10,
  maxPingBurst: 100,
};

const RETENTION_SECONDS = 7_776_000;
const RETENTION = {
  groupMessageSeconds: RETENTION_SECONDS,
  welcomeSeconds: RETENTION_SECONDS,
  keyPackageSeconds: RETENTION_SECONDS,
};
const MLS = { maxGroupMembers: 250, maxInstallationsPerInbox: 10, commitLogEnabled: true };
const AUTH = { enabled: false, keys: [], audiences: [], issuers: [], requiredScopes: [] };
const HANDLES = { minNameLength: 3 };

/** A deployment's configuration as received, before defaults are filled in. */
export type PublishedConfiguration = Partial<Configuration> & Pick<Configuration, "identifier">;

/**
 * Converts a `GetConfigurationResponse` to a plain object. The field names already match the public API's, but bigints
 * must be converted to numbers.
 */
export const toPublishedConfiguration = (response: object): PublishedConfiguration =>
  toPlainObject(response) as PublishedConfiguration;

function toPlainObject(value: unknown): unknown {
  if (typeof value === "bigint") return toSafeInteger(value);
  if (Array.isArray(value)) return value.map(toPlainObject);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(definedFields(value)).map(([name, field]) => [name, toPlainObject(field)]));
}

/**
 * Completes a received configuration with defaults for its missing values. Throws if it has no deployment identifier.
 */
export function completeConfiguration(received: PublishedConfiguration): Configuration {
  if (received.identifier === "") {
    throw new ConclaveError("internal", "The server returned no deployment identifier, so it is not a backend.");
  }
  return {
    ...(received as Configuration),
    auth: received.auth ?? AUTH,
    retention: withDefaults(received.retention, RETENTION),
    limits: withDefaults(received.limits, LIMITS),
    mls: withDefaults(received.mls, MLS),
    attachments: received.attachments,
    handles: withDefaults(received.handles, HANDLES),
  };
}

/** Replaces missing and zero values with their defaults. */
function withDefaults<T extends object>(received: T | undefined, defaults: T): T {
  const given = Object.entries(received ?? {}).filter(([, value]) => value !== 0 && value !== undefined);
  return { ...defaults, ...(Object.fromEntries(given) as Partial<T>) };
}
