/**
 * Converts the actions, members and signatures of an identity update between the generated protobuf messages and the
 * public types, which are unions discriminated by `kind`.
 */
import { IdentifierKind, type MessageInitShape } from "./transport/protobuf.js";
import type * as wire from "./transport/protobuf.js";
import { definedFields, enumName, enumNumber } from "./transport/wire.js";
import type { IdentityAction, MemberIdentifier, Signature } from "./types.js";

/** Creates the error for an unknown `kind`, which an untyped caller may pass. */
export const unknownKindError = ({ kind }: { kind?: unknown }): TypeError =>
  new TypeError(`unknown kind "${String(kind)}"`);

/**
 * Applies `convert` to an optional field if it is present. `null` also counts as absent, because untyped callers use it
 * for omitted fields.
 */
const mapOptional = <T, Result>(part: T | undefined, convert: (part: T) => Result): Result | undefined =>
  part === undefined || part === null ? undefined : convert(part);

export function actionToWire(action: IdentityAction): MessageInitShape<typeof wire.IdentityActionSchema> {
  switch (action.kind) {
    case "create-inbox": {
      const value = {
        initialIdentifier: action.initialIdentifier,
        nonce: action.nonce,
        initialIdentifierSignature: mapOptional(action.initialIdentifierSignature, signatureToWire),
        initialIdentifierKind: enumNumber(IdentifierKind, action.initialIdentifierKind),
        relyingParty: action.relyingParty,
      };
      return { kind: { case: "createInbox", value } };
    }
    case "add-association": {
      const value = {
        newMemberIdentifier: mapOptional(action.newMemberIdentifier, memberToWire),
        existingMemberSignature: mapOptional(action.existingMemberSignature, signatureToWire),
        newMemberSignature: mapOptional(action.newMemberSignature, signatureToWire),
        relyingParty: action.relyingParty,
      };
      return { kind: { case: "add", value } };
    }
    case "revoke-association": {
      const value = {
        memberToRevoke: mapOptional(action.memberToRevoke, memberToWire),
        recoveryIdentifierSignature: mapOptional(action.recoveryIdentifierSignature, signatureToWire),
      };
      return { kind: { case: "revoke", value } };
    }
    case "change-recovery-address": {
      const value = {
        newRecoveryIdentifier: action.newRecoveryIdentifier,
        existingRecoveryIdentifierSignature: mapOptional(action.existingRecoveryIdentifierSignature, signatureToWire),
        newRecoveryIdentifierKind: enumNumber(IdentifierKind, action.newRecoveryIdentifierKind),
        relyingParty: action.relyingParty,
      };
      return { kind: { case: "changeRecoveryAddress", value } };
    }
    case "claim-handle": {
      const value = { handle: action.handle, signature: mapOptional(action.signature, signatureToWire) };
      return { kind: { case: "claimHandle", value } };
    }
    default:
      throw unknownKindError(action);
  }
}

export function actionFromWire({ kind: { case: kind, value } }: wire.IdentityAction): IdentityAction {
  switch (kind) {
    case "createInbox":
      return definedFields({
        ...value,
        kind: "create-inbox" as const,
        initialIdentifierSignature: mapOptional(value.initialIdentifierSignature, signatureFromWire),
        initialIdentifierKind: enumName(IdentifierKind, value.initialIdentifierKind),
      });
    case "add":
      return definedFields({
        ...value,
        kind: "add-association" as const,
        newMemberIdentifier: mapOptional(value.newMemberIdentifier, memberFromWire),
        existingMemberSignature: mapOptional(value.existingMemberSignature, signatureFromWire),
        newMemberSignature: mapOptional(value.newMemberSignature, signatureFromWire),
      });
    case "revoke":
      return definedFields({
        kind: "revoke-association" as const,
        memberToRevoke: mapOptional(value.memberToRevoke, memberFromWire),
        recoveryIdentifierSignature: mapOptional(value.recoveryIdentifierSignature, signatureFromWire),
      });
    case "changeRecoveryAddress":
      return definedFields({
        ...value,
        kind: "change-recovery-address" as const,
        existingRecoveryIdentifierSignature: mapOptional(value.existingRecoveryIdentifierSignature, signatureFromWire),
        newRecoveryIdentifierKind: enumName(IdentifierKind, value.newRecoveryIdentifierKind),
      });
    case "claimHandle":
      return definedFields({
        ...value,
        kind: "claim-handle" as const,
        signature: mapOptional(value.signature, signatureFromWire),
      });
    case undefined:
      return { kind: "unknown" };
  }
}

function signatureToWire(value: Signature): MessageInitShape<typeof wire.SignatureSchema> {
  switch (value.kind) {
    case "erc-191":
      return { signature: { case: "erc191", value } };
    case "erc-6492":
      return { signature: { case: "erc6492", value } };
    case "installation-key":
      return { signature: { case: "installationKey", value } };
    case "passkey":
      return { signature: { case: "passkey", value } };
    default:
      throw unknownKindError(value);
  }
}

function signatureFromWire({ signature: { case: kind, value } }: wire.Signature): Signature | undefined {
  switch (kind) {
    case "erc191":
      return { kind: "erc-191", ...definedFields(value) };
    case "erc6492":
      return { kind: "erc-6492", ...definedFields(value) };
    case "installationKey":
      return { kind: "installation-key", ...definedFields(value) };
    case "passkey":
      return { kind: "passkey", ...definedFields(value) };
    case undefined:
      return undefined;
  }
}

function memberToWire(member: MemberIdentifier): MessageInitShape<typeof wire.MemberIdentifierSchema> {
  switch (member.kind) {
    case "ethereum":
      return { kind: { case: "ethereumAddress", value: member.address } };
    case "installation":
      return { kind: { case: "installationPublicKey", value: member.publicKey } };
    case "passkey":
      return { kind: { case: "passkey", value: member } };
    default:
      throw unknownKindError(member);
  }
}

function memberFromWire({ kind: { case: kind, value } }: wire.MemberIdentifier): MemberIdentifier | undefined {
  switch (kind) {
    case "ethereumAddress":
      return { kind: "ethereum", address: value };
    case "installationPublicKey":
      return { kind: "installation", publicKey: new Uint8Array(value) };
    case "passkey":
      return { kind: "passkey", ...definedFields(value) };
    case undefined:
      return undefined;
  }
}
