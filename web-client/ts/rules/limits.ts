/**
 * A simulation must reach the end of a page in a few steps. So its size is no constant, but a field of the endpoint that it can
 * replace.
 */

/** The limits of one endpoint's views. */
export interface ViewLimits {
  /** The posts that a view loads at first, and at each `loadOlder`. */
  readonly rowsPerPage: number;
}

export const LIMITS: ViewLimits = {
  rowsPerPage: 50,
};
