/**
 * The key prefixes under which views store per-conversation entries in `Endpoint.values`. They are listed in one place
 * because `Endpoint.forget` must delete those entries.
 * `conversation_key.ts` builds the full key for any conversation.
 */
import type { AgentAddress } from "./types.js";

/** The key prefix for the hashes of posts that were read before they were certified. */
export const SEEN_PREFIX = "conversations/seen/";
/** The key prefix for the entries of a `ShownPostLog`, which records the uncertified posts that a view has shown. */
export const SHOWN_LOG_PREFIX = "conversations/shown/";
/** The key prefix for the hashes of the uncertified posts that the user has set aside. */
export const SET_ASIDE_PREFIX = "conversations/aside/";
/** The key prefix for a conversation's position in the conversation list, stored as a `SortPosition`. */
export const SORT_POSITION_PREFIX = "conversations/latest/";
/** The key prefix for the unsent text in the chat's message field, stored as a `SavedDraft`. */
export const DRAFT_PREFIX = "conversations/draft/";
/** The key prefix for each `OutboxEntry`. It is followed by the post's id, not by an address. */
export const OUTBOX_PREFIX = "conversations/outbox/";
/** The key prefix for the user's choice to hide or unmute a group, stored as a `StoredGroupChoice`. */
export const GROUP_CHOICE_PREFIX = "conversations/group/";

/** The prefixes under which a direct conversation can have a value. */
const PREFIXES = [SEEN_PREFIX, SHOWN_LOG_PREFIX, SET_ASIDE_PREFIX, SORT_POSITION_PREFIX, DRAFT_PREFIX] as const;
export type KeyPrefix = (typeof PREFIXES)[number] | typeof GROUP_CHOICE_PREFIX | typeof OUTBOX_PREFIX;

/**
 * Returns all `Endpoint.values` keys that views use for the direct conversation with `agent`. An agent's address always
 * fits in a key unhashed.
 */
export const conversationValueKeys = (agent: AgentAddress): string[] => PREFIXES.map((prefix) => prefix + agent);
