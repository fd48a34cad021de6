/**
 * The operations that the store owner offers on top of its engine's: who is behind a device or a post, what a
 * conversation's view shows, the outbox and the files. After changing any name, argument or result, increment
 * `PROTOCOL` in `tabs/protocol.ts`.
 */
import { loadMemberStatus } from "../conversations/posting_checks.js";
import type { ViewQuery } from "../conversations/rules/served.js";
import type { ViewServer } from "../conversations/view_server.js";
import type { FileKeeper } from "../files/file_keeper.js";
import type { FileStore } from "../files/file_store.js";
import { toSealedFile } from "../files/rules/file_records.js";
import { sealAndStore, unsealStored } from "../files/sealing.js";
import type { PostPlace } from "../outbox/find_own_post.js";
import type { AddOptions, Outbox } from "../outbox/outbox.js";
import type { EntryState, OutboxEntry, Session } from "../outbox/rules/entries.js";
import type { ValueEntry } from "../owner/key_value_row_store.js";
import {
  type Caller,
  defineOperation,
  type OPERATIONS,
  toAddress,
  toFlag,
  toStrings,
} from "../owner/local_endpoint.js";
import { OWNER_ENDED } from "../owner/raw_events.js";
import type { FilePart } from "../rules/content/read.js";
import { ConclaveError } from "../rules/errors.js";
import type { AgentAddress, UserAddress } from "../rules/types.js";
import type { UnsentEntry } from "../rules/unsent_posts.js";
import { deviceUserCacheKey } from "../rules/users/principal.js";
import type { OwnedStore } from "../store/owned_store.js";
import { deleteHighWaterMarks } from "../users/author_checker.js";
import type { UserRegistry } from "../users/user_registry.js";
import type { Users } from "../users/users.js";

export interface ServiceContext extends Users {
  readonly store: OwnedStore;
  readonly registry: UserRegistry;
  readonly outbox: Outbox;
  readonly keeper: FileKeeper;
  readonly files: FileStore;
  /** Returns the server of views, which is created on first use because it makes every commit report what it stores. */
  readonly views: () => ViewServer;
  /** Aborts when the caller cancels the call. */
  readonly signal?: AbortSignal | undefined;
}

const define: <Args extends unknown[], Result>(
  ...definition: Parameters<typeof defineOperation<Args, Result, ServiceContext>>
) => (context: ServiceContext, args: Args) => Result = defineOperation;

const toAgent = String as (value: unknown) => AgentAddress;
const toAgents = toStrings as (value: unknown) => AgentAddress[];
const toUser = String as (value: unknown) => UserAddress;
/** Coerces an argument to an object. Its fields reach the wasm module only through the engine's own operations. */
const toObject = <T>() => Object as (value: unknown) => T;
const toVerdict = (value: unknown): Session | "ended" =>
  value === null || typeof value === "number" ? value : "ended";
const optional =
  <T>(check: (value: unknown) => T) =>
  (value: unknown): T | undefined =>
    value === undefined ? undefined : check(value);

async function removeUnsent(
  { outbox, keeper, store }: ServiceContext,
  post: PostPlace,
  draft?: ValueEntry,
): Promise<void> {
  const uploads = await outbox.remove(post, draft);
  await keeper.deleteUnused(uploads.map(({ digest }) => digest)).catch(store.log.failureHandler("deleting files"));
}

export const SERVICE_OPERATIONS = {
  checkAuthor: define(
    [toAddress, toAgent, optional(Number), Number],
    ({ checker }, address, author, position, maxAgeMs) => checker.check(address, { author, position }, maxAgeMs),
  ),
  devices: define(
    [toUser, Number, optional(toAgent)],
    async ({ directory }, ...query) => (await directory.devices(...query)).devices,
  ),
  deviceOf: define([toAgent, Number], ({ directory }, ...query) => directory.deviceOf(...query)),
  userOf: define([toAgent], ({ directory }, agent) => directory.userOf(agent)),
  lastUsedDevice: define([toUser], ({ directory }, user) => directory.lastUsedDevice(user)),
  storedDevices: define([toUser], ({ directory }, user) => directory.storedDevices(user)),
  findRetired: define([toAgent], ({ directory }, agent) => directory.findRetired(agent)),
  acceptDevice: define([toAgent], ({ directory }, agent) => directory.accept(agent)),
  markErased: define([toUser, toAgents], ({ directory }, ...erased) => directory.markErased(...erased)),
  forgetUser: define([toUser], ({ directory }, user) => directory.forgetUser(user)),
  forgetDevice: define([toAgent], async ({ store }, agent) => {
    await deleteHighWaterMarks(store.values, agent);
    await store.values.delete(deviceUserCacheKey(agent));
  }),

  updateView: define([toObject<ViewQuery>()], async ({ store, views }, query) => {
    if (await views().update(query)) return store.ended.aborted ? OWNER_ENDED : undefined;
    throw new ConclaveError("internal", "the view is not being watched");
  }),
  conversationStatus: define([toAddress], async ({ views }, address) =>
    (await views().verified).loader.loadStatus(address),
  ),
  checkMembership: define([toAddress], loadMemberStatus),
  // The posts to `holdsBack` stay in the outbox until the lookup has ended.
  lookUpMembers: define([toAgents, Number, optional(toAddress)], ({ views, outbox }, agents, maxAgeMs, holdsBack) => {
    const lookup = views().members.lookUpDevices(agents, maxAgeMs);
    if (holdsBack !== undefined) outbox.waitFor(holdsBack, lookup);
    return lookup;
  }),
  markRead: define([toAddress, toStrings], async ({ views }, address, hashes) => {
    const { loader } = await views().verified;
    await loader.unread.markRead(address, hashes, await views().members.membersOf(address));
  }),
  setAside: define([toAddress, String], async ({ views }, address, hash) => {
    const { loader } = await views().verified;
    await loader.setAside.add(address, hash);
    // If the post is certified after all, a reply must not count it as seen until the user has seen it again.
    await loader.unread.markUnread(address, hash);
  }),
  deliveryPosition: define([String], async ({ views }, id) => {
    const { unread } = (await views().verified).loader;
    await unread.load();
    return unread.findPosition(id);
  }),

  addUnsent: define([toObject<Omit<OutboxEntry, "order">>(), toObject<AddOptions>()], ({ outbox }, ...added) =>
    outbox.add(...added),
  ),
  retryUnsent: define([toObject<PostPlace>(), toObject<EntryState>()], ({ outbox }, ...retried) =>
    outbox.retry(...retried),
  ),
  removeUnsent: define([toObject<PostPlace>(), optional(toObject<ValueEntry>())], removeUnsent),
  judgeHeld: define([toVerdict], ({ outbox }, verdict) => outbox.judgeHeld(verdict)),
  listUnsent: define([], async ({ outbox }): Promise<UnsentEntry[]> => {
    const entries = await outbox.list();
    return entries.map(({ address, postId, outlook, uploads }) => ({
      address,
      postId,
      outlook,
      hasFiles: uploads.length > 0,
    }));
  }),
  flushOutbox: define([toFlag], ({ outbox, signal }, includesWaiting) => outbox.flush(includesWaiting, signal)),

  fetchFile: define([toAddress, toAgent, String, String, Number], ({ keeper }, address, author, post, digest, size) =>
    keeper.fetchNow({ address, author }, post, toSealedFile({ digest, size })),
  ),
  sealFile: define([toObject<Blob>(), String], ({ files }, blob, name) => sealAndStore(files, blob, name)),
  unsealFile: define([toObject<FilePart>()], ({ files, store }, part) =>
    unsealStored(files, part, store.log.failureHandler("reading a stored file")),
  ),
  noteFiles: define([toStrings], ({ keeper }, digests) => keeper.onStored(digests)),
  deleteUnusedFiles: define([toStrings], ({ keeper }, digests) => keeper.deleteUnused(digests)),
  removeFiles: define([toAddress], ({ keeper }, address) => keeper.release(address, "mark")),
  // Deletes the unsent posts and the files of a conversation that the engine has forgotten.
  forgetRemains: define([toAddress], async (context, address) => {
    for (const entry of (await context.outbox.list()).reverse())
      if (entry.address === address) await removeUnsent(context, entry);
    await context.keeper.release(address, "delete");
  }),
};

/** Calls any operation of the store owner. */
export type OwnerCaller = Caller<typeof OPERATIONS & typeof SERVICE_OPERATIONS>;
export type Operation = keyof typeof OPERATIONS | keyof typeof SERVICE_OPERATIONS;

export const isServiceOperation = (name: string): name is keyof typeof SERVICE_OPERATIONS =>
  Object.hasOwn(SERVICE_OPERATIONS, name);

/**
 * Returns the arguments with which a tab sends a call. Those of a service start with the tab's own `newDevices` option,
 * because the owner may be a tab or a service worker that was opened without it.
 */
export const toWireArguments = (operation: string, args: readonly unknown[], asks: boolean): readonly unknown[] =>
  isServiceOperation(operation) ? [asks, ...args] : args;
