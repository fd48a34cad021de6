/** The backend's data types: envelopes, their metadata, and a deployment's configuration. */

/**
 * A topic as hexadecimal text: one kind byte and an identifier. Build one with the functions of `topics`. Equal topics
 * are equal strings, so they work as `Map` keys.
 */
export type Topic = string;

/** A topic as text or as bytes. */
export type TopicInput = Topic | Uint8Array;

/** A topic and the sequence id to read after. The default, 0, reads from the beginning. */
export interface TopicCursor {
  readonly topic: TopicInput;
  readonly after?: bigint;
}

/** Topics to read: one or several, each from its beginning or after a position. */
export type Topics = TopicInput | TopicCursor | Iterable<TopicInput | TopicCursor>;

/** An MLS message to a group. */
export interface GroupMessage {
  readonly kind: "group-message";
  /** A serialized MLSMessage. */
  readonly data: Uint8Array;
  readonly senderHmac?: Uint8Array;
  readonly shouldPush?: boolean;
  /**
   * 64 bytes, which a group with a 32-byte id needs: an Ed25519 signature under that id. A group with a 16-byte id has
   * none, and the backend drops it.
   */
  readonly signature?: Uint8Array;
}

/** A Welcome to an installation. */
export interface Welcome {
  readonly kind: "welcome";
  /** 32 bytes. */
  readonly installationKey: Uint8Array;
  readonly data: Uint8Array;
  readonly hpkePublicKey?: Uint8Array;
  readonly wrapperAlgorithm?: WelcomeWrapperAlgorithm;
  readonly welcomeMetadata?: Uint8Array;
}

/** A pointer to a Welcome that is stored elsewhere. */
export interface WelcomePointer {
  readonly kind: "welcome-pointer";
  /** 32 bytes. */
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

/** An update of an inbox's associations. */
export interface IdentityUpdate {
  readonly kind: "identity-update";
  /** 64 hexadecimal digits. */
  readonly inboxId: string;
  readonly clientTimestampNs: bigint;
  readonly actions: readonly IdentityAction[];
}

/** An entry of the commit log of a group with a 16-byte id. */
export interface CommitLogEntry {
  readonly kind: "commit-log-entry";
  /** A serialized PlaintextCommitLogEntry. */
  readonly entry: Uint8Array;
  readonly signature?: Ed25519Signature;
}

/** An encrypted entry of the commit log of a group with a 32-byte id. It never expires. */
export interface SealedCommitLogEntry {
  readonly kind: "sealed-commit-log-entry";
  /** 32 bytes: the log's Ed25519 key, which is not the group's id. */
  readonly commitLogId: Uint8Array;
  /** 12 bytes. */
  readonly nonce: Uint8Array;
  /** At least 16 bytes. */
  readonly ciphertext: Uint8Array;
  /** 64 bytes: an Ed25519 signature under `commitLogId`. */
  readonly signature: Uint8Array;
}

/** A value to publish. Optional properties default to empty bytes, `false` or `"unspecified"`. */
export type Envelope =
  GroupMessage | Welcome | WelcomePointer | KeyPackage | IdentityUpdate | CommitLogEntry | SealedCommitLogEntry;

/** How a Welcome is wrapped. Values that this release does not know appear as numbers. */
export type WelcomeWrapperAlgorithm =
  "unspecified" | "curve25519" | "xwing-mlkem-768-draft-6" | "symmetric-key" | number;

/** How a pointer to a Welcome is wrapped. Values that this release does not know appear as numbers. */
export type WelcomePointerWrapperAlgorithm = "unspecified" | "xwing-mlkem-768-draft-6" | number;

/** The kind of an identifier. Values that this release does not know appear as numbers. */
export type IdentifierKind = "unspecified" | "ethereum" | "passkey" | "handle" | number;

/** A signature by an Ed25519 key, and the key. */
export interface Ed25519Signature {
  /** 64 bytes. */
  readonly bytes: Uint8Array;
  /** 32 bytes. */
  readonly publicKey: Uint8Array;
}

/** A signature of an identity action. */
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
  /** An action that this release does not know. It can be read but not published. */
  | { readonly kind: "unknown" };

/** The metadata that the backend assigned to a stored envelope. */
export interface EnvelopeMeta {
  /** Greater than the id of every envelope that was visible when this envelope was published. */
  readonly sequenceId: bigint;
  /** When it was stored, in nanoseconds since 1970. */
  readonly serverNs: bigint;
  /** SHA-256 of the stored bytes, in hexadecimal. It may differ from the hash of your own encoding. */
  readonly messageHash: string;
  readonly topic: Topic;
  /** When the envelope expires, in nanoseconds since 1970; 0 means never. */
  readonly expiryNs: bigint;
  readonly isCommitOrProposal: boolean;
}

/** A stored envelope. */
export interface StoredEnvelope {
  readonly meta: EnvelopeMeta;
  /** `undefined` if only metadata was requested, or if this release does not know the envelope's kind. */
  readonly envelope: Envelope | undefined;
}

/** Whether an envelope was stored by a publish with an unknown outcome. */
export type Settlement =
  /** It is stored. */
  | { readonly outcome: "stored"; readonly meta: EnvelopeMeta }
  /** It is not stored, as of this read. */
  | { readonly outcome: "not-stored" }
  /** The envelope is a key package but not the newest, so it cannot be looked up. Publish the same bytes again. */
  | { readonly outcome: "unknown" };

/** An identifier to look up. */
export interface Identifier {
  readonly identifier: string;
  readonly kind: Exclude<IdentifierKind, "unspecified">;
}

/** A signature of a smart contract wallet to verify. */
export interface WalletSignature {
  /** A CAIP-10 account id. */
  readonly accountId: string;
  /** The block to verify at. Defaults to the latest. */
  readonly blockNumber?: bigint;
  /** 32 bytes. */
  readonly hash: Uint8Array;
  readonly signature: Uint8Array;
}

/** Whether a wallet accepts a signature. */
export interface WalletVerdict {
  readonly isValid: boolean;
  /** The block at which the signature was checked. */
  readonly blockNumber?: bigint;
  readonly error?: string;
}

/** How large requests may be (CONF-069). */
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
  /** The oldest client version that the deployment supports; empty means any. */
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
  /** Limits that the deployment omits have their default values. */
  readonly limits: Limits;
  /** Advisory: the backend does not enforce it. */
  readonly mls: {
    readonly maxGroupMembers: number;
    readonly maxInstallationsPerInbox: number;
    readonly commitLogEnabled: boolean;
  };
  /** CAIP-2 ids of the chains on which wallet signatures are verified. */
  readonly smartContractWalletChains: readonly string[];
  /** The attachment storage; `undefined` if the deployment has none. */
  readonly attachments:
    | { readonly baseUrl: string; readonly maxUploadBytes: number; readonly retentionSeconds: number }
    | undefined;
  readonly handles: { readonly minNameLength: number };
}
