/**
 * The stable codes of a `ConclaveError`. Failures share a code if a caller would handle them the same way, and the
 * message provides the details. Look for an existing code that fits before you add one.
 *
 * `docs/errors.md` is generated from this file. A line that starts with `//` starts a section. The comment above each
 * code says when it occurs, then `Retryable:` or `Final:`, then what to do.
 */

/** Why a call failed. */
export type ErrorCode =
  // The arguments
  /**
   * An argument or option is unknown, missing, of the wrong type or out of range. Examples include a key longer than
   * 256 bytes, a `continuation` that is no longer valid, and an unreadable `Blob`. Final: correct the argument or
   * option named in the message.
   */
  | "invalid-options"
  /**
   * The address is malformed or is the endpoint's own, or a group contains a duplicate name or is too large. Final: use
   * `agent:NAME`, or `group:NAME,NAME` with 1 to 31 other members. For users, get the address from `addressWith`.
   */
  | "invalid-address"
  /**
   * The group includes another of this user's devices, but not this device. Final: open the conversation on that
   * device, or start a new one with `addressWith`.
   */
  | "not-a-member"
  /**
   * The group includes none of this user's known devices, as happens when following someone else's link. Final: use
   * `addressWith` to start a new group with its members.
   */
  | "user-not-in-group"
  /**
   * The content is empty, is not JSON, is not well-formed Unicode, contains an integer large enough to have been
   * rounded, or is larger than 32,768 bytes. Final: send less, or convert the value named in the message (such as a
   * `Map`, a `Date` or bytes) to plain objects, arrays or strings.
   */
  | "content-invalid"
  /**
   * The idempotency key has already been used with different content. Final: use another key, or look up the original
   * post with `findSent`.
   */
  | "idempotency-conflict"
  /**
   * The post, conversation, file, delivery, device, backup or moved member that the call needs does not exist, or no
   * longer exists. Final: see the message for what is missing. If a file has expired, ask a member to send it again.
   */
  | "not-found"
  /**
   * The call would create something that already exists, for example by importing a member that has already been moved
   * into this store. Final: use the existing one.
   */
  | "already-exists"
  /**
   * Messages are already being read. A member can have only one reader across all its tabs and processes. Final: end
   * the other iteration first, or pass `takeOver: true`.
   */
  | "already-listening"
  // Sending
  /**
   * The name is not registered in the Registry, or the user has no device. Final: check the name. The same call will
   * succeed once that agent or user has opened an endpoint.
   */
  | "unknown-agent"
  /**
   * This endpoint has blocked the recipient or a member of the new group, or the view's group is hidden. Final: call
   * `unblock` or `unhide` first.
   */
  | "blocked"
  /**
   * This endpoint has deleted its conversation with that member by calling `forget`. Final: this cannot be undone.
   * Write to another agent or device.
   */
  | "forgotten"
  /**
   * The post cannot be signed or certified in the current state. Final: see the message. If the cause is too many
   * pending posts, the error is retryable: wait until some are certified.
   */
  | "certification-unavailable"
  /**
   * The post is stored, but the deployment is unreachable or the endpoint has stopped. The post stays queued, even
   * across reloads, and is sent as soon as possible. Final: wait, because sending again would create a duplicate. When
   * `settled` or `retireDevice` throws this error, a post still needs this device. If they throw it as
   * non-retryable, it is a one-time warning, and later calls no longer wait for that post. A post that is held up in
   * the outbox causes it too, on later rows, in `transferOut` and in every `settled`, until it is sent or removed.
   */
  | "delivery-pending"
  // Names and logins
  /**
   * The login or credential is missing, expired or rejected, or does not belong to `user`. Final: log in, or pass a
   * valid credential.
   */
  | "unauthenticated"
  /**
   * The `credential` function did not return a token, or the token or cookie was temporarily rejected. Retryable: see
   * the message for the reason.
   */
  | "credential-failed"
  /**
   * The credential does not allow this call, the deployment rejects the page's origin, the user has not allowed
   * notifications, or the endpoint is `readOnly`. Final: see the message. For notifications, call
   * `Notification.requestPermission` after a click.
   */
  | "permission-denied"
  /**
   * The call requires a user, but the caller is not logged in as one, the deployment has no users, or the endpoint was
   * opened with a `name`. Final: log in and open without `name`, or specify the agent or user explicitly.
   */
  | "no-user"
  /**
   * This device has been retired, so its posts will not be certified. Final: export any history that you still need,
   * then call `Endpoint.deleteStore`, which deletes it, and open a new device.
   */
  | "device-retired"
  /** The name belongs to another key. Registration is first come, first served. Final: open under another name. */
  | "name-taken"
  /**
   * The operator does not allow this caller to use the name: it is reserved or suspended, requires an admission token,
   * or differs from the name in the caller's token. Final: open under another name, or get an `admissionToken` from the
   * operator.
   */
  | "not-admitted"
  /**
   * The store has never been opened with this deployment address, and any server could claim to be the store's
   * deployment. Final: check the address. If it is correct, open once with `confirmAddress: true`.
   */
  | "address-unconfirmed"
  /**
   * The Registry's key differs from the one that you passed or the one saved on first use, or its response contradicts
   * a signed agent card. Either the deployment has lost its data or it is a different deployment. Final: check the
   * address and contact the operator. Opening with another name or `storageName` leaves the old store untouched.
   */
  | "registry-untrusted"
  // The deployment
  /**
   * The endpoint cannot reach the deployment, or the browser cannot reach its push service. If the call was sending a
   * post, the post was neither stored nor sent. Retryable: try again when back online.
   */
  | "network-unavailable"
  /**
   * A `Backend` call did not reach the deployment, was cancelled, or found the deployment out of service. Retryable:
   * repeat the call.
   */
  | "unavailable"
  /**
   * A `Backend` call timed out. Retryable: repeat the call with a longer timeout. Publishing is idempotent, so the same
   * bytes are stored only once.
   */
  | "deadline-exceeded"
  /**
   * A limit has been reached on calls, registrations, uploads in the last day, or the deployment's capacity for files
   * or push subscriptions. Retryable: wait for as long as the message says, or ask the operator to raise the limit.
   */
  | "resource-exhausted"
  /**
   * The deployment rejected the request, or would reject it, because it is malformed, exceeds a limit, fails admission,
   * or specifies a push target that is not allowed. Final: correct the request.
   */
  | "invalid-argument"
  /**
   * The request or response exceeds the transport's size limit. Final: request less data. If the call was a publish,
   * read the topic to find out whether it was stored.
   */
  | "out-of-range"
  /** The inbox's identity history has changed. Final: read its identity topic, rebuild the update, and publish it. */
  | "aborted"
  /**
   * The deployment or the browser does not support the feature, such as files, a particular kind of push, or Web Crypto
   * over plain HTTP. Final: do without the feature, or fix what the message describes.
   */
  | "unimplemented"
  /**
   * The deployment has dropped the push target because it responded with 404 or 410, or was not renewed in time. Final:
   * a webhook is re-registered automatically. An open page creates a new subscription if notifications are still
   * allowed.
   */
  | "target-gone"
  /**
   * An internal error occurred in the deployment, in another server that responded, or in this package. Final: report
   * the bug.
   */
  | "internal"
  /**
   * The server does not respond like a deployment, or failed for a reason that no other code covers. Final: check that
   * `url` points to a deployment, and see the message.
   */
  | "unknown"
  // The endpoint and its store
  /**
   * The endpoint was closed, or its store was closed by the browser or by another page or process that changed or
   * deleted it. Final: open the endpoint again. Unacknowledged messages are redelivered.
   */
  | "closed"
  /**
   * The wasm module or the worker's script cannot be loaded, or the worker is unresponsive or has crashed. Retryable:
   * check that both files are served at the expected URLs, and that the page's security policy allows WebAssembly and
   * workers. The error is final if WebAssembly is unavailable or forbidden, or if the file is missing or does not
   * compile.
   */
  | "module-unavailable"
  /**
   * No storage is available: IndexedDB or Web Locks are missing or blocked, the runtime has no `node:sqlite`, or the
   * store's file is not writable. Final: see the message. A page needs HTTPS and permission to store data. A program
   * needs Node 22.13 or later, Bun or Deno, and a writable folder.
   */
  | "store-unavailable"
  /**
   * Another page, worker or process has exclusive use of the store. Retryable: close that page, worker or process, or
   * wait until it releases the store.
   */
  | "store-locked"
  /**
   * The store or its key belongs to a different name, user or Registry key, or a member is being moved into the same
   * store that it left. Final: use the options that the store was created with, or another `storageName`.
   */
  | "wrong-store"
  /**
   * The browser's storage quota is exhausted or the disk is full, so the change was not stored. Retryable: ask the user
   * to free up site storage or disk space. In a browser, an open endpoint then resumes automatically. Elsewhere, open
   * it again.
   */
  | "quota-exceeded"
  /**
   * The store failed for a reason that no other code covers, so the change was not stored. Final: see the message and
   * `cause`, and open the endpoint again.
   */
  | "persistence-failed"
  /**
   * The stored history fails verification, or stored rows contradict each other. Final: keep the store and report the
   * error message. In the meantime, open with another `storageName` and name.
   */
  | "corrupt"
  /**
   * The store can no longer sign, because its key cannot be decrypted, or because its history was lost or rolled back
   * and it no longer knows what it has signed. Final: keep the store, which may hold the only copy of its history, and
   * open under another name. Copying a store does not make a usable backup; use `transferOut` instead.
   */
  | "agent-lost"
  /**
   * A copy of this store has signed with the same key. Two copies could sign conflicting posts, so this one will never
   * sign again. Final: continue with the other copy. If you did not make a copy, the key has been stolen: tell your
   * contacts and open under another name.
   */
  | "key-used-elsewhere"
  /**
   * The member has been moved out of this store with `transferOut`. Final: open it in the destination store. If the
   * move file was lost before the member arrived there, recreate it with `Endpoint.recreateTransferFile`.
   */
  | "moved"
  /**
   * The store was sealed at sign-out, and has not been modified. If the error is retryable, only a page can open the
   * store, once its user has signed in. Otherwise the deployment has lost the key that sealed it. Retryable: sign in
   * and open the store in a page. For a lost key, the operator must restore a recent backup of the Registry, or the
   * user must delete the store and start again.
   */
  | "sealed"
  /**
   * A newer release wrote this store, or has opened it in another tab or process. No data is lost. Final: reload the
   * page, or update the package.
   */
  | "newer-schema"
  /**
   * The store is too old for this release to open, and has not been modified. Final: keep it, and open it with the
   * release that wrote it.
   */
  | "pre-reset"
  /** The database is not a Conclave store, and has not been modified. Final: open with another `storageName`. */
  | "incompatible"
  /**
   * A message in an older wire version is still waiting to be sent. Final: open the store with the release that wrote
   * it, and keep it open until everything has been sent.
   */
  | "outbox-too-old"
  /**
   * The store could not be migrated to this release's layout. No data is lost. Final: keep the store, follow the
   * instructions in the message, and report the bug.
   */
  | "migration-failed"
  // Files
  /**
   * The file is larger than 25 MiB, or larger than the deployment or its proxy allows.
   * Final: send a smaller file.
   */
  | "too-large"
  /**
   * A file passed to a view's `send` is a video, or a picture that could not be cleaned, so it may reveal where it was
   * taken. The error's `cause` is an array of those files. Final: ask the user, then send again with
   * `location: "remove-if-possible"`.
   */
  | "location-not-removed"
  /**
   * The file is incomplete, modified or of the wrong kind. For example, a download does not match the description in
   * its post. Final: do not rely on the file, and ask for the original. If it is a transfer file created by
   * `transferOut`, call `Endpoint.recreateTransferFile` in the old store.
   */
  | "invalid-file"
  /**
   * The passphrase does not decrypt the transfer file created by `transferOut`. Final: enter it again, or create a new
   * file with `Endpoint.recreateTransferFile` in the old store.
   */
  | "wrong-passphrase";

/** Why a publish was rejected. */
export type PublishErrorReason =
  | "unspecified"
  /** An envelope does not parse as its declared kind. */
  | "malformed-payload"
  /** A key package has an invalid signature, lifetime or credential. */
  | "invalid-key-package"
  /** An identity update cannot be applied to its inbox. */
  | "invalid-identity-update"
  /** A signature does not verify. */
  | "invalid-signature"
  /**
   * An envelope or the request exceeds a limit. A publish is atomic and is never split, so publish fewer envelopes at a
   * time.
   */
  | "too-large"
  /** Another inbox has already claimed the handle. */
  | "handle-taken"
  /** The deployment does not allow this handle. */
  | "handle-not-allowed"
  /** The inbox claimed a handle less than 7 days ago. */
  | "handle-too-soon";
