/** A page renders before the store is read, and a server has no store. Both show these snapshots. */
import type { ConversationSnapshot, ConversationsSnapshot } from "./types.js";

export const LOADING_LIST: ConversationsSnapshot = {
  isLoading: true,
  error: undefined,
  conversations: [],
  invitations: 0,
  blocked: [],
};

export const LOADING: ConversationSnapshot = {
  isLoading: true,
  error: undefined,
  rows: [],
  hasOlder: false,
  hasNewer: false,
  unread: 0,
  members: [],
  unregistered: [],
  awaitedSince: undefined,
  invitation: undefined,
  gap: undefined,
  changedRows: [],
  isFull: false,
  isBlocked: false,
  isEnded: false,
};
