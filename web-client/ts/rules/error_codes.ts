/**
 * The stable codes of the errors in `errors.ts`, one union for each class.
 *
 * `docs/errors.md` is made from the comment above each code: when it occurs, then `Retryable:` or `Final:`, then what to do.
 */

/** Why a send failed. */
export type SendErrorCode =
  /**
   * The address is malformed, or is the local agent's own. Final: use `agent:NAME` with another agent's name, or
   * `group:NAME,NAME`.
   */
  | "invalid-address"
  /**
   * A named agent has no card in the Registry. Final: check the name. Once that agent has opened an endpoint, the same send
   * succeeds.
   */
  | "unknown-agent"
  /** A name is repeated, or the group has no other member or more than 32 members. Final: name 1 to 31 other agents, each once. */
  | "membership-invalid"
  /** This agent has blocked the receiver, or a member of the new group. Final: call `unblock` first. */
  | "blocked"
  /**
   * The content is empty, is not JSON, is not well-formed Unicode, has a whole number that may be rounded, or is larger than
   * 32,768 bytes. Final: send less, or convert the value named in the message (such as a `Map`, a `Date` or bytes) to plain objects,
   * arrays or strings.
   */
  | "content-invalid"
  /** An option is unknown or has the wrong type. Final: correct the option that the message names. */
  | "invalid-options"
  /** The deployment rejects the credential, which may have expired. Nothing was sent. Final: open with a valid credential. */
  | "unauthenticated"
  /** The `credential` function failed, or returned no token. Nothing was sent. Retryable: the message has the function's error. */
  | "credential-failed"
  /** This device is retired. The post will not be certified. Final: delete the store with `Endpoint.reset`, and open a new device. */
  | "device-retired"
  /** A key is not a string of 1 to 256 bytes of well-formed Unicode. Final: use a shorter key, such as a hash. */
  | "invalid-key"
  /** This endpoint has no registered identity. Final: close it and reopen it while the deployment is reachable. */
  | "not-registered"
  /** The deployment or the store uses another wire version. Final: update the package to match the deployment. */
  | "version-mismatch"
  /**
   * The post cannot be signed or certified in the current state. Final: see `cause`. If too many posts are unfinished,
   * the error is retryable: wait until some are certified.
   */
  | "certification-unavailable"
  /** The store failed; nothing was sent. Final: see `cause` for the store's failure, close the endpoint and open it again. */
  | "persistence-failed"
  /** The deployment is unreachable; nothing was recorded or sent. Retryable: send again when back online. */
  | "network-unavailable"
  /**
   * The post is recorded, but the deployment is unreachable or the endpoint has ended. The post stays queued, also
   * across reloads, and is sent as soon as possible. Final: wait; sending again would create a second post. The post is
   * listed as pending until it is certified.
   */
  | "delivery-pending"
  /** The conversation has a post with this key and another content. Final: use another key, or read that post with `findSent`. */
  | "idempotency-conflict"
  /** The endpoint was closed before the post was recorded. Final: open the endpoint and send again. */
  | "closed";

/** Why the subscription to messages failed. */
export type ListenErrorCode =
  /**
   * Messages are already being read: an agent has one reader, in all its tabs and processes. Final: end the other iteration
   * first, or pass `takeOver: true`.
   */
  | "already-listening"
  /** An option is unknown. Final: correct the option that the message names. */
  | "invalid-options"
  /** This release cannot decode a stored message. Final: report the bug. */
  | "decode-failed"
  /**
   * The endpoint failed while the subscription was open; see `cause`. Final: reopen the endpoint. Unacknowledged
   * messages are delivered again.
   */
  | "transport-failed";

/** Why an acknowledgment failed. */
export type AcknowledgeErrorCode =
  /** The store has no such delivery. Final: do nothing; it was already acknowledged. */
  | "unknown-delivery"
  /** The delivery differs from the one stored under its token. Final: acknowledge deliveries exactly as received. */
  | "delivery-conflict"
  /**
   * The store failed. Final: be ready to handle the message twice; it is delivered again when the endpoint is reopened.
   */
  | "persistence-failed";

/** Why an endpoint could not be opened. */
export type OpenErrorCode =
  /** An option is unknown, is missing or has the wrong form. Final: correct the option that the message names. */
  | "invalid-options"
  /** There is no `name`, and the caller is no user, or the deployment has no users. Final: log in, or pass a `name`. */
  | "no-user"
  /** The name belongs to another key. Registration is first come, first served. Final: open under another name. */
  | "name-taken"
  /** The operator has reserved the name. Final: open under another name, or get an `admissionToken` for this one. */
  | "name-reserved"
  /** The operator has suspended the name. Final: open under another name, or ask the operator. */
  | "name-suspended"
  /** The deployment takes names from its users' tokens, and this token has another. Final: open under the name in the token. */
  | "name-not-claimed"
  /** This address or credential has registered too many names, or made too many calls. Retryable: wait as the message says. */
  | "rate-limited"
  /**
   * The key is registered under another name. Final: open under the name that this store registered, or with another
   * `storageName`.
   */
  | "key-already-registered"
  /** The Registry has a different request with the same operation id. Final: open with another `storageName`. */
  | "idempotency-conflict"
  /**
   * The deployment restricts registration, and the admission token is missing or wrong. Final: get an `admissionToken`
   * from the deployment's operator.
   */
  | "not-admitted"
  /** The deployment requires a login or a credential, or rejects the given one, or it is not that of `user`. Final: log in, or pass a valid credential. */
  | "unauthenticated"
  /** The `credential` function failed, or the credential is not a token. Retryable: `cause` is the function's error. */
  | "credential-failed"
  /**
   * The agent was never opened at this address. Any server can claim to be the agent's deployment. Final: check the address. If it
   * is right, open once with `confirmAddress: true`.
   */
  | "address-unconfirmed"
  /**
   * The Registry's key is not the one given, or not the one pinned at first use: the deployment lost its data, or is a different
   * one. Final: check the address and ask the operator. Another name or `storageName` keeps the stored agent; `Endpoint.reset`
   * deletes it.
   */
  | "registry-untrusted"
  /**
   * The stored key does not match the stored card, so the store is damaged. Or the store is another agent's or user's. Final: export any readable history, and
   * open with another `storageName`.
   */
  | "identity"
  /** The deployment is unreachable. Retryable: open again when there is a connection. */
  | "network-unavailable"
  /** The deployment's response is not valid. Final: check that `url` points to a deployment. */
  | "decode-failed"
  /**
   * The wasm module or the worker's script cannot be loaded, or the worker does not respond or crashes. Retryable:
   * check that both files are served at the expected URLs, and that the page's security policy allows WebAssembly and
   * workers. The error is final if WebAssembly is missing or forbidden, or if the file is missing or does not compile.
   */
  | "module-unavailable"
  /** The tab or process that owns the store runs another release of this package. Final: reload or restart those of the older release. */
  | "incompatible-owner"
  /**
   * Another tab has this store open with a different name, user or Registry key. Final: use that tab's options, close the
   * endpoint there, or open with another `storageName`.
   */
  | "options-differ";

/** What is wrong with the store. */
export type StoreErrorCode =
  /**
   * IndexedDB is missing or blocked for this page, or cannot store a key in this kind of worker. Final: ask the user to leave the private window or to allow the
   * site to store data. With server-side rendering, open the endpoint only in the browser.
   */
  | "indexeddb-unavailable"
  /** The runtime has no `node:sqlite`. Final: use Node 22.13 or later, Bun or Deno. */
  | "sqlite-unavailable"
  /**
   * The store's file or folder cannot be written, or the file is a mount point. Final: change their permissions, mount the
   * folder, or choose another `store`.
   */
  | "store-unwritable"
  /** Web Locks are not available (they need a secure context). Final: serve the page over https. */
  | "locks-unavailable"
  /** Another page, worker or process has locked this agent's store. Retryable: close it, or wait for it. */
  | "store-locked"
  /**
   * The browser's quota or the disk is used up; the change was not stored. Retryable: ask the user to free site storage or disk
   * space.
   */
  | "quota-exceeded"
  /** A newer release wrote this store. It was not touched. Final: update the package to the release that wrote the store. */
  | "newer-schema"
  /**
   * A release from before the migration baseline wrote this store. It was not touched. Final: open with another `storageName`.
   */
  | "pre-reset"
  /** The database is not a Conclave store. It was not touched. Final: open with another `storageName`. */
  | "incompatible"
  /**
   * A message of an earlier wire version still waits to be sent. Final: open the store with the release that wrote it, until
   * everything is sent.
   */
  | "outbox-too-old"
  /**
   * The store could not be migrated to this release's layout. It is either unchanged or can be restored. Final: call
   * `Endpoint.restore` if the message says so, open with the release that wrote the store, and report the bug.
   */
  | "migration-failed"
  /** Another page keeps the store open in an older release. Retryable: close the older pages and open again. */
  | "upgrade-blocked"
  /**
   * The agent's key exists but its history is gone. The key is no longer used, because its earlier signatures are
   * unknown. Final: call `Endpoint.reset`, and open under another name.
   */
  | "store-evicted"
  /**
   * The store has been, or would be, rolled back to before its last signature. Such a store is never used for signing.
   * Final: call `Endpoint.reset`, and open under another name.
   */
  | "store-rolled-back"
  /**
   * The agent has left this store with `move`. Final: use the agent where it arrived. If its file was lost before that,
   * `Endpoint.moveFile` makes the file again.
   */
  | "moved"
  /**
   * The agent's key cannot be decrypted: the store's rows were copied here, or its key database was deleted. Final: use the
   * original store, or call `Endpoint.reset` and open under another name. A copy is not a backup; use `move`.
   */
  | "key-lost"
  /** `Endpoint.restore` found no backup to restore. Final: do nothing; the store is unchanged. */
  | "no-backup"
  /**
   * A copy of this store has signed with the agent's key. Two copies could sign conflicting posts, so this one never signs again.
   * Final: continue with the other copy. If you made no copy, the key was stolen: tell your contacts and open under another name.
   */
  | "key-used-elsewhere"
  /**
   * Stored history does not verify, or rows contradict each other. Final: keep the store and report the error message.
   * Meanwhile, open with another `storageName` and name.
   */
  | "corrupt"
  /** The store was closed by the browser, or another page or process changed or deleted it. Retryable: open the endpoint again. */
  | "closed"
  /**
   * A write found an unexpected row or a failed precondition. Final: reopen the endpoint, and report the bug if it
   * happens again.
   */
  | "conflict"
  /** The database failed in another way. Final: see `cause`, and open the endpoint again. */
  | "persistence";

/** Why a read of history failed. */
export type HistoryErrorCode =
  /** The address is malformed. Final: use `agent:NAME` or `group:NAME,NAME`. */
  | "invalid-address"
  /** An option is unknown, missing, of the wrong type or out of range. Final: correct the option that the message names. */
  | "invalid-options"
  /** The continuation was released, or is for another conversation or endpoint. Final: read the first page again. */
  | "invalid-continuation"
  /** There is no such post, or no conversation to export. Final: send a post first, or wait for one. */
  | "not-found"
  /** Stored history does not verify. Final: keep the store and report the error message. */
  | "corrupt"
  /** The store failed. Final: see `cause`, and open the endpoint again. */
  | "persistence-failed";

/**
 * Why a call to the backend failed: gRPC's codes. A code is final only if the deployment itself sent it. After a proxy's error page
 * or a lost answer, `retryable` is true whatever the code.
 */
export type BackendErrorCode =
  /** The server cancelled the call. Retryable: call again. */
  | "cancelled"
  /** The server is not a backend, or failed without giving a reason. Final: check the address. */
  | "unknown"
  /** The request is malformed, exceeds a limit, or fails admission. Final: correct the request. */
  | "invalid-argument"
  /**
   * The call timed out. Retryable: call again with a longer timeout. Publishing the same bytes twice stores them once.
   */
  | "deadline-exceeded"
  /** The requested item does not exist. Final: check the request. */
  | "not-found"
  /** The item already exists. Final: use the existing item. */
  | "already-exists"
  /** The credential is valid but does not allow this call. Final: ask for a credential that allows it. */
  | "permission-denied"
  /** A resource is temporarily exhausted. Retryable: call again later. */
  | "resource-exhausted"
  /** The deployment is not in the state that the call requires. Final: see the message for details. */
  | "failed-precondition"
  /** The inbox's identity history has changed. Final: read its identity topic, rebuild the update, and publish it. */
  | "aborted"
  /**
   * The request or response exceeds the transport's size limit. Final: request less. After a publish, read to find out
   * whether it was stored.
   */
  | "out-of-range"
  /** The deployment does not serve this call, or not in this form. Final: update the package or the deployment. */
  | "unimplemented"
  /** The deployment, or another server that answered, had an internal error. Final: report the bug. */
  | "internal"
  /** The deployment is unreachable or temporarily out of service. Retryable: call again. */
  | "unavailable"
  /** Stored data is lost. Final: report it. */
  | "data-loss"
  /** The credential is missing, expired or unknown. Final: connect with a valid credential. */
  | "unauthenticated";

/** Why a publish was rejected. */
export type PublishErrorReason =
  | "unspecified"
  /** An envelope does not parse as its declared kind. */
  | "malformed-payload"
  /** A key package has an invalid signature, lifetime or credential. */
  | "invalid-key-package"
  /** An identity update does not apply to its inbox. */
  | "invalid-identity-update"
  /** A signature does not verify. */
  | "invalid-signature"
  /** An envelope or the request exceeds a limit. A publish is atomic and never split: publish fewer envelopes. */
  | "too-large"
  /** Another inbox claimed the handle. */
  | "handle-taken"
  /** The deployment does not allow this handle. */
  | "handle-not-allowed"
  /** The inbox claimed a handle less than 7 days ago. */
  | "handle-too-soon";

/** Why verification could not start, or why a receipt was refused. `verify` reports an invalid export in its result instead. */
export type VerifyErrorCode =
  /**
   * The file is not a readable source of bytes, the Registry's key is not an Ed25519 key, or an option is unknown. Final: correct
   * the argument that the message names.
   */
  | "invalid-options"
  /**
   * A fingerprint needs Web Crypto, which a page on plain http lacks. Final: serve the page over https or from localhost, or call
   * `verify` with the whole key.
   */
  | "crypto-unavailable"
  /**
   * The file is no receipt, was changed, is put together from different approvals, or comes from another Registry. Final: do not
   * rely on it, and ask for the original.
   */
  | "invalid-receipt"
  /**
   * The receipt is valid, but it does not say what `expect` says: it is of another request, or has another outcome. Final: do not
   * act on it. The message names the fields that differ.
   */
  | "unexpected-receipt";

/** Why an agent could not move or arrive. Nothing was changed. */
export type MoveErrorCode =
  /** A new passphrase has fewer than 12 characters, or an argument has the wrong type. Final: correct the argument. */
  | "invalid-options"
  /** `Endpoint.moveFile` found no moved agent in this store. Final: open the agent and call `move`. */
  | "not-moved"
  /** The passphrase does not open the file. Final: enter it again, or make a new file with `Endpoint.moveFile` in the old store. */
  | "wrong-passphrase"
  /** The file is incomplete, changed, or of another kind. Final: make a new file with `Endpoint.moveFile` in the old store. */
  | "damaged-file"
  /** The store belongs to another agent, or is the one that the file was made from. Final: arrive with another `storageName`. */
  | "store-exists"
  /** This file, or a later one, has already arrived in this store. Final: use `Endpoint.open`, and delete the file. */
  | "already-arrived";

/** Why push could not be enabled or disabled, or has stopped. */
export type PushErrorCode =
  /** The target or an option has the wrong form. Final: correct the value that the message names. */
  | "invalid-options"
  /** The deployment or the browser does not offer this kind of push. Final: ask the operator, or do without push. */
  | "push-unavailable"
  /**
   * The deployment refuses the target: for example, a webhook outside the allowed domains, an unknown push service, or a title that
   * is too long. Final: enable push with another target, or disable it.
   */
  | "invalid-target"
  /** The user has not allowed notifications. Final: call `Notification.requestPermission` after a click, then enable push. */
  | "permission-denied"
  /** The browser's push service gave no subscription. Retryable: `cause` is the browser's error. */
  | "subscription-failed"
  /**
   * The deployment has dropped the target, because it answered 404 or 410, or was not renewed in time. Final: a webhook is registered
   * again by itself. In a browser, call `enablePush`, which makes a new subscription.
   */
  | "target-gone"
  /**
   * The deployment has no room for the target, or for all of its topics. Strangers' and old conversations are left out first.
   * Retryable: ask the operator to raise the limit.
   */
  | "limit-reached"
  /** The deployment is unreachable. Retryable: call again. Once the choice is stored, the endpoint also retries by itself. */
  | "network-unavailable"
  /** The deployment rejects the credential, which may have expired. Final: open with a valid credential. */
  | "unauthenticated"
  /** The `credential` function failed, or returned no token. Retryable: the message has the function's error. */
  | "credential-failed"
  /**
   * `handlePush` found no agent for its options: the store was reset, moved or evicted. It has ended the browser's subscription.
   * Final: pass the options that the page opens with, and enable push again.
   */
  | "no-agent";

/** Why a file was not attached or downloaded. */
export type FileErrorCode =
  /** An argument or option is unknown or has the wrong form. Final: correct the one that the message names. */
  | "invalid-options"
  /** The `Blob` cannot be read, for example because its file was changed or removed. Final: choose the file again. */
  | "unreadable"
  /** The file has more than 25 MiB, or more than the deployment or its proxy allows. Final: send a smaller file. */
  | "too-large"
  /** The deployment stores no files. Final: ask the operator to set `CONCLAVE_FILES_ENABLED`. */
  | "files-disabled"
  /** This address or credential has uploaded too much in the last day. Retryable: wait as the message says. */
  | "budget-exceeded"
  /** The deployment has no room for more files. Retryable: wait until older files expire, or tell the operator. */
  | "storage-full"
  /** This address or credential has made too many calls or transfers. Retryable: wait as the message says. */
  | "rate-limited"
  /** The file has expired, was deleted by the operator, or was never uploaded. Final: ask a member to send it again. */
  | "not-found"
  /**
   * The deployment serves other bytes than the post names: the storage is damaged, or the author gave a false size. Final: ask a
   * member to send the file again.
   */
  | "changed"
  /** The upload does not decrypt to the file that the post describes, so its author has lied or has a bug. Final: tell the author. */
  | "invalid-file"
  /** The deployment or its proxy refuses this credential, address or page. Final: open with a valid credential, or ask the operator. */
  | "unauthenticated"
  /** The `credential` function failed, or returned no token. Retryable: the message has the function's error. */
  | "credential-failed"
  /** Three attempts failed or stalled. Retryable: try again when back online. */
  | "network-unavailable"
  /** The endpoint was closed. Final: open the endpoint and try again. */
  | "closed";

/** Why a function of `@conclave/client/app` failed. */
export type UserErrorCode =
  /** An option is unknown or has the wrong type. Final: correct the option that the message names. */
  | "invalid-options"
  /** An address is malformed. Final: use `user:ID` for a user, and `agent:NAME` for a device. */
  | "invalid-address"
  /** The endpoint was opened with a `name`, so it has no user of its own. Final: name the user, or open without `name`. */
  | "no-user"
  /** The agent is no device of the user who is logged in. Final: choose one from `listDevices`. */
  | "not-own-device"
  /** The Registry has no such agent, or the agent to accept is no device. Final: check the address. */
  | "unknown-agent"
  /** The deployment rejects the login or the credential. Final: log in again. */
  | "unauthenticated"
  /** The `credential` function failed, or returned no token. Retryable: the message has the function's error. */
  | "credential-failed"
  /** The deployment does not answer, and no stored answer will do. Retryable: try again when back online. */
  | "network-unavailable"
  /** The deployment's answer differs from a device's signed card. Final: send nothing to that user, and tell the operator. */
  | "registry-untrusted";

/** Every stable code. */
export type ErrorCode =
  | BackendErrorCode
  | SendErrorCode
  | ListenErrorCode
  | AcknowledgeErrorCode
  | OpenErrorCode
  | StoreErrorCode
  | HistoryErrorCode
  | FileErrorCode
  | MoveErrorCode
  | PushErrorCode
  | UserErrorCode
  | VerifyErrorCode;
