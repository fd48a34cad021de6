/**
 * Limits for conversation views. The page size is a replaceable field of the endpoint rather than a constant, so that a
 * simulation can reach the end of a page in a few steps.
 */

/** The limits that apply to one endpoint's conversation views. */
export interface ViewLimits {
  /** The number of posts that a view loads initially and on each `loadOlder` call. */
  readonly rowsPerPage: number;
}

export const LIMITS: ViewLimits = {
  rowsPerPage: 50,
};
