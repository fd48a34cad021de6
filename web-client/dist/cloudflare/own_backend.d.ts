/** The parts of an object's state that lead to its Worker. */
interface ObjectContext {
  readonly id: {
    toString(): string;
  };
  readonly exports?: object;
}
/**
 * Returns the options with which the agent `name` calls that backend and is woken by it.
 *
 * @throws OpenError `invalid-options` if the Worker does not export the entrypoint.
 */
export declare function ownBackend(
  { id, exports }: ObjectContext,
  name: string,
): {
  name: string;
  url: string;
  headers: {
    "conclave-own-agent": string;
  };
  fetch: (url: string, init: RequestInit) => Promise<Response>;
  webhook: string;
};
export {};
