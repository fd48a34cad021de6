// @ts-nocheck
// An app with the backend, login sessions and a clock that a test can advance. A caller's bearer token or cookie is
// its session id. `POST /test/COMMAND` runs one of `COMMANDS`.

import * as conclave from "conclave/worker";

export { ConclaveEntrypoint, ConclaveSequencer, ConclaveShard } from "conclave/worker";

/** Timers of at least this length follow the test's clock. Shorter ones are mostly the deadlines of calls. */
const LONG_TIMER_MS = 15_000;
const POLL_MS = 20;

let skippedMs = 0;
const { now } = Date;
Date.now = () => now() + skippedMs;

// A timer must fire in the request that set it, so each long timer polls the clock.
const setRealTimeout = setTimeout.bind(globalThis);
globalThis.setTimeout = (callback, ms, ...args) => {
  if (!(ms >= LONG_TIMER_MS)) return setRealTimeout(callback, ms, ...args);
  const dueAt = Date.now() + ms;
  const id = setInterval(() => {
    if (Date.now() < dueAt) return;
    clearInterval(id);
    callback(...args);
  }, POLL_MS);
  return id;
};

/** Maps each session id to its user. */
const sessions = new Map();
/** The number of times that `authenticate` has seen each session id. */
const checks = new Map();
/** The session ids for which `authenticate` throws. */
const broken = new Set();
/** The session ids that `authenticate` rejects for a publish. */
const muted = new Set();
let hidesAccessList = false;

function authenticate({ method, url, headers }) {
  const id = headers.get("authorization")?.replace("Bearer ", "") ?? headers.get("cookie");
  checks.set(id, (checks.get(id) ?? 0) + 1);
  if (broken.has(id)) throw new Error("the session store is down");
  if (muted.has(id) && method === "POST" && url.endsWith("/xmtp.backend.v1.PublishService/Publish")) return null;
  return sessions.has(id) ? { user: sessions.get(id) } : null;
}

export class ConclaveRegistry extends conclave.ConclaveRegistry {
  call(method, body) {
    if (hidesAccessList && method === "access") throw new Error("the access list is hidden");
    return super.call(method, body);
  }
}

const COMMANDS = {
  advance: ([ms]) => (skippedMs += ms),
  logIn: ([id, user]) => void sessions.set(id, user),
  logOut: ([id]) => sessions.delete(id),
  breakSession: ([id]) => void broken.add(id),
  mute: ([id]) => void muted.add(id),
  checks: ([id]) => checks.get(id),
  /** Suspends a user without updating this isolate's access list, as if another isolate had handled the request. */
  async suspendElsewhere([user], env, ctx) {
    hidesAccessList = true;
    await conclave.suspendUser(`user:${user}`, env, ctx);
    hidesAccessList = false;
  },
};

export default {
  async fetch(request, env, ctx) {
    const answer = await conclave.routeConclave(request, env, ctx, { prefix: "", authenticate });
    if (answer) return answer;
    const command = COMMANDS[new URL(request.url).pathname.replace("/test/", "")];
    return Response.json({ result: await command(await request.json(), env, ctx) });
  },
};

// `AgentObjects` binds a class of this name.
export { DurableObject as Agent } from "cloudflare:workers";
