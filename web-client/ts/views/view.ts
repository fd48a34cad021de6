/**
 * The view model for one conversation: a single object that gives a page an observable snapshot, paging, and actions
 * such as `send` and `markRead`. It reads through a `RowLoader` and writes through `sendPost`. The methods are
 * documented in `types.ts`. Start at `#read`.
 */
import { isGroup, toConversationAddresses } from "../conversations/rules/address.js";
import { conversationValueKey } from "../rules/conversation_key.js";
import type { WindowMove } from "../conversations/rules/history_window.js";
import { checkMembership } from "../conversations/rules/membership.js";
import { gapReason } from "../conversations/rules/post_row_gaps.js";
import { parseRowKey, rowKey, uncertifiedPosts } from "../conversations/rules/post_rows.js";
import type { ConversationSnapshot, Row } from "../conversations/rules/types.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import type { ExportedHistory, ExportOptions } from "../endpoint/history/export_conversation.js";
import { type EndpointInternals, internalsOf } from "../endpoint/internals.js";
import { checkAgentAddress } from "../rules/addresses.js";
import { GROUP_CHOICE_PREFIX } from "../rules/conversation_keys.js";
import { ConclaveError, hasCode, invalidOptionsError } from "../rules/errors.js";
import type { EndpointEvent, PendingMembers } from "../rules/events.js";
import type { GroupChoice, StoredGroupChoice } from "../rules/group_states.js";
import type { Address, AgentAddress, Content, GroupAddress } from "../rules/types.js";
import { Deferred } from "../rules/util/deferred.js";
import { bindMembers } from "../rules/util/proxy.js";
import { readEntries } from "../store/history.js";
import { InvitationPreview } from "./invitation_preview.js";
import { LiveValue, withError } from "./live_value.js";
import { RegistrationCheck } from "./member_registration_check.js";
import { MembershipChecker } from "./membership_checker.js";
import { type LoadedConversation, RowLoader } from "./row_loader.js";
import { describeMembers } from "./rules/device_switches.js";
import { LOADING } from "./rules/loading_placeholders.js";
import { rowsToMark } from "./rules/marked_rows.js";
import { PendingMembersGracePeriod, pendingMembersToShow } from "./rules/pending_members.js";
import { type PostRef, START } from "./rules/post_context.js";
import type { ShownPostDiscrepancies } from "./rules/shown_post_log.js";
import { type ShownPostState, sendPost } from "./send_post.js";
import { ShownPostLogStore } from "./shown_post_log_store.js";
import type { ConversationSendOptions, ConversationView, QueuedPost } from "./types.js";

/**
 * How long a reply that is sent right after accepting an invitation waits for the post that it answers. It must be
 * shorter than the time that `Endpoint.close` allows for pending sends.
 */
const FIRST_POST_WAIT_MS = 2_000;

/** The number of pages that `scan` reads per batch. */
const SCAN_PAGES = 10;

/**
 * The minimum interval between the polls for information about the members that a reconnect triggers. An unreliable
 * connection reconnects often, and each poll costs up to 31 lookups.
 */
const RESUME_INTERVAL_MS = 60_000;

const snapshotWithoutRows = ({ members }: LoadedConversation): ConversationSnapshot => ({
  ...LOADING,
  isLoading: false,
  members: members.map((member) => ({ ...member, isAwaited: false })),
});

function unsentIdOf(row: Row): string {
  if (typeof row?.postId !== "string") throw invalidOptionsError("expected a row");
  if (row.outbox === undefined) throw new ConclaveError("not-found", "the post is not in the outbox");
  return row.postId;
}

/** @internal */
export class LiveConversationView implements ConversationView {
  readonly address: Address;
  readonly sharedAddress: GroupAddress;
  readonly #rawAddress: Address;
  readonly #endpoint: Endpoint;
  readonly #internals: EndpointInternals;
  readonly #loader: RowLoader;
  readonly #shownLog: ShownPostLogStore;
  readonly #roster: MembershipChecker;
  readonly #registrations: RegistrationCheck;
  readonly #live: LiveValue<ConversationSnapshot>;
  /** How the next read moves the window, which is the loaded range of the history. Any move makes the owner read. */
  #move: WindowMove | undefined;
  /** The result of the last successful read. */
  #loaded: LoadedConversation | undefined;
  /** The rows of the snapshot that the app received last. `send` and `markRead` assume that the user has seen them. */
  #shown: readonly Row[] = [];
  /** The pending writes of all in-flight calls to `markRead`. */
  readonly #pendingMarkReads = new Set<Promise<unknown>>();
  readonly #preview: InvitationPreview;
  /** Whether the snapshot is the one that the last subscriber left behind. Reset by the next subscription or load. */
  #isLeftBehind = false;
  readonly #grace = new PendingMembersGracePeriod();
  /**
   * When the polling backoff was last reset. Uses the wall clock, because the monotonic clock stops while a laptop
   * sleeps.
   */
  #resumedAt = -Infinity;
  /** Cancels the timer set by `#refreshIn`. */
  #cancelTimer: (() => void) | undefined;

  /** Creates a view of the conversation at `rawAddress`, the address as the app passed it. */
  constructor(endpoint: Endpoint, rawAddress: Address) {
    bindMembers(this);
    const { address, sharedAddress } = toConversationAddresses(rawAddress, endpoint.address);
    this.address = address;
    this.sharedAddress = sharedAddress;
    this.#rawAddress = rawAddress;
    this.#endpoint = endpoint;
    this.#internals = internalsOf(endpoint);
    this.#loader = new RowLoader(endpoint, address, this.#internals.limits.rowsPerPage);
    this.#shownLog = new ShownPostLogStore(endpoint, address, () => this.isWatched && this.#live.refresh());
    this.#roster = new MembershipChecker(endpoint, rawAddress);
    this.#preview = new InvitationPreview(endpoint, {
      beforeShowing: (text) => this.#shownLog.trySave((current) => current.recordInvitation(text)),
      onChange: () => this.#live.refresh(),
    });
    this.#registrations = new RegistrationCheck(endpoint, () => this.#live.refresh());
    this.#live = new LiveValue(endpoint, {
      initial: LOADING,
      read: () => this.#read(),
      watch: (refresh) => this.#watch(refresh),
    });
  }

  get isWatched(): boolean {
    return this.#live.isWatched;
  }

  /**
   * Prepares a cached view for reuse when the app requests it again. Without a subscriber, the view may have missed
   * changes to its members, so they are looked up again.
   */
  reopen(): void {
    if (!this.isWatched) this.#roster.resetLookups();
    // Discard rows that may be stale, or the page would briefly render them and base its scroll position on them.
    if (this.#isLeftBehind) this.#live.set(LOADING);
  }

  /**
   * Resets the polling backoff and polls immediately if the view is empty or waiting for a member. Called when the
   * endpoint is back online, because the backoff keeps growing while it is offline.
   */
  #resumePolls(): void {
    const { members, rows } = this.#live.get();
    const isWaiting = rows.length === 0 || members.some(({ isAwaited }) => isAwaited);
    const now = this.#internals.clock.now();
    if (!isWaiting || Math.abs(now - this.#resumedAt) < RESUME_INTERVAL_MS) return;
    this.#resumedAt = now;
    this.#preview.resetBackoff();
    this.#registrations.resetBackoff();
    this.#roster.requestLookup();
    this.#live.refresh();
  }

  get(): ConversationSnapshot {
    const snapshot = this.#live.get();
    this.#shown = snapshot.rows;
    return snapshot;
  }

  subscribe(listener: (snapshot: ConversationSnapshot) => void): () => void {
    return this.#live.subscribe(() => listener(this.get()));
  }

  async load(): Promise<ConversationSnapshot> {
    await this.#load();
    return this.get();
  }

  async send(content: string | Content, options: ConversationSendOptions = {}): Promise<QueuedPost> {
    const endpoint = this.#endpoint;
    const sender = {
      endpoint,
      address: this.address,
      prepareToPost: () => this.#roster.prepareToPost(),
      lastShown: this.#shown,
      earlier: this.#loaded?.earlier ?? [],
      loadShownState: (shown: readonly Row[]) => this.#loadShownState(shown),
      onDiscrepanciesReported: (discrepancies: ShownPostDiscrepancies) => this.#onDiscrepanciesReported(discrepancies),
    };
    const post = await sendPost(sender, content, options);
    this.#roster.onPostStored();
    if (this.#loaded?.hasNewer) await this.#load("newest");
    return post;
  }

  async retryUnsent(row: Row): Promise<void> {
    const { client, login } = this.#internals;
    await client.call("retryUnsent", [
      { address: this.address, postId: unsentIdOf(row) },
      login?.admitPost(undefined)() ?? { kind: "queued" },
    ]);
  }

  async removeUnsent(row: Row): Promise<void> {
    await this.#internals.client.call("removeUnsent", [{ address: this.address, postId: unsentIdOf(row) }, undefined]);
  }

  async removeFiles(files?: unknown): Promise<void> {
    // Any other argument may be the event of a click handler.
    if (Array.isArray(files) || "digest" in Object(files))
      throw invalidOptionsError("`removeFiles` takes no argument: it removes all of the conversation's files");
    await this.#internals.client.call("removeFiles", [this.address]);
  }

  async markRead(shown?: readonly Row[]): Promise<void> {
    const rows = rowsToMark(shown, this.#shown);
    if (this.#loaded === undefined || rows.length === 0) return;
    // Rows that were loaded while the store was still being verified carry no unread state, so reload them first.
    await this.#reloadUnverifiedRows();
    const loaded = this.#loaded as LoadedConversation | undefined;
    // The group may have been hidden in the meantime.
    if (loaded === undefined) return;
    const unread = new Set(loaded.rows.filter(({ isUnread }) => isUnread).map(({ hash }) => hash));
    // A row that is no longer loaded, or is from before the store was verified, has only one of these two marks.
    const read = rows.filter(({ hash, isUnread }) => isUnread || unread.has(hash));
    const marking = Promise.all([
      (read.length > 0 || loaded.hasReadDeliveries) &&
        this.#internals.client.call("markRead", [this.address, read.map(({ hash }) => hash)]),
      this.#shownLog.waitForWrites(),
    ]);
    // Also wait for earlier calls to `markRead`. Their rows appear read before their writes have finished, so this call
    // has skipped those rows.
    await Promise.all(this.#pendingMarkReads.add(marking)).finally(() => this.#pendingMarkReads.delete(marking));
  }

  async setAside(row: Row): Promise<void> {
    if (typeof row?.hash !== "string") throw invalidOptionsError("expected a row");
    if (row.author === this.#endpoint.address) throw invalidOptionsError("you cannot set aside your own post");
    await this.#internals.client.call("setAside", [this.address, row.hash]);
    await this.#load();
    // The load has removed the post from the log, which would report its replacement if the page closed now.
    await this.#shownLog.trySave();
  }

  async loadOlder(): Promise<void> {
    await this.#load("older");
  }

  async loadNewer(): Promise<void> {
    await this.#load("newer");
  }

  async openAt(key?: string): Promise<void> {
    const { error } = await this.#load(key === undefined ? "newest" : await this.#windowMoveForRow(key));
    if (error !== undefined) throw error;
  }

  async *scan(): AsyncGenerator<Row, undefined> {
    await this.#roster.checkMembership();
    const loader = new RowLoader(this.#endpoint, this.address, SCAN_PAGES * this.#internals.limits.rowsPerPage);
    for (let move: WindowMove = "newest"; ; move = "previous") {
      const { rows, hasOlder } = await loader.read(move, true);
      yield* rows.toReversed();
      if (!hasOlder) return;
    }
  }

  async export(options: ExportOptions = {}): Promise<ExportedHistory> {
    const endpoint = this.#endpoint;
    const { members, isBlocked } = await this.#roster.checkMembership();
    const isRetired = members.some(({ agent, device }) => agent === endpoint.address && device === "retired");
    const canAsk = !isRetired && (options.ending ?? endpoint.state.connection.reason !== "read-only");
    // Do not ask a blocked member to confirm, because its response would never be read.
    return endpoint.export(this.address, { confirm: canAsk && !isBlocked, ...options });
  }

  async accept(): Promise<void> {
    await this.#roster.checkMembership();
    await this.#endpoint.accept(this.address);
  }

  async acceptDevice(device: AgentAddress): Promise<void> {
    checkAgentAddress(device);
    await this.#internals.client.call("acceptDevice", [device]);
  }

  async block(): Promise<void> {
    const { address } = this;
    const { invitation } = await this.#roster.checkMembership();
    const agent = isGroup(address) ? invitation?.from : address;
    if (agent === undefined)
      throw new ConclaveError("invalid-address", "use `Endpoint.block` to block a member of a group");
    await this.#endpoint.block(agent);
  }

  hide(): Promise<void> {
    return this.#chooseForGroup(() => "hidden");
  }

  unhide(): Promise<void> {
    return this.#chooseForGroup((choice) => (choice === "hidden" ? undefined : choice));
  }

  unmute(): Promise<void> {
    return this.#chooseForGroup((choice) => choice ?? "unmuted");
  }

  /** Updates the user's stored choice for this group, and resolves once the snapshot reflects it. */
  async #chooseForGroup(change: (choice: GroupChoice | undefined) => GroupChoice | undefined): Promise<void> {
    const { address } = this;
    const { hasStarted } = await this.#roster.checkMembership();
    if (!isGroup(address)) throw new ConclaveError("invalid-address", `${address} is not a group: use \`block\``);
    if (!hasStarted) throw new ConclaveError("not-found", "the group has not started");
    await this.#endpoint.values.update<StoredGroupChoice>(
      conversationValueKey(GROUP_CHOICE_PREFIX, address),
      (stored) => {
        const choice = change(stored?.choice);
        return choice && { version: 1, address, choice };
      },
    );
    await this.#load();
  }

  /** Waits for the endpoint to open, then loads the rows unless they were read from the verified store. */
  async #reloadUnverifiedRows(): Promise<void> {
    await this.#internals.opened;
    if (this.#loaded?.isVerified) return;
    this.#move ??= "stay";
    await this.#live.load();
  }

  /**
   * Returns the information, other than the rows, that is needed to write a new post's context (the record of which
   * posts its author had been shown).
   */
  async #loadShownState(shown: readonly Row[]): Promise<ShownPostState> {
    // The user may be replying to rows that were loaded while the store was still being verified. Reload those, because
    // they have not yet been compared with the record of posts shown earlier.
    // A view that has loaded nothing makes the same comparison if an earlier visit has left such a record.
    const hasRows = this.#loaded !== undefined;
    if (hasRows || (await this.#shownLog.hasStoredEntries())) await this.#reloadUnverifiedRows();
    if (this.#shownLog.current.awaitsFirstPost) await this.#waitForFirstPost();
    const loaded = this.#loaded;
    const { current } = this.#shownLog;
    const rows = (hasRows && loaded?.rows) || [];
    // The user may have read the other members' first post in an invitation's preview. If it has not been shown as a
    // row yet, it counts as absent, so that the context still lists it.
    const first = loaded?.hasOlder ? undefined : rows.find(({ mine }) => !mine);
    const isFirstShown = shown.some(({ hash }) => hash === first?.hash);
    return {
      ...current.discrepanciesWith(isFirstShown ? rows : rows.filter((row) => row !== first)),
      setAside: new Set(loaded?.setAside.map(({ hash }) => hash)),
      awaitsFirstPost: current.awaitsFirstPost,
      lastRead: loaded && (await this.#lastReadBeforeWindow(loaded)),
    };
  }

  /** Waits up to `FIRST_POST_WAIT_MS` for the post that an invitation has previewed, because a preview has no hash. */
  async #waitForFirstPost(): Promise<void> {
    const ended = new Deferred<void>();
    const cancelTimer = this.#internals.clock.startTimer(() => ended.resolve(), FIRST_POST_WAIT_MS);
    const wasWatched = this.isWatched;
    const unsubscribe = this.#live.subscribe(() => {
      if (!this.#shownLog.current.awaitsFirstPost) ended.resolve();
    });
    await ended.promise;
    cancelTimer();
    unsubscribe();
    if (!wasWatched) this.#isLeftBehind = false;
  }

  /** Returns the post immediately before the first unread post, if that unread post precedes the loaded rows. */
  async #lastReadBeforeWindow({ unloaded }: LoadedConversation): Promise<PostRef | undefined> {
    const { client } = this.#internals;
    const position = unloaded && (await client.call("deliveryPosition", [unloaded.id]));
    if (position === undefined) return undefined;
    if (position === 0) return START;
    return (await readEntries(client, this.address, position - 1, 1))[0];
  }

  async #onDiscrepanciesReported(discrepancies: ShownPostDiscrepancies): Promise<void> {
    await this.#shownLog.trySave((current) => current.clearReported(discrepancies));
    // Expected: the error is reported in the snapshot.
    await this.#live.load().catch(() => undefined);
  }

  /** Returns the window move that brings the row with this key into view. */
  async #windowMoveForRow(key: string): Promise<WindowMove> {
    const endpoint = this.#endpoint;
    await this.#internals.opened;
    const unsent = await this.#internals.client.call("listUnsent", []);
    const { pending, preview } = uncertifiedPosts(endpoint.state, this.address);
    if ([...pending, ...preview].some((post) => rowKey(post) === key)) return "newest";
    const named = parseRowKey(key);
    if (named === undefined) throw new ConclaveError("not-found", "this is not the `key` of a row");
    if (unsent.some(({ postId }) => postId === named.postId)) return "newest";
    const { position } = await endpoint.proof(this.address, named.postId, { author: named.author });
    return { at: position };
  }

  async #load(move: WindowMove = "stay"): Promise<ConversationSnapshot> {
    this.#isLeftBehind = false;
    // Staying, or loading an older or newer page, must not override a jump (`openAt`) whose rows have not been loaded.
    const isJump = move !== "stay" && move !== "older" && move !== "newer";
    if (isJump || (this.#move ?? "stay") === "stay") this.#move = move;
    // Expected: the error is reported in the snapshot.
    return this.#live.load().catch(() => this.#live.get());
  }

  #watch(refresh: () => void): () => void {
    this.#grace.reset();
    this.#preview.resetBackoff();
    this.#isLeftBehind = false;
    this.#registrations.reset();
    this.#shownLog.invalidate();
    this.#resumedAt = this.#internals.clock.now();
    const stops = [this.#loader.follow(refresh), this.#internals.events.listen((event) => this.#handleEvent(event))];
    return () => {
      for (const stop of stops) stop();
      this.#isLeftBehind = true;
      this.#cancelTimer?.();
      this.#roster.resetLookups();
    };
  }

  /** Handles the events that affect the parts of a snapshot which the store owner does not serve. */
  #handleEvent(event: EndpointEvent): void {
    this.#shownLog.handleEvent(event);
    if (event.kind === "connection" && event.state === "online") this.#resumePolls();
    const affectsWait = event.kind === "quota" || event.kind === "recovery" || event.kind === "stall";
    if (affectsWait && event.address === this.address) this.#live.refresh();
  }

  async #read(): Promise<ConversationSnapshot> {
    const endpoint = this.#endpoint;
    const move = this.#move;
    this.#move = undefined;
    // Without a subscriber, the view receives no events, so another tab may have written the log.
    if (!this.isWatched) this.#shownLog.invalidate();
    // Read the log of previously shown posts concurrently, so that the first rows do not wait for two reads in turn.
    // Expected: any error from this read, which `recordShown` receives again below.
    this.#shownLog.readStored().catch(() => undefined);
    const loaded = await this.#loader.read(move);
    const { rows, members, invitation, isBlocked, isHidden, isMuted, isEnded } = loaded;
    // Poll the members' devices in the background, so that the rows are not delayed. Any change triggers another read.
    // Expected: a failure to open the endpoint, which the snapshot also reports.
    if (!isHidden) this.#roster.poll().catch(() => undefined);
    try {
      checkMembership(this.#rawAddress, members, endpoint);
    } catch (error) {
      if (!hasCode(error, "not-a-member")) throw error;
      // Report the members, so that the page can tell whether the user's other device is retired.
      return withError({ ...snapshotWithoutRows(loaded), error: this.#live.get().error }, error);
    }
    const isFull = endpoint.state.quotas.some((event) => event.kind === "quota" && event.address === this.address);
    const flags = { isBlocked, isHidden, isMuted, isFull, isEnded };
    if (isHidden) {
      this.#loaded = undefined;
      this.#refreshIn(Infinity);
      return { ...snapshotWithoutRows(loaded), ...flags };
    }
    await this.#shownLog.recordShown(loaded);
    if (!this.isWatched || loaded.isVerified !== this.#loaded?.isVerified) this.#grace.reset();
    this.#loaded = loaded;
    const { wait, changesInMs } = await this.#getPendingMembers(loaded);
    const awaited = wait ? pendingMembersToShow(wait, members) : [];
    this.#roster.recheckAwaited(awaited);
    // Estimate: `now()` can be briefly wrong after the local clock jumps, which is acceptable because it only affects
    // what is displayed.
    const described = describeMembers(loaded, awaited, wait?.since, endpoint.now(), this.#internals.limits.rowsPerPage);
    const hasStarted = loaded.total > 0 || rows.some(({ outbox }) => !outbox) || invitation !== undefined;
    const { unregistered, nextInMs } = this.#registrations.poll(
      this.isWatched && !hasStarted && !isEnded ? members : [],
    );
    const preview = this.#preview.poll(this.address, invitation?.isWaiting === true);
    const delays = [changesInMs, nextInMs, described.changesInMs, preview.nextInMs];
    this.#refreshIn(
      isEnded ? Infinity : Math.min(...delays, this.#roster.nextLookupInMs(members, awaited, loaded.total)),
    );
    const belowGap = loaded.unloaded && rows[0];
    return {
      isLoading: false,
      error: undefined,
      rows: belowGap ? rows.with(0, { ...belowGap, followsGap: true }) : rows,
      unsavedFiles: loaded.unsavedFiles,
      hasOlder: loaded.hasOlder,
      hasNewer: loaded.hasNewer,
      unread: loaded.unread,
      members: described.members,
      unregistered,
      waitingSince: awaited.length > 0 ? wait?.since : undefined,
      invitation: invitation && {
        from: members.find(({ agent }) => agent === invitation.from)?.user ?? invitation.from,
        isWaiting: invitation.isWaiting,
        preview: preview.text,
      },
      gap: gapReason(loaded, rows),
      changedRows: this.#shownLog.current.changedRowKeys,
      ...flags,
    };
  }

  /**
   * Returns which members the snapshot should report the conversation as waiting for, if any, and after how long that
   * answer changes even if nothing else happens. A wait is reported only after a grace period, so a post that is
   * certified within it costs no call to `Endpoint.waitingFor`.
   */
  async #getPendingMembers({
    hasPending,
    total,
    isEnded,
  }: LoadedConversation): Promise<{ wait?: PendingMembers | undefined; changesInMs: number }> {
    const endpoint = this.#endpoint;
    const isRecovering = endpoint.state.recoveries.some(({ address }) => address === this.address);
    if (isEnded || (!hasPending && !isRecovering)) {
      this.#grace.end();
      return { changesInMs: Infinity };
    }
    const found = this.#grace.needsStartTime ? await endpoint.waitingFor(this.address) : undefined;
    // Estimate: `now()` can be briefly wrong after the local clock jumps, which is acceptable because it only affects
    // what is displayed.
    const remainingMs = this.#grace.recordWaitAndGetRemainingMs(
      total,
      endpoint.now(),
      found && (found.since ?? -Infinity),
    );
    if (remainingMs > 0) return { changesInMs: remainingMs };
    return { wait: found ?? (await endpoint.waitingFor(this.address)), changesInMs: Infinity };
  }

  #refreshIn(delayMs: number): void {
    this.#cancelTimer?.();
    if (delayMs < Infinity && this.isWatched)
      this.#cancelTimer = this.#internals.startTimer(() => this.#live.refresh(), delayMs);
  }
}
