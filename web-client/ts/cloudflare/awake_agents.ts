/**
 * Two endpoints on one store would each take the other's posts for those of a stolen key. That could happen in development: when a
 * source file is saved, Vite's plugin makes a new instance of the object on the same state, and leaves the old one running.
 *
 * So this map has the open agent of each Durable Object in the isolate, whichever copy of this package has opened it.
 */
import type { AwakeAgent } from "./awake_agent.js";

/** Another copy of the package may have made it, so this shape must stay. */
type Shared = Pick<AwakeAgent, "closed" | "giveWay">;

const KEY = Symbol.for("conclave.awake-agents");

/** The key is the object's `ctx.id`. A wrapper such as Sentry's gives each instance a `ctx` of its own. */
export const awakeAgents = (): WeakMap<object, Shared> =>
  ((globalThis as { [KEY]?: WeakMap<object, Shared> })[KEY] ??= new WeakMap());
