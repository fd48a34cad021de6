/** The backend's data types: envelopes, their metadata, and a deployment's configuration. */

/**
 * A topic as a hexadecimal string: one kind byte followed by an identifier. Build one with the functions in `topics`.
 * Equal topics are equal strings, so they can be used as `Map` keys.
 */
export type Topic = string;

/** A topic, as a hexadecimal string or as bytes. */
export type TopicInput = Topic | Uint8Array;

/** A topic and the sequence id to read after. The default, 0, reads from the beginning. */
export interface TopicCursor {
  readonly topic: TopicInput;
  readonly after?: bigint;
}

/** One or more topics to read, each either from the beginning or after a given sequence id. */
export type Topics = TopicInput | TopicCursor | Iterable<TopicInput | TopicCursor>;

/** An MLS message to a group. */
export interface GroupMessage {
  readonly kind: "group-message";
  /** A serialized MLSMessage. */
  readonly data: Uint8Array;
  readonly senderHmac?: Uint8Array;
  readonly shouldPush?: boolean;
  /**
   * A 64-byte Ed25519 signature, required if the group has a 32-byte id, which serves as the public key. Groups with a
   * 16-byte id are unsigned, and the backend drops this field for them.
   */
  readonly signature?: Uint8Array;
}

/** An MLS Welcome message addressed to an installation. */
export interface Welcome {
  readonly kind: "welcome";
  /** The recipient installation's key (32 bytes). */
  readonly installationKey: Uint8Array;
  readonly data: Uint8Array;
  readonly hpkePublicKey?: Uint8Array;
  readonly wrapperAlgorithm?: WelcomeWrapperAlgorithm;
  readonly welcomeMetadata?: Uint8Array;
}

/** A pointer to a Welcome that is stored elsewhere. */
export interface WelcomePointer {
  readonly kind: "welcome-pointer";
  /** The recipient installation's key (32 bytes). */
  readonly installationKey: Uint8Array;
  readonly welcomePointer: Uint8Array;
  readonly hpkePublicKey?: Uint8Array;
  readonly wrapperAlgorithm?: WelcomePointerWrapperAlgorithm;
}

/** An installation's key package. */
export interface KeyPackage {
  readonly kind: "key-package";
  /** A serialized MLS KeyPackage. */
  readonly keyPackage: Uint8Array;
}

/** An update to the wallets, passkeys and installations that are associated with an XMTP inbox (an account). */
export interface IdentityUpdate {
  readonly kind: "identity-update";
  /** The id of the inbox to update, as 64 hexadecimal digits. */
  readonly inboxId: string;
  readonly clientTimestampNs: bigint;
  readonly actions: readonly IdentityAction[];
}

/** A plaintext commit log entry, for a group with a 16-byte id. */
export interface CommitLogEntry {
  readonly kind: "commit-log-entry";
  /** A serialized PlaintextCommitLogEntry. */
  readonly entry: Uint8Array;
  readonly signature?: Ed25519Signature;
}

/** An encrypted commit log entry, for a group with a 32-byte id. It never expires. */
export interface SealedCommitLogEntry {
  readonly kind: "sealed-commit-log-entry";
  /** The commit log's Ed25519 public key (32 bytes), which is distinct from the group id. */
  readonly commitLogId: Uint8Array;
  /** The encryption nonce (12 bytes). */
  readonly nonce: Uint8Array;
  /** The encrypted entry (at least 16 bytes). */
  readonly ciphertext: Uint8Array;
  /** A 64-byte Ed25519 signature, verified with `commitLogId` as the public key. */
  readonly signature: Uint8Array;
}

/** An envelope to publish. Optional properties default to empty bytes, `false` or `"unspecified"`. */
export type Envelope =
  GroupMessage | Welcome | WelcomePointer | KeyPackage | IdentityUpdate | CommitLogEntry | SealedCommitLogEntry;

/** The algorithm that wraps a Welcome. Values that this release does not recognise appear as numbers. */
export type WelcomeWrapperAlgorithm =
  "unspecified" | "curve25519" | "xwing-mlkem-768-draft-6" | "symmetric-key" | number;

/** The algorithm that wraps a Welcome pointer. Values that this release does not recognise appear as numbers. */
export type WelcomePointerWrapperAlgorithm = "unspecified" | "xwing-mlkem-768-draft-6" | number;

/** The kind of an identifier. Values that this release does not recognise appear as numbers. */
export type IdentifierKind = "unspecified" | "ethereum" | "passkey" | "handle" | number;

/** An Ed25519 signature together with the signer's public key. */
export interface Ed25519Signature {
  /** The signature (64 bytes). */
  readonly bytes: Uint8Array;
  /** The signer's public key (32 bytes). */
  readonly publicKey: Uint8Array;
}

/** A signature that authorises an identity action. */
export type Signature =
  | { readonly kind: "erc-191"; readonly bytes: Uint8Array }
  | {
      readonly kind: "erc-6492";
      readonly accountId: string;
      readonly blockNumber: bigint;
      readonly signature: Uint8Array;
    }
  | ({ readonly kind: "installation-key" } & Ed25519Signature)
  | {
      readonly kind: "passkey";
      readonly publicKey: Uint8Array;
      readonly signature: Uint8Array;
      readonly authenticatorData: Uint8Array;
      readonly clientDataJson: Uint8Array;
    };

/** A member of an inbox. */
export type MemberIdentifier =
  | { readonly kind: "ethereum"; readonly address: string }
  | { readonly kind: "installation"; readonly publicKey: Uint8Array }
  | { readonly kind: "passkey"; readonly key: Uint8Array; readonly relyingParty?: string };

/** One action of an identity update. */
export type IdentityAction =
  | {
      readonly kind: "create-inbox";
      readonly initialIdentifier: string;
      readonly nonce: bigint;
      readonly initialIdentifierSignature?: Signature;
      readonly initialIdentifierKind?: IdentifierKind;
      readonly relyingParty?: string;
    }
  | {
      readonly kind: "add-association";
      readonly newMemberIdentifier?: MemberIdentifier;
      readonly existingMemberSignature?: Signature;
      readonly newMemberSignature?: Signature;
      readonly relyingParty?: string;
    }
  | {
      readonly kind: "revoke-association";
      readonly memberToRevoke?: MemberIdentifier;
      readonly recoveryIdentifierSignature?: Signature;
    }
  | {
      readonly kind: "change-recovery-address";
      readonly newRecoveryIdentifier: string;
      readonly existingRecoveryIdentifierSignature?: Signature;
      readonly newRecoveryIdentifierKind?: IdentifierKind;
      readonly relyingParty?: string;
    }
  | { readonly kind: "claim-handle"; readonly handle: string; readonly signature?: Signature }
  /** An action that this release does not recognise. It can be read but not published. */
  | { readonly kind: "unknown" };

/** The metadata that the backend assigned to a stored envelope. */
export interface EnvelopeMeta {
  /**
   * The envelope's position in the backend's order. It is greater than the id of every envelope that was visible when
   * this one was published.
   */
  readonly sequenceId: bigint;
  /** When the envelope was stored, in nanoseconds since the Unix epoch. */
  readonly serverNs: bigint;
  /** SHA-256 of the stored bytes, in hexadecimal. It may differ from the hash of your own encoding. */
  readonly messageHash: string;
  readonly topic: Topic;
  /** When the envelope expires, in nanoseconds since the Unix epoch, or 0 if it never does. */
  readonly expiryNs: bigint;
  readonly isCommitOrProposal: boolean;
}

/** A stored envelope. */
export interface StoredEnvelope {
  readonly meta: EnvelopeMeta;
  /** The envelope itself, or `undefined` if only metadata was requested or this release does not recognise its kind. */
  readonly envelope: Envelope | undefined;
}

/** The result of checking whether an envelope was stored, after a publish whose outcome was unknown. */
export type Settlement =
  /** The envelope is stored. */
  | { readonly outcome: "stored"; readonly meta: EnvelopeMeta }
  /** The envelope had not been stored at the time of this check. */
  | { readonly outcome: "not-stored" }
  /**
   * The envelope is a key package and is not the newest one on its topic, so it cannot be looked up. Publish the same
   * bytes again.
   */
  | { readonly outcome: "unknown" };

/** An identifier to look up. */
export interface Identifier {
  readonly identifier: string;
  readonly kind: Exclude<IdentifierKind, "unspecified">;
}

/** A smart contract wallet signature to verify. */
export interface WalletSignature {
  /** A CAIP-10 account id. */
  readonly accountId: string;
  /** The block to verify at. Defaults to the latest. */
  readonly blockNumber?: bigint;
  /** The hash that was signed (32 bytes). */
  readonly hash: Uint8Array;
  readonly signature: Uint8Array;
}

/** The result of verifying a smart contract wallet signature. */
export interface WalletVerdict {
  readonly isValid: boolean;
  /** The block at which the signature was checked. */
  readonly blockNumber?: bigint;
  readonly error?: string;
}

/** The deployment's limits on request sizes and rates (CONF-069). */
export interface Limits {
  readonly maxEnvelopeBytes: number;
  readonly maxRequestBytes: number;
  readonly maxResponseBytes: number;
  readonly maxPublishTopics: number;
  readonly maxQueryTopics: number;
  readonly maxQueryLimit: number;
  readonly defaultQueryLimit: number;
  readonly maxNewestMetadataTopics: number;
  readonly maxNewestFullTopics: number;
  readonly maxUpdateAdds: number;
  readonly maxUpdateRemoves: number;
  readonly maxStreamTopics: number;
  readonly maxStaticTopics: number;
  readonly maxLookupIdentifiers: number;
  readonly maxScwSignatures: number;
  readonly maxIdentityEntries: number;
  readonly maxUpdateFramesPerSecond: number;
  readonly maxUpdateBurst: number;
  readonly maxPingFramesPerSecond: number;
  readonly maxPingBurst: number;
}

/** The configuration that a deployment publishes. */
export interface Configuration {
  /** The deployment's name. It never changes. */
  readonly identifier: string;
  readonly serverVersion: string;
  /** The oldest client version that the deployment supports, or an empty string if it supports all versions. */
  readonly minLibxmtpVersion: string;
  readonly auth: {
    readonly enabled: boolean;
    readonly keys: readonly { readonly kid: string; readonly alg: string }[];
    readonly audiences: readonly string[];
    readonly issuers: readonly string[];
    readonly requiredScopes: readonly string[];
  };
  /** How long envelopes are kept, in seconds. */
  readonly retention: {
    readonly groupMessageSeconds: number;
    readonly welcomeSeconds: number;
    readonly keyPackageSeconds: number;
  };
  /** The deployment's request limits. Any that it omits are filled in with their defaults. */
  readonly limits: Limits;
  /** Advisory MLS settings for clients. The backend does not enforce them. */
  readonly mls: {
    readonly maxGroupMembers: number;
    readonly maxInstallationsPerInbox: number;
    readonly commitLogEnabled: boolean;
  };
  /** CAIP-2 ids of the chains on which wallet signatures are verified. */
  readonly smartContractWalletChains: readonly string[];
  /** The attachment storage settings, or `undefined` if the deployment does not store attachments. */
  readonly attachments:
    | { readonly baseUrl: string; readonly maxUploadBytes: number; readonly retentionSeconds: number }
    | undefined;
  readonly handles: { readonly minNameLength: number };
}
