/** The snapshot of a conversation that has not been read. A server renders it too. */
import type { ConversationSnapshot } from "./types.js";

export const LOADING: ConversationSnapshot = {
  isLoading: true,
  error: undefined,
  rows: [],
  hasOlder: false,
  hasNewer: false,
  unread: 0,
  members: [],
  invitation: undefined,
  isFull: false,
  isBlocked: false,
  isEnded: false,
};
