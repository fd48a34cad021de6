// The limits of the simulated year. They are small, so that they meet. A test checks that the years reach each of them.

export const SMALL_LIMITS = {
  // The client's `Limits`.
  rowsPerPage: 3,
  unfinishedPosts: 16,

  // The approvals' `ApprovalLimits`.
  openPerCauser: 5,
  /** It takes three users to use these up. */
  openPerAddressee: 12,
  devicesPerRequest: 12,
  /** So only its hello brings a tab back that five private windows have pushed out. */
  displacedDevices: 0,
  messagesPerDevice: 2,

  // The engine's quotas, in bytes of content, and that of the store's values.
  knownBytes: 80 << 10,
  strangerBytes: 8 << 10,
  valuesBytes: 1 << 20,
};
