// The limits used in the simulated year. They are small so that the simulation reaches them and they interact. A test
// checks that each limit is reached.

export const SMALL_LIMITS = {
  // Overrides for the client's `ViewLimits`.
  rowsPerPage: 3,

  /** The maximum number of uncertified posts that the engine accepts in one conversation. */
  unfinishedPosts: 16,

  // The engine's quotas, in bytes of content, and the quota for the store's values.
  knownBytes: 80 << 10,
  strangerBytes: 8 << 10,
  valuesBytes: 1 << 20,
};
