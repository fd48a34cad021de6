/**
 * A simulation must reach limits such as a page's size in a few steps. So they are no constants, but a field of the endpoint that it can
 * replace.
 */

/** The limits of one endpoint's views and conversations. */
export interface Limits {
  /** The posts that a view loads at first, and at each `loadOlder`. */
  readonly rowsPerPage: number;
  /** The uncertified posts that the engine takes in one conversation (`UNFINISHED_SENDS_MAX`). A multiple of 8. */
  readonly unfinishedPosts: number;
}

export const LIMITS: Limits = {
  rowsPerPage: 50,
  unfinishedPosts: 1_024,
};

/** The limits of a program that sleeps (`SLEEPERS_UNFINISHED_SENDS_MAX`). */
export const SLEEPER_LIMITS: Limits = { ...LIMITS, unfinishedPosts: 256 };
