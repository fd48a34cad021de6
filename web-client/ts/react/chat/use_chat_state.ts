/**
 * Collects the state from which `rules/notice_banners.ts` decides which banners to show and whether the user can write.
 * Start at `useChatState`.
 */
import { useEffect, useMemo } from "react";
import type { Endpoint } from "../../endpoint/endpoint.js";
import { internalsOf } from "../../endpoint/internals.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { LiveValue, watchEvents } from "../../views/live_value.js";
import { toConversationAddresses } from "../../conversations/rules/address.js";
import type { LoadState } from "../../conversations/rules/load_state.js";
import { postsNeedingAuthor } from "../../conversations/rules/posts_needing_author.js";
import type { ConversationSnapshot, Row } from "../../conversations/rules/types.js";
import { useConnection, useEndpoint } from "../provider.js";
import { useLive } from "../use_live.js";
import { useIsOverdue } from "./post/post_status.js";
import { canAcceptUnasked } from "./rules/expected_invitation.js";
import { type ChatState, type ConversationWarnings, conversationWarnings } from "./rules/notice_banners.js";
import { findStalledPosts, stalledInMs } from "./rules/stalled_posts.js";
import { useExpectedInvitation } from "./use_expected_invitation.js";
import { useIsUnchangedFor } from "./use_is_unchanged_for.js";

/**
 * How long earlier posts must have been missing (a `loading` gap) before the chat warns about them. After time offline,
 * a view shows the newest posts first, and the earlier ones usually follow within a second.
 */
const GAP_DELAY_MS = 1_500;

const NO_WARNINGS: ConversationWarnings & LoadState = {
  isLoading: false,
  error: undefined,
  changedKeys: [],
  fullMembers: [],
  isPaused: false,
  isReadOnly: false,
};

function liveWarnings(endpoint: Endpoint, rawAddress: Address): LiveValue<typeof NO_WARNINGS> {
  return new LiveValue(endpoint, {
    initial: NO_WARNINGS,
    async read() {
      const { address } = toConversationAddresses(rawAddress, endpoint.address);
      return { ...NO_WARNINGS, ...conversationWarnings(endpoint.state, address, endpoint.address) };
    },
    watch: watchEvents(endpoint, ({ kind }) => kind !== "post"),
  });
}

function useWarnings(address: Address): ConversationWarnings {
  const endpoint = useEndpoint();
  return useLive(
    useMemo(() => endpoint && liveWarnings(endpoint, address), [endpoint, address]),
    NO_WARNINGS,
  );
}

/**
 * Returns the kind of gap (a run of posts missing from the timeline) to warn about in a banner, ignoring a `loading`
 * gap until it has lasted a while. The divider in the timeline appears immediately regardless.
 */
export function useDebouncedGap({ gap }: Pick<ConversationSnapshot, "gap">): ConversationSnapshot["gap"] {
  return useIsUnchangedFor(gap, gap === "loading" ? GAP_DELAY_MS : 0) ? gap : undefined;
}

/** Returns the posts to offer to set aside, once the first of them has been stalled for long enough. */
function useStalledPosts({ rows, members }: ConversationSnapshot, own: AgentAddress | undefined): readonly Row[] {
  const endpoint = useEndpoint();
  const stalled = useMemo(() => findStalledPosts({ rows, members }, own), [rows, members, own]);
  const first = endpoint && stalled[0];
  // Estimate: `now()` may only approximate the server's clock, which is acceptable because it only affects what is
  // displayed.
  const delayMs = first ? stalledInMs(endpoint.now(), first.receivedAt) : Infinity;
  return useIsUnchangedFor(first?.hash, delayMs) ? stalled : [];
}

/**
 * Logs advice for the developer if the chat's address is invalid. The user is told only that the link is wrong, but the
 * fault may be the app's.
 */
function useLogInvalidAddress({ error }: ConversationSnapshot): void {
  const endpoint = useEndpoint();
  const log = endpoint && internalsOf(endpoint).log;
  const isInvalid = error?.code === "invalid-address";
  useEffect(() => {
    if (isInvalid) log?.warn("the chat's address is invalid: use `agent:NAME`, or the result of `addressWith`");
  }, [log, isInvalid]);
}

export function useChatState(
  address: Address,
  own: AgentAddress | undefined,
  isExpected: boolean,
  known: Pick<ChatState, "view" | "witnesses" | "isEndedByApp" | "isLoadingUnread" | "missed">,
): ChatState {
  const { view } = known;
  useLogInvalidAddress(view);
  // Once one of the user's posts is overdue, later ones will wait behind it, so they are counted immediately.
  const isOverdue = useIsOverdue(view.rows.find(({ author, status }) => author === own && status !== "certified"));
  const warnings = useWarnings(address);
  return {
    ...known,
    own,
    view: { ...view, gap: useDebouncedGap(view) },
    connection: useConnection(),
    warnings,
    acceptance: useExpectedInvitation(address, isExpected && canAcceptUnasked(view, warnings)),
    stalledPosts: useStalledPosts(view, own),
    postsNeedingYou: isOverdue ? postsNeedingAuthor(own, view.rows, view.members).length : 0,
  };
}
