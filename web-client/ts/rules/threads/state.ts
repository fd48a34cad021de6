/** The state of a thread that has not been read. */
import type { ThreadState } from "./types.js";

export const LOADING: ThreadState = {
  isLoading: true,
  error: undefined,
  rows: [],
  hasOlder: false,
  hasNewer: false,
  unread: 0,
  waitingFor: [],
  leftOut: [],
  heldDevices: [],
  hasGaps: false,
  historyRequests: [],
  historyProgress: undefined,
  invitation: undefined,
  isFull: false,
  isBlocked: false,
  isEnded: false,
  continuesAt: undefined,
};
