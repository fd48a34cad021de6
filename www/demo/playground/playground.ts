/**
 * The playground: a room of four for a visitor who came alone. Each member is an ordinary endpoint with its own key,
 * store and connection, and they talk only through the server. Start at `Playground.open`.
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
 * After these errors the stored names are of no use: the browser or the server has lost its data, or the agent has
 * moved.
 */
const LOST_NAMES = ["name-taken", "registry-untrusted", "agent-lost", "moved"];

/** How long to wait for the page before a reload to release the playground. */
const LOCK_WAIT_MS = 3_000;

/** How long a member that writes alone waits for the server. */
const SETTLE_WAIT_MS = 30_000;

export class Playground {
  /** The members whose endpoints are open. */
  readonly present = new Map<Role, Endpoint>();
  /** How many posts of the room each member had in its store when it was last open. */
  readonly posts = new Map<Role, number>();
  link: NetworkConditions = { isCut: false, isSlow: false };
  onChange: (() => void) | undefined;
  onRejection: ((role: Role, event: RejectionEvent) => void) | undefined;
  readonly #worker = new Worker("/demo/playground/worker.js", { type: "module" });
  #isClosed = false;

  /**
   * Opens all four members, and closes them when the guest closes. With `mayRename`, draws new names if the old ones
   * are lost.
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
      // The guest goes first, so that a refusal by the Registry costs one attempt and not four.
      const guest = await playground.openMember("guest");
      const others = ROLES.filter((role) => role !== "guest").map((role) => playground.openMember(role));
      // Expected: a member cannot enter. The next line throws that error, once no opening is under way.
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

  /** Opens a member's endpoint. It fetches the posts that it has missed by itself. */
  async openMember(role: Role): Promise<Endpoint> {
    // The guest has a default store, like any agent that a link can open.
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
      // Leaving interrupts a member's calls.
      if (role !== "guest" && this.present.get(role) === endpoint) showFailure(failure);
    };
    this.#watch(role, endpoint).catch(report);
    if (role !== "guest") this.#runScript(role, endpoint, report).catch(report);
    return endpoint;
  }

  /** Closes a member's endpoint, as closing a laptop would. */
  async closeMember(role: Role): Promise<void> {
    const endpoint = this.present.get(role);
    this.present.delete(role);
    await endpoint?.close();
    this.onChange?.();
  }

  /**
   * Cuts everybody's link. Meanwhile one member comes online by another way, writes and leaves. Then the link is back.
   */
  async writeWhileOthersOffline(role: Exclude<Role, "guest">, texts: readonly string[]): Promise<void> {
    this.setLink({ isCut: true });
    try {
      await this.closeMember(role);
      // Outside the worker, whose link is cut.
      const options = {
        ...deploymentOptions(),
        name: nameFor(role),
        storageName: storeFor(role),
        worker: false,
      } as const;
      const endpoint = await Endpoint.open(options);
      // Expected: closing rejects these calls, but the posts stay.
      for (const text of texts) sendScriptedPost(endpoint, roomAddress(), text, null).catch(() => undefined);
      await endpoint.settled({ signal: AbortSignal.timeout(SETTLE_WAIT_MS) }).finally(() => endpoint.close());
    } finally {
      this.setLink({ isCut: false });
    }
  }

  setLink(change: Partial<NetworkConditions>): void {
    this.link = { ...this.link, ...change };
    this.#worker.postMessage({ link: this.link });
    // A browser sends this event when its network returns. Endpoints then retry at once.
    if (change.isCut === false) dispatchEvent(new Event("online"));
    this.onChange?.();
  }

  /** Introduces the members to each other and sends the first post, unless an earlier visit did. */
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
    for await (const { message, acknowledge } of endpoint.messages()) {
      const text = (await this.#areMembersKnown(message)) ? await scriptedReply(role, endpoint, message) : undefined;
      // Both are stored at once. Waiting for the certificate first would repeat the answer after a reload.
      await Promise.all([
        acknowledge(),
        text !== undefined && sendScriptedPost(endpoint, message.address, text, message.hash).catch(report),
      ]);
    }
  }

  /** An answer gives every member room in the store. So the scripts answer only where the guest knows everybody. */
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
 * Sends a scripted post, which answers the post with the hash `after`. A post that is recorded but must wait is no
 * failure.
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
 * A frozen or cached page would keep its worker and its lock, and no other page could open the playground. `release`
 * must free them inside the event. The page loads again if it resumes. Returns a function that stops watching.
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

/** Keeps the playground in one window. A second window would take over each member that the first sends away. */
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
