/**
 * Tracks the open agent of each Durable Object in the isolate, regardless of which copy of this package opened it.
 *
 * If two endpoints shared a store, each would mistake the other's posts for signs of a stolen key. That could happen in
 * development: when a source file is saved, the Vite plugin creates a new instance of the object with the same state,
 * and leaves the old one running.
 */
import type { AwakeAgent } from "./awake_agent.js";

/**
 * The part of `AwakeAgent` that is shared between copies of this package, and whose shape must therefore never change.
 */
type AwakeAgentHandle = Pick<AwakeAgent, "closed" | "giveWay">;

const KEY = Symbol.for("conclave.awake-agents");

/**
 * Returns the isolate-wide map of open agents. It is keyed by `ctx.id` rather than `ctx`, because wrappers such as
 * Sentry's give each instance its own `ctx`.
 */
export const getAwakeAgentMap = (): WeakMap<object, AwakeAgentHandle> =>
  ((globalThis as { [KEY]?: WeakMap<object, AwakeAgentHandle> })[KEY] ??= new WeakMap());
