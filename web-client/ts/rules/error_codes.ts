/**
 * The stable codes of a `ConclaveError`. Two failures share a code if a caller would treat them alike, and the message
 * has the detail. Look for a code that fits before you add one.
 *
 * `docs/errors.md` is made from this file. A line that starts with `//` begins a section. The comment above each code
 * says when it occurs, then `Retryable:` or `Final:`, then what to do.
 */

/** Why a call failed. */
export type ErrorCode =
  // The arguments
  /**
   * An argument or option is unknown, missing, of the wrong type or out of range. Examples are a key of more than 256
   * bytes, a `continuation` that is no longer valid, and a `Blob` that cannot be read. Final: correct the one that the message names.
   */
  | "invalid-options"
  /**
   * The address is malformed or is the endpoint's own, a group repeats a name, or a group is too large. Final: use
   * `agent:NAME`, or `group:NAME,NAME` with 1 to 31 other members. For users, `addressWith` finds the address.
   */
  | "invalid-address"
  /**
   * The group names another device of this user, and not this one. Final: open the conversation on that device, or begin a new
   * one with `addressWith`.
   */
  | "not-a-member"
  /**
   * The group names no known device of this user, as in somebody else's link. Final: to begin a group with its members, use
   * `addressWith`.
   */
  | "foreign-group"
  /**
   * The content is empty, is not JSON, is not well-formed Unicode, has a whole number that may be rounded, or is larger
   * than 32,768 bytes. Final: send less, or convert the value named in the message (such as a `Map`, a `Date` or bytes)
   * to plain objects, arrays or strings.
   */
  | "content-invalid"
  /** The key was already used for another content. Final: use another key, or read the first post with `findSent`. */
  | "idempotency-conflict"
  /**
   * The post, conversation, file, delivery, device, backup or moved member that the call needs does not exist, or no
   * longer does. Final: the message says what is missing. Ask a member to send an expired file again.
   */
  | "not-found"
  /**
   * The call would create something that exists. For example, a moved member has already arrived in this store. Final:
   * use the existing one.
   */
  | "already-exists"
  /**
   * Messages are already being read: a member has one reader, in all its tabs and processes. Final: end the other
   * iteration first, or pass `takeOver: true`.
   */
  | "already-listening"
  // Sending
  /**
   * A name has no card in the Registry, or a user has no device. Final: check the name. Once that agent or user has
   * opened an endpoint, the same call succeeds.
   */
  | "unknown-agent"
  /** This endpoint has blocked the receiver, or a member of the new group. Final: call `unblock` first. */
  | "blocked"
  /** This endpoint has deleted its conversation with that member by `forget`. Final: nothing undoes that. Write to another agent or device. */
  | "forgotten"
  /**
   * The post cannot be signed or certified in the current state. Final: see the message. If too many posts are
   * unfinished, the error is retryable: wait until some are certified.
   */
  | "certification-unavailable"
  /**
   * The post is stored, but the deployment is unreachable or the endpoint has ended. The post stays queued, also across
   * reloads, and is sent as soon as possible. Final: wait; sending again would create a second post. From
   * `settled` and `retireDevice`, it means that a post has not reached the backend. If it is not retryable, it is a
   * one-time warning: later calls no longer wait for that post.
   */
  | "delivery-pending"
  // Names and logins
  /**
   * The login or credential is missing, expired or refused, or is not that of `user`. Final: log in, or pass a valid
   * credential.
   */
  | "unauthenticated"
  /** The `credential` function gave no token, or the token or cookie is refused for now. Retryable: the message has the reason. */
  | "credential-failed"
  /**
   * The credential does not allow this call, the user has not allowed notifications, or the endpoint is `readOnly`. Final: ask for a
   * credential that allows it, call `Notification.requestPermission` after a click, or open without `readOnly`.
   */
  | "permission-denied"
  /**
   * The call needs a user, but the caller is not logged in as one, the deployment has no users, or the endpoint was opened with a
   * `name`. Final: log in and open without `name`, or name the agent or user.
   */
  | "no-user"
  /**
   * This device is retired. Its posts will not be certified. Final: export what you still need, because
   * `Endpoint.reset` deletes it. Then call that, and open a new device.
   */
  | "device-retired"
  /** The name belongs to another key. Registration is first come, first served. Final: open under another name. */
  | "name-taken"
  /**
   * The operator does not let this caller have the name: it is reserved or suspended, needs an admission token, or is
   * not the name in the caller's token. Final: open under another name, or get an `admissionToken` from the operator.
   */
  | "not-admitted"
  /**
   * The store was never opened at this address. Any server can claim to be its deployment. Final: check the
   * address. If it is right, open once with `confirmAddress: true`.
   */
  | "address-unconfirmed"
  /**
   * The Registry's key is not the one given or the one saved at first use, or its answer differs from a signed card.
   * The deployment lost its data, or is a different one. Final: check the address and ask the operator. Another name or
   * `storageName` leaves the old store as it is.
   */
  | "registry-untrusted"
  // The deployment
  /**
   * The endpoint cannot reach the deployment, or the browser its push service. A post was neither stored nor sent.
   * Retryable: try again when back online.
   */
  | "network-unavailable"
  /**
   * A call of `Backend` did not reach the deployment, was cancelled, or found it out of service. Retryable: call again.
   */
  | "unavailable"
  /**
   * A call of `Backend` timed out. Retryable: call again with a longer timeout. Publishing the same bytes twice stores
   * them once.
   */
  | "deadline-exceeded"
  /**
   * A limit is reached: on calls, registrations, uploads of the last day, or the
   * deployment's room for files or push subscriptions. Retryable: wait as the message says, or ask the operator to raise the limit.
   */
  | "resource-exhausted"
  /**
   * The deployment refuses the request, or would: it is malformed, exceeds a limit, fails admission, or names a push
   * target that is not allowed. Final: correct the request.
   */
  | "invalid-argument"
  /**
   * The request or response exceeds the transport's size limit. Final: request less. After a publish, read to find out
   * whether it was stored.
   */
  | "out-of-range"
  /** The inbox's identity history has changed. Final: read its identity topic, rebuild the update, and publish it. */
  | "aborted"
  /**
   * The deployment or the browser does not offer this: for example files, a kind of push, or Web Crypto on plain http.
   * Final: do without it, or change what the message names.
   */
  | "unimplemented"
  /**
   * The deployment has dropped the push target, because it answered 404 or 410, or was not renewed in time. Final: a
   * webhook is registered again by itself. An open page makes a new subscription, if notifications are still allowed.
   */
  | "target-gone"
  /** The deployment, another server that answered, or this package had an internal error. Final: report the bug. */
  | "internal"
  /**
   * The server does not answer like a deployment, or failed for a reason that has no code here. Final: check that `url`
   * points to a deployment, and see the message.
   */
  | "unknown"
  // The endpoint and its store
  /**
   * The endpoint was closed, or its store was: by the browser, or by another page or process that changed or deleted
   * it. Final: open the endpoint again. Unacknowledged messages are delivered again.
   */
  | "closed"
  /**
   * The wasm module or the worker's script cannot be loaded, or the worker does not respond or crashes. Retryable:
   * check that both files are served at the expected URLs, and that the page's security policy allows WebAssembly and
   * workers. The error is final if WebAssembly is missing or forbidden, or if the file is missing or does not compile.
   */
  | "module-unavailable"
  /**
   * Nothing can be stored here: IndexedDB or Web Locks are missing or blocked, the runtime has no `node:sqlite`, or the
   * store's file cannot be written. Final: see the message. A page needs https and permission to store data. A program
   * needs Node 22.13 or later, Bun or Deno, and a folder that it can write.
   */
  | "store-unavailable"
  /**
   * Another page, worker or process has the store open and does not share it. Retryable: close it, or wait for it.
   */
  | "store-locked"
  /**
   * The store or its key belongs to another name, user or Registry key, or a moved member would arrive in the store that it
   * has left. Final: use the options that the store was made with, or another `storageName`.
   */
  | "wrong-store"
  /**
   * The browser's quota or the disk is used up; the change was not stored. Retryable: ask the user to free site storage
   * or disk space. In a browser, an open endpoint then goes on by itself. Elsewhere, open it again.
   */
  | "quota-exceeded"
  /**
   * The store failed in another way; the change was not stored. Final: see the message and `cause`, and open the
   * endpoint again.
   */
  | "persistence-failed"
  /**
   * Stored history does not verify, or rows contradict each other. Final: keep the store and report the error message.
   * Meanwhile, open with another `storageName` and name.
   */
  | "corrupt"
  /**
   * The store can no longer sign: its key cannot be decrypted, or its history is gone or was rolled back,
   * so that its earlier signatures are unknown. Final: keep the store, which may have the only copy of its history, and open
   * under another name. A copy is not a backup; use `move`.
   */
  | "agent-lost"
  /**
   * A copy of this store has signed with its key. Two copies could sign conflicting posts, so this one never
   * signs again. Final: continue with the other copy. If you made no copy, the key was stolen: tell your contacts and
   * open under another name.
   */
  | "key-used-elsewhere"
  /**
   * The member has left this store with `move`. Final: open it where it arrived. If its file was lost before that,
   * `Endpoint.moveFile` makes the file again.
   */
  | "moved"
  /**
   * A newer release wrote this store, or has opened it in another tab or process. Nothing is lost. Final: reload the page,
   * or update the package.
   */
  | "newer-schema"
  /**
   * The store is older than any that this release opens. It was not touched. Final: keep it, and open it with the release
   * that wrote it.
   */
  | "pre-reset"
  /** The database is not a Conclave store. It was not touched. Final: open with another `storageName`. */
  | "incompatible"
  /**
   * A message of an earlier wire version still waits to be sent. Final: open the store with the release that wrote it,
   * until everything is sent.
   */
  | "outbox-too-old"
  /**
   * The store could not be migrated to this release's layout. Nothing is lost. Final: keep the store, do what the
   * message says, and report the bug.
   */
  | "migration-failed"
  // Files
  /** The file has more than 25 MiB (8 MiB in a Durable Object), or more than the deployment or its proxy allows. Final: send a smaller file. */
  | "too-large"
  /**
   * The file is incomplete, changed or of another kind. For example, a download is not what its post describes.
   * Final: do not rely on it, and ask for the original. For a moved member, call
   * `Endpoint.moveFile` in the old store.
   */
  | "invalid-file"
  /**
   * The passphrase does not open the file of a moved member. Final: enter it again, or make a new file with
   * `Endpoint.moveFile` in the old store.
   */
  | "wrong-passphrase";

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
