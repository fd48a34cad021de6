/**
 * Places an agent's Durable Object, which holds plaintext, where the backend places its own objects. The backend's
 * counterpart is `edge/js/object_placement.js`.
 */

/** The parts of a Durable Object namespace that place an object. */
interface PlaceableNamespace<Stub> {
  jurisdiction(jurisdiction: unknown): PlaceableNamespace<Stub>;
  getByName(name: string, options: { locationHint: unknown }): Stub;
}

/**
 * Wraps the Durable Object binding for your {@link AgentObject} class, so that its objects are created in the
 * jurisdiction `env.CONCLAVE_JURISDICTION` and near `env.CONCLAVE_LOCATION_HINT`. A missing or empty variable has no
 * effect, and an invalid one makes `getByName` throw. Use the result wherever you would use the binding, including in
 * {@link routeOperator}.
 *
 * **It cannot move an existing agent into a jurisdiction.** The same name refers to a different, empty object there,
 * which fails to start with `name-taken`.
 *
 * @example
 * ```ts
 * const address = await withPlacement(env.Shouter, env).getByName("shouter").start();
 * ```
 */
export function withPlacement<Stub>(
  namespace: { getByName(name: string): Stub },
  env: object,
): {
  /** Returns a stub for the object called `name`, which is created in the configured place on first use. */
  getByName(name: string): Stub;
} {
  const everywhere = namespace as unknown as PlaceableNamespace<Stub>;
  const { CONCLAVE_JURISDICTION: jurisdiction, CONCLAVE_LOCATION_HINT: hint } = env as Record<string, unknown>;
  return {
    getByName(name) {
      const placed = jurisdiction ? everywhere.jurisdiction(jurisdiction) : everywhere;
      return placed.getByName(name, { locationHint: hint || undefined });
    },
  };
}
