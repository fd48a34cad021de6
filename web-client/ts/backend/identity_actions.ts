/**
 * Converts the actions, members and signatures of an identity update between the generated protobuf messages and the
 * public types, which are unions discriminated by `kind`.
 */
import { IdentifierKind, type MessageInitShape } from "./transport/protobuf.js";
import type * as wire from "./transport/protobuf.js";
import { fieldsOf, nameOf, numberOf } from "./transport/wire.js";
import type { IdentityAction, MemberIdentifier, Signature } from "./types.js";

/** Creates the error for an unknown `kind`, which an untyped caller may pass. */
export const noSuchKind = ({ kind }: { kind?: unknown }): TypeError => new TypeError(`unknown kind "${String(kind)}"`);

/**
 * Applies `convert` to an optional field if it is present. `null` also counts as absent, because untyped callers use it
 * for omitted fields.
 */
const ifGiven = <T, Result>(part: T | undefined, convert: (part: T) => Result): Result | undefined =>
  part === undefined || part === null ? undefined : convert(part);

export function actionToWire(action: IdentityAction): MessageInitShape<typeof wire.IdentityActionSchema> {
  switch (action.kind) {
    case "create-inbox": {
      const value = {
        initialIdentifier: action.initialIdentifier,
        nonce: action.nonce,
        initialIdentifierSignature: ifGiven(action.initialIdentifierSignature, signatureToWire),
        initialIdentifierKind: numberOf(IdentifierKind, action.initialIdentifierKind),
        relyingParty: action.relyingParty,
      };
      return { kind: { case: "createInbox", value } };
    }
    case "add-association": {
      const value = {
        newMemberIdentifier: ifGiven(action.newMemberIdentifier, memberToWire),
        existingMemberSignature: ifGiven(action.existingMemberSignature, signatureToWire),
        newMemberSignature: ifGiven(action.newMemberSignature, signatureToWire),
        relyingParty: action.relyingParty,
      };
      return { kind: { case: "add", value } };
    }
    case "revoke-association": {
      const value = {
        memberToRevoke: ifGiven(action.memberToRevoke, memberToWire),
        recoveryIdentifierSignature: ifGiven(action.recoveryIdentifierSignature, signatureToWire),
      };
      return { kind: { case: "revoke", value } };
    }
    case "change-recovery-address": {
      const value = {
        newRecoveryIdentifier: action.newRecoveryIdentifier,
        existingRecoveryIdentifierSignature: ifGiven(action.existingRecoveryIdentifierSignature, signatureToWire),
        newRecoveryIdentifierKind: numberOf(IdentifierKind, action.newRecoveryIdentifierKind),
        relyingParty: action.relyingParty,
      };
      return { kind: { case: "changeRecoveryAddress", value } };
    }
    case "claim-handle": {
      const value = { handle: action.handle, signature: ifGiven(action.signature, signatureToWire) };
      return { kind: { case: "claimHandle", value } };
    }
    default:
      throw noSuchKind(action);
  }
}

export function actionOf({ kind: { case: kind, value } }: wire.IdentityAction): IdentityAction {
  switch (kind) {
    case "createInbox":
      return fieldsOf({
        ...value,
        kind: "create-inbox" as const,
        initialIdentifierSignature: ifGiven(value.initialIdentifierSignature, signatureOf),
        initialIdentifierKind: nameOf(IdentifierKind, value.initialIdentifierKind),
      });
    case "add":
      return fieldsOf({
        ...value,
        kind: "add-association" as const,
        newMemberIdentifier: ifGiven(value.newMemberIdentifier, memberOf),
        existingMemberSignature: ifGiven(value.existingMemberSignature, signatureOf),
        newMemberSignature: ifGiven(value.newMemberSignature, signatureOf),
      });
    case "revoke":
      return fieldsOf({
        kind: "revoke-association" as const,
        memberToRevoke: ifGiven(value.memberToRevoke, memberOf),
        recoveryIdentifierSignature: ifGiven(value.recoveryIdentifierSignature, signatureOf),
      });
    case "changeRecoveryAddress":
      return fieldsOf({
        ...value,
        kind: "change-recovery-address" as const,
        existingRecoveryIdentifierSignature: ifGiven(value.existingRecoveryIdentifierSignature, signatureOf),
        newRecoveryIdentifierKind: nameOf(IdentifierKind, value.newRecoveryIdentifierKind),
      });
    case "claimHandle":
      return fieldsOf({ ...value, kind: "claim-handle" as const, signature: ifGiven(value.signature, signatureOf) });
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
      throw noSuchKind(value);
  }
}

function signatureOf({ signature: { case: kind, value } }: wire.Signature): Signature | undefined {
  switch (kind) {
    case "erc191":
      return { kind: "erc-191", ...fieldsOf(value) };
    case "erc6492":
      return { kind: "erc-6492", ...fieldsOf(value) };
    case "installationKey":
      return { kind: "installation-key", ...fieldsOf(value) };
    case "passkey":
      return { kind: "passkey", ...fieldsOf(value) };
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
      throw noSuchKind(member);
  }
}

function memberOf({ kind: { case: kind, value } }: wire.MemberIdentifier): MemberIdentifier | undefined {
  switch (kind) {
    case "ethereumAddress":
      return { kind: "ethereum", address: value };
    case "installationPublicKey":
      return { kind: "installation", publicKey: new Uint8Array(value) };
    case "passkey":
      return { kind: "passkey", ...fieldsOf(value) };
    case undefined:
      return undefined;
  }
}
