/**
 * Converts between the generated protobuf messages and the public envelope and topic types in `types.ts`, which exist
 * so that apps do not depend on generated code.
 */
import { fromHex, toHex } from "../rules/util/hex.js";
import {
  ClientEnvelopeSchema,
  type MessageInitShape,
  WelcomePointerWrapperAlgorithm,
  WelcomeWrapperAlgorithm,
} from "./transport/protobuf.js";
import type * as wire from "./transport/protobuf.js";
import { encode, definedFields, enumName, enumNumber, WireError } from "./transport/wire.js";
import { actionFromWire, actionToWire, unknownKindError } from "./identity_actions.js";
import type { Envelope, EnvelopeMeta, StoredEnvelope, Topic } from "./types.js";

/** Encodes an envelope as a protobuf `ClientEnvelope`. Throws if the value is not a valid envelope. */
export const encodeEnvelope = (envelope: Envelope): Uint8Array =>
  encode(ClientEnvelopeSchema, envelopeToWire(envelope));

/**
 * Converts an envelope to the fields of a protobuf `ClientEnvelope`. Throws if its `kind` is unknown. The other fields
 * are validated later, by `encode` or `sized`.
 */
export function envelopeToWire(envelope: Envelope): MessageInitShape<typeof ClientEnvelopeSchema> {
  switch (envelope.kind) {
    case "group-message":
      return { payload: { case: "groupMessage", value: envelope } };
    case "welcome": {
      const { installationKey, data, hpkePublicKey, welcomeMetadata } = envelope;
      const wrapperAlgorithm = enumNumber(WelcomeWrapperAlgorithm, envelope.wrapperAlgorithm);
      const value = definedFields({ installationKey, data, hpkePublicKey, wrapperAlgorithm, welcomeMetadata });
      return { payload: { case: "welcomeMessage", value: { version: { case: "v1", value } } } };
    }
    case "welcome-pointer": {
      const { installationKey, welcomePointer, hpkePublicKey } = envelope;
      const wrapperAlgorithm = enumNumber(WelcomePointerWrapperAlgorithm, envelope.wrapperAlgorithm);
      const value = definedFields({ installationKey, welcomePointer, hpkePublicKey, wrapperAlgorithm });
      return { payload: { case: "welcomeMessage", value: { version: { case: "welcomePointer", value } } } };
    }
    case "key-package":
      return { payload: { case: "keyPackage", value: { keyPackageTlsSerialized: envelope.keyPackage } } };
    case "identity-update": {
      const { inboxId, clientTimestampNs } = envelope;
      const actions = [...(envelope.actions ?? [])].map(actionToWire);
      return { payload: { case: "identityUpdate", value: { actions, clientTimestampNs, inboxId } } };
    }
    case "commit-log-entry": {
      const value = { serializedCommitLogEntry: envelope.entry, signature: envelope.signature };
      return { payload: { case: "commitLogEntry", value } };
    }
    case "sealed-commit-log-entry":
      return { payload: { case: "sealedCommitLogEntry", value: envelope } };
    default:
      throw unknownKindError(envelope);
  }
}

/**
 * Converts a protobuf `ClientEnvelope` to the public type. Returns `undefined` if this release does not recognise the
 * envelope's kind.
 */
export function envelopeFromWire({ payload: { case: kind, value } }: wire.ClientEnvelope): Envelope | undefined {
  switch (kind) {
    case "groupMessage": {
      const signature = value.signature.length > 0 ? value.signature : undefined;
      return { kind: "group-message", ...definedFields({ ...value, signature }) };
    }
    case "welcomeMessage": {
      const { case: version, value: welcome } = value.version;
      if (version === undefined) return undefined;
      if (version === "v1") {
        const wrapperAlgorithm = enumName(WelcomeWrapperAlgorithm, welcome.wrapperAlgorithm);
        return { kind: "welcome", ...definedFields(welcome), wrapperAlgorithm };
      }
      const wrapperAlgorithm = enumName(WelcomePointerWrapperAlgorithm, welcome.wrapperAlgorithm);
      return { kind: "welcome-pointer", ...definedFields(welcome), wrapperAlgorithm };
    }
    case "keyPackage":
      return { kind: "key-package", keyPackage: new Uint8Array(value.keyPackageTlsSerialized) };
    case "identityUpdate":
      return { kind: "identity-update", ...definedFields(value), actions: value.actions.map(actionFromWire) };
    case "commitLogEntry": {
      const signature = value.signature && definedFields(value.signature);
      return { kind: "commit-log-entry", ...definedFields({ entry: value.serializedCommitLogEntry, signature }) };
    }
    case "sealedCommitLogEntry":
      return { kind: "sealed-commit-log-entry", ...definedFields(value) };
    case undefined:
      return undefined;
  }
}

export function metaFromWire(meta: wire.EnvelopeMeta): EnvelopeMeta {
  return {
    sequenceId: meta.cursor?.sequenceId ?? 0n,
    serverNs: meta.serverNs,
    messageHash: toHex(meta.messageHash?.hash.value ?? new Uint8Array()),
    topic: topicFromWire(meta.topic),
    expiryNs: meta.expiryNs,
    isCommitOrProposal: meta.isCommitOrProposal,
  };
}

/**
 * Converts a received envelope and its metadata to a `StoredEnvelope`.
 *
 * @throws {@link WireError} if the metadata is missing.
 */
export function storedEnvelopeFromWire({
  meta,
  envelope,
}: {
  meta?: wire.EnvelopeMeta | undefined;
  envelope?: wire.ClientEnvelope | undefined;
}): StoredEnvelope {
  if (meta === undefined) throw new WireError("an envelope has no metadata");
  return { meta: metaFromWire(meta), envelope: envelope && envelopeFromWire(envelope) };
}

export const topicFromWire = (message: { topic: Uint8Array } | undefined): Topic =>
  message ? toHex(message.topic) : "";

export const topicToWire = (topic: Topic) => ({ topic: fromHex(topic) });

/** Converts a topic and its cursor to the fields of a protobuf `TopicQuery`. */
export const cursorToWire = ({ topic, after }: { topic: Topic; after: bigint }) => ({
  topic: topicToWire(topic),
  cursor: after === 0n ? undefined : { sequenceId: after },
});
