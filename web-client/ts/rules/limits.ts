/**
 * A simulation must reach limits such as a page's size in a few steps. So they are no constants, but a field of the endpoint that it can
 * replace.
 */

/** The limits of one endpoint's views. */
export interface Limits {
  /** The posts that a view loads at first, and at each `loadOlder`. */
  readonly rowsPerPage: number;
}

export const LIMITS: Limits = {
  rowsPerPage: 50,
};
