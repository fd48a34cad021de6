/**
 * The view model for one conversation: a single object that gives a page an observable snapshot, paging, and actions
 * such as `send` and `markRead`. It reads through a `ConversationLoader` and writes through `sendPost`. The methods are
 * documented in `types.ts`. Start at `#read`.
 */
import type { ExportedHistory, ExportOptions } from "../endpoint/history/export_conversation.js";
import { ConclaveError, hasCode, signedOutError } from "../rules/errors.js";
import type { PendingMembers } from "../rules/events.js";
import { isHiddenState } from "../rules/group_states.js";
import type { Address, AgentAddress, Content, GroupAddress, Invitation, SentPost } from "../rules/types.js";
import type { Device } from "../rules/users/device_list.js";
import { Deferred } from "../rules/util/deferred.js";
import { bindMembers } from "../rules/util/proxy.js";
import type { CatalogSnapshot } from "./catalog.js";
import { type GroupChoiceChange, updateGroupChoice } from "./group_choices.js";
import { InvitationPreview } from "./invitation_preview.js";
import { LiveValue, withError } from "./live_value.js";
import { ShownPostLogStore } from "./shown_post_log_store.js";
import { RegistrationCheck } from "./member_registration_check.js";
import { type ShownPostState, sendPost } from "./send_post.js";
import { findEndReason, MembershipChecker } from "./membership_checker.js";
import { toConversationAddresses, isGroup } from "./rules/address.js";
import { PendingMembersGracePeriod, pendingMembersToShow } from "./rules/pending_members.js";
import { gapReason } from "./rules/post_row_gaps.js";
import { LOADING } from "./rules/loading_placeholders.js";
import { checkMembership, signersNeeded, type StoredMemberInfo } from "./rules/membership.js";
import { absentMemberMovesAt, shouldShowDeviceSwitch, withDeviceSwitches } from "./rules/device_switches.js";
import type { ShownPostDiscrepancies } from "./rules/shown_post_log.js";
import { rowKey, parseRowKey, uncertifiedPosts } from "./rules/post_rows.js";
import { type PostRef, START } from "./rules/post_context.js";
import type { ConversationMember, ConversationSnapshot, Row } from "./rules/types.js";
import { planMarkRead } from "./rules/unread.js";
import type { WindowMove } from "./rules/history_window.js";
import type { ViewServices } from "./view_services.js";
import { ConversationLoader, type LoadedConversation } from "./loader.js";
import type { ConversationSendOptions, ConversationView } from "./types.js";
import { internalsOf } from "../endpoint/internals.js";

/**
 * How long a reply that is sent right after accepting an invitation waits for the post that it answers. It must be
 * shorter than the time that `Endpoint.close` allows for pending sends.
 */
const FIRST_POST_WAIT_MS = 2_000;

/** The number of pages that `scan` reads per batch. */
const SCAN_PAGES = 10;

/**
 * The maximum number of posts before its first row that a view loads without displaying them. They are needed when a
 * visible post quotes one of them, or lists one among the posts that its author was shown.
 */
const EARLIER_POSTS_MAX = 512;

/**
 * The minimum interval between the polls for information about the members that a reconnect triggers. An unreliable
 * connection reconnects often, and each poll costs up to 31 lookups.
 */
const RESUME_INTERVAL_MS = 60_000;

const snapshotWithoutRows = (members: readonly StoredMemberInfo[]): ConversationSnapshot => ({
  ...LOADING,
  isLoading: false,
  members: members.map((member) => ({ ...member, isAwaited: false })),
});

/** @internal */
export class LiveConversationView implements ConversationView {
  readonly address: Address;
  readonly sharedAddress: GroupAddress;
  readonly #rawAddress: Address;
  readonly #services: ViewServices;
  readonly #loader: ConversationLoader;
  readonly #shownLog: ShownPostLogStore;
  readonly #roster: MembershipChecker;
  readonly #registrations: RegistrationCheck;
  readonly #live: LiveValue<ConversationSnapshot>;
  /** How the next read moves the window, which is the loaded range of the history. */
  #move: WindowMove = "stay";
  /** The result of the last successful read. */
  #loaded: LoadedConversation | undefined;
  /** The rows of the snapshot that the app received last. `send` and `markRead` assume that the user has seen them. */
  #shown: readonly Row[] = [];
  /** The pending writes of all in-flight calls to `markRead`. */
  readonly #pendingMarkReads = new Set<Promise<unknown>>();
  readonly #preview: InvitationPreview;
  /**
   * Whether the snapshot left behind when the last subscriber unsubscribed is still current. Reset to `undefined` by
   * the next subscription or load.
   */
  #leftSnapshot: "current" | "stale" | undefined;
  readonly #grace = new PendingMembersGracePeriod();
  /**
   * When the polling backoff was last reset. Uses the wall clock, because the monotonic clock stops while a laptop
   * sleeps.
   */
  #resumedAt = -Infinity;
  /** Cancels the timer set by `#refreshIn`. */
  #cancelTimer: (() => void) | undefined;

  /** Creates a view of the conversation at `rawAddress`, the address as the app passed it. */
  constructor(services: ViewServices, rawAddress: Address) {
    bindMembers(this);
    const { endpoint } = services;
    const { address, sharedAddress } = toConversationAddresses(rawAddress, endpoint.address);
    this.address = address;
    this.sharedAddress = sharedAddress;
    this.#rawAddress = rawAddress;
    this.#services = services;
    this.#loader = new ConversationLoader(
      services,
      address,
      internalsOf(endpoint).limits.rowsPerPage,
      EARLIER_POSTS_MAX,
    );
    this.#shownLog = new ShownPostLogStore(services, address);
    this.#roster = new MembershipChecker(services, rawAddress);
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
    // Discard stale rows, or the page would briefly render them and base its scroll position on them.
    if (this.#leftSnapshot === "stale") this.#live.set(LOADING);
  }

  /**
   * Marks the snapshot of an unsubscribed view as stale after the conversation has changed. A view with a subscriber
   * detects changes itself.
   */
  invalidate(): void {
    if (this.#leftSnapshot === "current") this.#leftSnapshot = "stale";
  }

  /**
   * Resets the polling backoff and polls immediately if the view is empty or waiting for a member. Called when the
   * endpoint is back online, because the backoff keeps growing while it is offline.
   */
  resumePolls(): void {
    const { members, rows } = this.#live.get();
    const isWaiting = rows.length === 0 || members.some(({ isAwaited }) => isAwaited);
    const now = internalsOf(this.#services.endpoint).clock.now();
    if (!this.isWatched || !isWaiting || Math.abs(now - this.#resumedAt) < RESUME_INTERVAL_MS) return;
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

  async send(content: string | Content, options: ConversationSendOptions = {}): Promise<SentPost> {
    const { endpoint } = this.#services;
    const sender = {
      endpoint,
      address: this.address,
      checkCanPost: () => this.#checkCanPost(),
      lastShown: this.#shown,
      earlier: this.#loaded?.earlier ?? [],
      loadShownState: (shown: readonly Row[]) => this.#loadShownState(shown),
      onDiscrepanciesReported: (discrepancies: ShownPostDiscrepancies) => this.#onDiscrepanciesReported(discrepancies),
    };
    const post = await sendPost(sender, content, options);
    if (this.#loaded?.hasNewer) await this.#load("newest");
    return post;
  }

  async markRead(shown: readonly Row[] = this.#shown): Promise<void> {
    // `shown` may not be an array, because `onClick={markRead}` passes an event.
    const read = new Set((Array.isArray(shown) ? shown : this.#shown).map(({ hash }: Row) => hash));
    if (this.#loaded === undefined || read.size === 0) return;
    // Rows that were loaded while the store was still being verified carry no unread state, so reload them first.
    await this.#reloadUnverifiedRows();
    const loaded = this.#loaded as LoadedConversation | undefined;
    // The group may have been hidden in the meantime.
    if (loaded === undefined) return;
    const { see, acknowledge } = planMarkRead(read, loaded);
    const { unread } = this.#services;
    const marking = Promise.all([
      unread.markSeen(this.address, see),
      unread.acknowledge(this.address, acknowledge),
      this.#shownLog.waitForWrites(),
    ]);
    // Also wait for earlier calls to `markRead`. Their rows appear read before their writes have finished, so this call
    // has skipped those rows.
    await Promise.all(this.#pendingMarkReads.add(marking)).finally(() => this.#pendingMarkReads.delete(marking));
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
    const loader = new ConversationLoader(
      this.#services,
      this.address,
      SCAN_PAGES * internalsOf(this.#services.endpoint).limits.rowsPerPage,
      EARLIER_POSTS_MAX,
    );
    const source = await this.#services.sources.waitForVerified();
    for (let move: WindowMove = "newest"; ; move = "previous") {
      const { rows, hasOlder } = await loader.readPageWithPrecedingPosts(source, move);
      yield* rows.toReversed();
      if (!hasOlder) return;
    }
  }

  async export(options: ExportOptions = {}): Promise<ExportedHistory> {
    const { endpoint, catalog } = this.#services;
    const members = await this.#roster.checkMembership();
    const isRetired = members.some(({ agent, device }) => agent === endpoint.address && device === "retired");
    const canAsk = !isRetired && (options.ending ?? endpoint.state.connection.reason !== "read-only");
    // Do not ask a blocked member to confirm, because its response would never be read.
    const confirm = canAsk && !(await this.#restrictions(await catalog.get())).isBlocked;
    return endpoint.export(this.address, { confirm, ...options });
  }

  async accept(): Promise<void> {
    await this.#roster.checkMembership();
    await this.#services.endpoint.accept(this.address);
  }

  acceptDevice(device: AgentAddress): Promise<void> {
    return this.#services.directory.accept(device);
  }

  async block(): Promise<void> {
    const { endpoint, catalog } = this.#services;
    const { address } = this;
    await this.#roster.checkMembership();
    const agent = isGroup(address) ? (await catalog.get()).invitations.get(address)?.from : address;
    if (agent === undefined)
      throw new ConclaveError("invalid-address", "use `Endpoint.block` to block a member of a group");
    await endpoint.block(agent);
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
  async #chooseForGroup(change: GroupChoiceChange): Promise<void> {
    const { endpoint, catalog } = this.#services;
    await this.#roster.checkMembership();
    await updateGroupChoice(endpoint, this.address, (await catalog.get()).posts, change);
    // Loading also refreshes the catalog, which holds the choices.
    await this.#load();
  }

  /** Returns how the user's blocks and storage quotas affect this conversation. */
  async #restrictions({
    posts,
    invitations,
    blocked,
    groups,
  }: CatalogSnapshot): Promise<Pick<ConversationSnapshot, "isBlocked" | "isMuted" | "isFull">> {
    const { endpoint, memberCache } = this.#services;
    const { address } = this;
    const state = groups.get(address);
    const hasBlockedMember = await memberCache.hasBlockedMember(address, blocked);
    const isBlocked = state === "declined" || (hasBlockedMember && !(isGroup(address) && posts.has(address)));
    return {
      isBlocked,
      isMuted: hasBlockedMember && !isBlocked && state === undefined && !invitations.has(address),
      isFull: endpoint.state.quotas.some((event) => event.kind === "quota" && event.address === address),
    };
  }

  /**
   * Checks that the user is signed in, that the roster allows posting, that the group is not hidden, and that no
   * invitation is waiting. An invitation's preview is not a row, so a reply's context could not list it, and the
   * stranger could replace it without causing a warning.
   */
  async #checkCanPost(): Promise<void> {
    const { endpoint, catalog } = this.#services;
    if (endpoint.state.connection.reason === "signed-out") throw signedOutError();
    await this.#roster.checkCanPost();
    if (isGroup(this.address) && isHiddenState((await catalog.get()).groups.get(this.address)))
      throw new ConclaveError("blocked", "the group is hidden: call `unhide`, or unblock the sender of its invitation");
    const isWaiting = (invitation: Pick<Invitation, "address" | "isWaiting">): boolean =>
      invitation.isWaiting && invitation.address === this.address;
    // The snapshot and the state cost no read, but can lag behind a call to `accept`, so confirm with the store.
    const mayBeWaiting = this.#live.get().invitation?.isWaiting || endpoint.state.invitations.some(isWaiting);
    if (mayBeWaiting && (await endpoint.invitations()).some(isWaiting))
      throw new ConclaveError("certification-unavailable", "the invitation is still waiting: call `accept` first");
  }

  /**
   * Waits for the endpoint to open, then reloads the rows if they were read while the store was still being checked.
   */
  async #reloadUnverifiedRows(): Promise<void> {
    if (this.#loaded?.source !== (await this.#services.sources.waitForVerified())) await this.#live.load();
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
      awaitsFirstPost: current.awaitsFirstPost,
      lastRead: loaded && (await this.#lastReadBeforeWindow(loaded)),
    };
  }

  /** Waits up to `FIRST_POST_WAIT_MS` for the post that an invitation has previewed, because a preview has no hash. */
  async #waitForFirstPost(): Promise<void> {
    const ended = new Deferred<void>();
    const cancelTimer = internalsOf(this.#services.endpoint).clock.startTimer(
      () => ended.resolve(),
      FIRST_POST_WAIT_MS,
    );
    const unsubscribe = this.#live.subscribe(() => {
      if (!this.#shownLog.current.awaitsFirstPost) ended.resolve();
    });
    await ended.promise;
    cancelTimer();
    unsubscribe();
  }

  /** Returns the post immediately before the first unread post, if that unread post precedes the loaded rows. */
  async #lastReadBeforeWindow({ unloadedUnread, source }: LoadedConversation): Promise<PostRef | undefined> {
    const position = unloadedUnread && (await this.#services.unread.findPosition(unloadedUnread));
    if (position === undefined) return undefined;
    if (position === 0) return START;
    return (await source.history(this.address, position - 1, 1)).entries[0];
  }

  async #onDiscrepanciesReported(discrepancies: ShownPostDiscrepancies): Promise<void> {
    await this.#shownLog.trySave((current) => current.clearReported(discrepancies));
    // Expected: the error is reported in the snapshot.
    await this.#live.load().catch(() => undefined);
  }

  /** Returns the window move that brings the row with this key into view. */
  async #windowMoveForRow(key: string): Promise<WindowMove> {
    const { endpoint } = this.#services;
    await internalsOf(endpoint).opened;
    const { pending, preview } = uncertifiedPosts(endpoint.state, this.address);
    if ([...pending, ...preview].some((post) => rowKey(post) === key)) return "newest";
    const named = parseRowKey(key);
    if (named === undefined) throw new ConclaveError("not-found", "this is not the `key` of a row");
    const { position } = await endpoint.proof(this.address, named.postId, { author: named.author });
    return { at: position };
  }

  async #load(move?: WindowMove): Promise<ConversationSnapshot> {
    this.#leftSnapshot = undefined;
    const isScroll = move === "older" || move === "newer";
    // Loading an older or newer page must not override a jump (`openAt`) whose rows have not been loaded yet.
    if (move !== undefined && (this.#move === "stay" || !isScroll)) this.#move = move;
    if (!isScroll) await this.#services.sources.current().refresh();
    // Expected: the error is reported in the snapshot.
    return this.#live.load().catch(() => this.#live.get());
  }

  #watch(refresh: () => void): () => void {
    const { changes, shownLogChanges, closed } = this.#services;
    const cancelTimer = (): void => this.#cancelTimer?.();
    this.#loader.applyChange("unknown");
    this.#grace.reset();
    this.#preview.resetBackoff();
    this.#leftSnapshot = undefined;
    this.#registrations.reset();
    this.#resumedAt = internalsOf(this.#services.endpoint).clock.now();
    const stop = changes.watch((affected, change) => {
      if (!affected(this.address)) return;
      this.#loader.applyChange(change);
      refresh();
    });
    const stopWatchingLog = shownLogChanges.watch((affected) => affected(this.address) && refresh());
    closed.addEventListener("abort", cancelTimer);
    return () => {
      stop();
      stopWatchingLog();
      this.#leftSnapshot = "current";
      this.#loader.applyChange("unknown");
      closed.removeEventListener("abort", cancelTimer);
      cancelTimer();
      this.#roster.resetLookups();
    };
  }

  async #read(): Promise<ConversationSnapshot> {
    const { endpoint, sources } = this.#services;
    const { address } = this;
    const move = this.#move;
    this.#move = "stay";
    const source = (await sources.current().canShow(address)) ? sources.current() : await sources.waitForVerified();
    const listing = await source.catalogSnapshot();
    if (isHiddenState(listing.groups.get(address))) return this.#readHidden(listing);
    // Poll the members' devices in the background, so that the rows are not delayed. Any change triggers another read.
    // Expected: a failure to open the endpoint, which the snapshot also reports.
    this.#roster.poll().catch(() => undefined);
    // Without a subscriber, the view receives no events, so anything may have changed.
    if (!this.isWatched) this.#loader.applyChange("unknown");
    // Prefetch the log of previously shown posts into the cache, so that the first rows do not wait
    // for two sequential reads.
    // Expected: any error from this read, which `recordShown` receives again below.
    source.loadShownLog(address).catch(() => undefined);
    const loaded = await this.#loader.read(source, move);
    try {
      checkMembership(this.#rawAddress, loaded.members, endpoint);
    } catch (error) {
      if (!hasCode(error, "not-a-member")) throw error;
      // Report the members, so that the page can tell whether the user's other device is retired.
      return withError({ ...snapshotWithoutRows(loaded.members), error: this.#live.get().error }, error);
    }
    await this.#shownLog.recordShown(loaded);
    if (!this.isWatched || source !== this.#loaded?.source) this.#grace.reset();
    this.#loaded = loaded;
    const { rows, hasOlder, hasNewer, unread, members, isEnded } = loaded;
    const { wait, changesInMs } = await this.#getPendingMembers(loaded);
    const awaited = wait ? pendingMembersToShow(wait, members) : [];
    this.#roster.recheckAwaited(awaited);
    const moves = await this.#findAbsentMoves(loaded);
    const invitation = listing.invitations.get(address);
    const hasStarted = loaded.total > 0 || rows.length > 0 || invitation !== undefined;
    const { unregistered, nextInMs } = this.#registrations.poll(
      this.isWatched && !hasStarted && !isEnded ? members : [],
    );
    const preview = this.#preview.poll(invitation);
    this.#refreshIn(
      isEnded
        ? Infinity
        : Math.min(
            changesInMs,
            nextInMs,
            moves.nextInMs,
            preview.nextInMs,
            this.#roster.nextLookupInMs(members, awaited, loaded.total),
          ),
    );
    const belowGap = loaded.unloadedUnread && rows[0];
    return {
      isLoading: false,
      error: undefined,
      rows: belowGap ? rows.with(0, { ...belowGap, followsGap: true }) : rows,
      hasOlder,
      hasNewer,
      unread: unread.size,
      members: await this.#shownMembers(loaded, awaited, wait?.since, moves.devices),
      unregistered,
      waitingSince: awaited.length > 0 ? wait?.since : undefined,
      invitation: invitation && {
        from: members.find(({ agent }) => agent === invitation.from)?.user ?? invitation.from,
        isWaiting: invitation.isWaiting,
        preview: preview.text,
      },
      gap: gapReason(loaded),
      changedRows: this.#shownLog.current.changedRowKeys,
      ...(await this.#restrictions(listing)),
      isHidden: false,
      isEnded,
    };
  }

  /** Returns the snapshot of a hidden group. No post is loaded, so none can be recorded as shown or marked as read. */
  async #readHidden(listing: CatalogSnapshot): Promise<ConversationSnapshot> {
    const { endpoint, memberCache } = this.#services;
    this.#loaded = undefined;
    this.#refreshIn(Infinity);
    const members = await memberCache.membersOf(this.address);
    checkMembership(this.#rawAddress, members, endpoint);
    const isEnded = (await findEndReason(endpoint, this.address, members)) !== undefined;
    return { ...snapshotWithoutRows(members), ...(await this.#restrictions(listing)), isHidden: true, isEnded };
  }

  /**
   * Returns the new device of each member who has moved while the group continues without them, and after how long that
   * answer changes even if nothing else happens. Uses only the stored device lists, so it costs no lookup.
   */
  async #findAbsentMoves({
    members,
    rows,
    total,
    hasNewer,
    isEnded,
  }: LoadedConversation): Promise<{ devices: ReadonlyMap<AgentAddress, Device>; nextInMs: number }> {
    const { endpoint, memberCache } = this.#services;
    const devices = new Map<AgentAddress, Device>();
    let nextInMs = Infinity;
    if (isEnded || signersNeeded(members.length, total === 0) === members.length) return { devices, nextInMs };
    const newestPage = hasNewer ? [] : rows.slice(-internalsOf(endpoint).limits.rowsPerPage);
    const newer = await memberCache.findNewerDevices(members);
    for (const member of members) {
      const later = newer.get(member.agent);
      if (later === undefined) continue;
      // Estimate: `now()` can be briefly wrong after the local clock jumps, which is acceptable because it only affects
      // what is displayed.
      const remainingMs = absentMemberMovesAt(member.agent, later, newestPage) - endpoint.now();
      if (remainingMs <= 0 || (await memberCache.isOutOfUse(member))) devices.set(member.agent, later);
      else nextInMs = Math.min(nextInMs, remainingMs);
    }
    return { devices, nextInMs };
  }

  /**
   * Returns which members the snapshot should report the conversation as waiting for, if any, and after how long that
   * answer changes even if nothing else happens. A wait is reported only after a grace period, so a post that is
   * certified within it costs no call to `Endpoint.waitingFor`.
   */
  async #getPendingMembers({
    pending,
    total,
    isEnded,
  }: LoadedConversation): Promise<{ wait?: PendingMembers | undefined; changesInMs: number }> {
    const { endpoint } = this.#services;
    const isRecovering = endpoint.state.recoveries.some(({ address }) => address === this.address);
    if (isEnded || (pending.length === 0 && !isRecovering)) {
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

  async #shownMembers(
    { members, total }: LoadedConversation,
    awaited: readonly AgentAddress[],
    since: number | undefined,
    moves: ReadonlyMap<AgentAddress, Device>,
  ): Promise<ConversationMember[]> {
    const { endpoint, memberCache } = this.#services;
    // Estimate: `now()` can be briefly wrong after the local clock jumps, which is acceptable because it only affects
    // what is displayed.
    const isLong = awaited.length > 0 && shouldShowDeviceSwitch(total, since, endpoint.now());
    const later = isLong ? await memberCache.findNewerDevices(members) : undefined;
    const shown = members.map((member) => ({ ...member, isAwaited: awaited.includes(member.agent) }));
    return (later ? withDeviceSwitches(shown, later, total) : shown).map((member) => {
      const movedTo = moves.get(member.agent);
      return movedTo ? { ...member, movedTo } : member;
    });
  }

  #refreshIn(delayMs: number): void {
    const { endpoint, closed } = this.#services;
    this.#cancelTimer?.();
    if (delayMs < Infinity && this.isWatched && !closed.aborted)
      this.#cancelTimer = internalsOf(endpoint).clock.startTimer(() => this.#live.refresh(), delayMs);
  }
}
