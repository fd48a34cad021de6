/**
 * The playground: a four-member conversation that a visitor can try alone. Each member is an ordinary endpoint with its
 * own key, store and connection, and the members communicate only through the server. The entry point is
 * `Playground.open`.
 */
import {
  type Address,
  ConclaveError,
  Endpoint,
  type Message,
  type RejectionEvent,
  withContext,
} from "@conclave/client";

import { deploymentOptions } from "../access.js";
import { showFailure } from "../alert.js";
import { warnUnlessClosed } from "../log.js";
import {
  addressFor,
  generateNames,
  hasStoredNames,
  nameFor,
  type Role,
  ROLES,
  roomAddress,
  storeFor,
} from "./roles.js";
import { scriptedReply, FIRST_POST } from "./scripts.js";
import type { NetworkConditions } from "./worker.js";

/**
 * The error codes that mean the stored agent names can no longer be used, because the browser or the server has lost
 * its data or the agent has moved to another browser.
 */
const LOST_NAMES = ["name-taken", "registry-untrusted", "agent-lost", "moved"];

/** How long to wait for the playground's lock, which the previous page may still hold after a reload. */
const LOCK_WAIT_MS = 3_000;

/** How long `writeWhileOthersOffline` waits for the writer's posts to reach the server. */
const SETTLE_WAIT_MS = 30_000;

export class Playground {
  /** The members whose endpoints are open. */
  readonly present = new Map<Role, Endpoint>();
  /** The number of the conversation's posts in each member's store, as of when its endpoint was last open. */
  readonly posts = new Map<Role, number>();
  link: NetworkConditions = { isCut: false, isSlow: false };
  onChange: (() => void) | undefined;
  onRejection: ((role: Role, event: RejectionEvent) => void) | undefined;
  readonly #worker = new Worker("/demo/playground/worker.js", { type: "module" });
  #isClosed = false;

  /**
   * Opens all four members, and closes them when the guest's endpoint closes. If `mayRename` is true and the stored
   * names are no longer usable, retries with newly generated names.
   */
  static async open(mayRename: boolean): Promise<{ playground: Playground; guest: Endpoint }> {
    const release = await acquireWindowLock();
    const playground = new Playground();
    const stopWatching = onSuspend(() => {
      playground.#worker.terminate();
      release();
    });
    const close = () => playground.#close().finally(stopWatching).finally(release);
    try {
      if (!hasStoredNames()) generateNames();
      // Open the guest first, so that a rejection by the Registry costs one registration attempt instead of four.
      const guest = await playground.openMember("guest");
      const others = ROLES.filter((role) => role !== "guest").map((role) => playground.openMember(role));
      // Expected: a member fails to open. Wait for all attempts to finish, then let the next line throw that error.
      await Promise.allSettled(others);
      await Promise.all(others);
      await playground.#startConversation();
      void guest.closed.then(close);
      return { playground, guest };
    } catch (failure) {
      await close();
      if (!(mayRename && failure instanceof ConclaveError && LOST_NAMES.includes(failure.code))) throw failure;
      generateNames();
      return Playground.open(false);
    }
  }

  /** Opens a member's endpoint, which automatically catches up on the posts that it missed. */
  async openMember(role: Role): Promise<Endpoint> {
    // The guest uses the default store, like any other agent that can be opened from a link.
    const store = role === "guest" ? {} : { storageName: storeFor(role) };
    const endpoint = await Endpoint.open({
      ...deploymentOptions(),
      name: nameFor(role),
      worker: this.#worker,
      ...store,
    });
    if (this.#isClosed) return endpoint.close().then(() => endpoint);
    this.present.set(role, endpoint);
    const report = (failure: unknown): void => {
      // Ignore errors from a member that has been closed, because closing rejects its pending calls.
      if (role !== "guest" && this.present.get(role) === endpoint) showFailure(failure);
    };
    this.#watch(role, endpoint).catch(report);
    if (role !== "guest") this.#runScript(role, endpoint, report).catch(report);
    return endpoint;
  }

  /** Closes a member's endpoint, simulating a user who closes their laptop. */
  async closeMember(role: Role): Promise<void> {
    const endpoint = this.present.get(role);
    this.present.delete(role);
    await endpoint?.close();
    this.onChange?.();
  }

  /**
   * Disconnects all members from the server, reopens the member `role` on a separate connection to send `texts`, closes
   * it again, and then reconnects the others.
   */
  async writeWhileOthersOffline(role: Exclude<Role, "guest">, texts: readonly string[]): Promise<void> {
    this.setLink({ isCut: true });
    try {
      await this.closeMember(role);
      // Run this endpoint outside the worker, because the worker's network link is cut.
      const options = {
        ...deploymentOptions(),
        name: nameFor(role),
        storageName: storeFor(role),
        worker: false,
      } as const;
      const endpoint = await Endpoint.open(options);
      // A scripted member reads every post in its store, so it has seen everything up to the last one.
      const { entries } = await endpoint.history(roomAddress(), { last: 1 });
      const after = entries[0]?.hash ?? null;
      // Expected: closing the endpoint rejects these calls, but the posts are already stored.
      for (const text of texts) sendScriptedPost(endpoint, roomAddress(), text, after).catch(() => undefined);
      await endpoint.settled({ signal: AbortSignal.timeout(SETTLE_WAIT_MS) }).finally(() => endpoint.close());
    } finally {
      this.setLink({ isCut: false });
    }
  }

  setLink(change: Partial<NetworkConditions>): void {
    this.link = { ...this.link, ...change };
    this.#worker.postMessage({ link: this.link });
    // Simulate the event that a browser fires when the network comes back, so that the endpoints retry immediately.
    if (change.isCut === false) dispatchEvent(new Event("online"));
    this.onChange?.();
  }

  /**
   * Makes the members accept each other as contacts and sends the first post, unless this was done on an earlier visit.
   */
  async #startConversation(): Promise<void> {
    const ada = this.present.get("ada");
    if (ada !== undefined && (await findRoom(ada)) === undefined) {
      const members = [...this.present.values()];
      await Promise.all(
        members.flatMap((one) => members.filter((other) => other !== one).map((other) => one.accept(other.address))),
      );
      sendScriptedPost(ada, roomAddress(), FIRST_POST, null).catch(
        (failure: unknown) => this.present.get("ada") === ada && showFailure(failure),
      );
    }
    this.setLink({ isSlow: true });
  }

  async #watch(role: Role, endpoint: Endpoint): Promise<void> {
    for await (const event of endpoint.events()) {
      if (event.kind === "rejection") this.onRejection?.(role, event);
      if (event.kind === "post" && event.stage !== "certified") continue;
      this.posts.set(role, (await findRoom(endpoint))?.posts ?? 0);
      this.onChange?.();
    }
  }

  async #runScript(role: Role, endpoint: Endpoint, report: (failure: unknown) => void): Promise<void> {
    for await (const { message, checkAuthor, acknowledge } of endpoint.messages()) {
      // A scripted reply commits nobody to anything, so an unconfirmed result is good enough.
      const isAnswered = (await this.#areMembersKnown(message)) && (await checkAuthor()).device === "ok";
      const text = isAnswered ? await scriptedReply(role, endpoint, message) : undefined;
      // Store the acknowledgement and the reply together. If the acknowledgement waited for the reply to be certified,
      // a reload in between would send the reply twice.
      await Promise.all([
        acknowledge(),
        text !== undefined && sendScriptedPost(endpoint, message.address, text, message.hash).catch(report),
      ]);
    }
  }

  /**
   * Returns whether every member of the message's conversation is the guest or one of the guest's known contacts. The
   * scripted members reply only in that case, because a reply lets every member use space in the replier's store.
   */
  async #areMembersKnown(message: Message): Promise<boolean> {
    const contacts = (await this.present.get("guest")?.contacts()) ?? [];
    const known = [
      addressFor("guest"),
      ...contacts.filter(({ contactStatus }) => contactStatus === "known").map(({ agent }) => agent),
    ];
    return (message.kind === "group" ? message.members : [message.sender]).every((member) => known.includes(member));
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    this.onChange = undefined;
    await Promise.all(ROLES.map((role) => this.closeMember(role).catch(warnUnlessClosed)));
    this.#worker.terminate();
  }
}

/**
 * Sends a scripted post in response to the post whose hash is `after`. Ignores the `delivery-pending` error, which
 * means that the post is recorded and will be delivered later.
 */
async function sendScriptedPost(
  endpoint: Endpoint,
  address: Address,
  text: string,
  after: string | null,
): Promise<void> {
  const at = await endpoint.checkedNow();
  await endpoint.send(address, withContext(text, { at, after })).catch((failure: unknown) => {
    if (!(failure instanceof ConclaveError && failure.code === "delivery-pending")) throw failure;
  });
}

async function findRoom(endpoint: Endpoint) {
  return (await endpoint.conversations()).find(({ address }) => address === roomAddress());
}

/**
 * Calls `release` when the page is frozen or hidden by a navigation, and reloads the page if it resumes. Returns a
 * function that removes the listeners.
 *
 * A frozen or cached page would otherwise keep its worker and its lock, which would stop other pages from opening the
 * playground. `release` must free both synchronously.
 */
function onSuspend(release: () => void): () => void {
  const watching = new AbortController();
  const suspend = (): void => {
    release();
    for (const type of ["pageshow", "resume"]) addEventListener(type, () => location.reload(), true);
  };
  for (const type of ["pagehide", "freeze"])
    addEventListener(type, suspend, { capture: true, signal: watching.signal });
  return () => watching.abort();
}

/**
 * Acquires the lock that restricts the playground to one window, and returns a function that releases it. Without the
 * lock, a second window would take over each member that the first window takes offline.
 */
function acquireWindowLock(): Promise<() => void> {
  return new Promise((resolve, reject) => {
    if (!isSecureContext) throw new Error("This page must be opened over HTTPS or on localhost.");
    const signal = AbortSignal.timeout(LOCK_WAIT_MS);
    const taken = new Error(
      "Your room is open in another window. Close it there, or choose a name here to join as a second person.",
    );
    navigator.locks
      .request("conclave-playground", { signal }, () => new Promise<void>((release) => resolve(release)))
      .catch((failure: unknown) => reject(signal.aborted ? taken : failure));
  });
}
