/** A simulation must reach these limits in a few steps. So they are a value of the endpoint, which it can replace, and no constants. */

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
