/**
 * Decides whether a WebSocket that was opened with a login may carry calls (docs/decisions/0012). Those calls present
 * the handshake's cookie, which the browser may have deleted or replaced since. An HTTP call presents the current one,
 * so the socket is used only while a recent HTTP response has named the same user. Start at `mayCarryCalls`.
 */

/** How long an HTTP call confirms a socket's login. */
const CONFIRMED_MS = 60_000;

/** A reading of both clocks. The wall clock can be set back, and the monotonic clock can stop during sleep. */
export interface Instant {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** What is known about a socket's login. `id` identifies the user that the socket was opened as. */
export type SocketLogin =
  /** The socket was opened without a login. */
  | { readonly kind: "none" }
  /** Only an HTTP call that is sent after `since` can confirm the login. */
  | { readonly kind: "unconfirmed"; readonly id: string; readonly since: Instant }
  /** An HTTP call that was sent at `since` has named the same user. */
  | { readonly kind: "confirmed"; readonly id: string; readonly since: Instant };

/** Returns the state of a new socket, whose greeting has named the user `id`, or nobody. */
export const loginFromGreeting = (id: string | null, now: Instant): SocketLogin =>
  id === null ? { kind: "none" } : { kind: "unconfirmed", id, since: now };

/** Ends the confirmation, because the login may have changed. The HTTP calls in flight cannot restore it. */
export const doubt = (login: SocketLogin, now: Instant): SocketLogin =>
  login.kind === "none" ? login : loginFromGreeting(login.id, now);

/** Applies the response to an HTTP call that was sent at `sentAt`, and that has named the user `id`, or nobody. */
export function afterHttpResponse(login: SocketLogin, id: string | null, sentAt: Instant, now: Instant): SocketLogin {
  if (login.kind === "none" || id !== login.id) return doubt(login, now);
  return sentAt.monotonicMs > login.since.monotonicMs ? { kind: "confirmed", id, since: sentAt } : login;
}

/** Returns whether the socket's login allows it to carry a call. */
export function mayCarryCalls(login: SocketLogin, now: Instant): boolean {
  if (login.kind !== "confirmed") return login.kind === "none";
  const ages = [now.wallMs - login.since.wallMs, now.monotonicMs - login.since.monotonicMs];
  return ages.every((ageMs) => ageMs >= 0 && ageMs < CONFIRMED_MS);
}
