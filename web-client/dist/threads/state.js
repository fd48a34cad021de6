export const LOADING = {
  isLoading: true,
  error: undefined,
  rows: [],
  hasOlder: false,
  unread: 0,
  waitingFor: [],
  leftOut: [],
  heldDevices: [],
  request: undefined,
  isFull: false,
  isBlocked: false,
};
