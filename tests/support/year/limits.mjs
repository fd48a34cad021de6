// The limits of the simulated year. They are small, so that they meet. A test checks that the years reach each of them.

export const SMALL_LIMITS = {
  // The client's `ViewLimits`.
  rowsPerPage: 3,

  /** The uncertified posts that the engine takes in one conversation. */
  unfinishedPosts: 16,

  // The engine's quotas, in bytes of content, and that of the store's values.
  knownBytes: 80 << 10,
  strangerBytes: 8 << 10,
  valuesBytes: 1 << 20,
};
