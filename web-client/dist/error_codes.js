/**
 * The stable codes of the errors in `errors.ts`, one union for each class.
 *
 * `docs/errors.md` is made from the comment above each code: when it occurs, then `Retryable:` or `Final:`, then what to do.
 */
export {};
