/**
 * Placeholder snapshots for rendering before the store has been read, and for server-side rendering, where there is no
 * store.
 */
import type { ConversationSnapshot, ConversationsSnapshot } from "../../conversations/rules/types.js";

export const LOADING_LIST: ConversationsSnapshot = {
  isLoading: true,
  error: undefined,
  conversations: [],
  invitations: 0,
  blocked: [],
  hidden: [],
};

export const LOADING: ConversationSnapshot = {
  isLoading: true,
  error: undefined,
  rows: [],
  unsavedFiles: {},
  hasOlder: false,
  hasNewer: false,
  unread: 0,
  members: [],
  unregistered: [],
  waitingSince: undefined,
  invitation: undefined,
  gap: undefined,
  changedRows: [],
  isFull: false,
  isBlocked: false,
  isHidden: false,
  isMuted: false,
  isEnded: false,
};
