// The browser side of an OpenID Connect login. Signs in with an authorization code and PKCE, and renews the token.

/// <reference types="vite/client" />
import { ErrorResponse, UserManager, WebStorageStateStore } from "oidc-client-ts";

const users = new UserManager({
  authority: import.meta.env.VITE_ISSUER,
  client_id: "chat",
  redirect_uri: `${location.origin}/`,
  // All tabs share one device, so they must share one login.
  userStore: new WebStorageStateStore({ store: localStorage }),
  automaticSilentRenew: false,
});

/** Returns `null` if the issuer refused to renew the token. Any other failure, such as being offline, is temporary. */
function nullIfRefused(error: unknown): null {
  if (error instanceof ErrorResponse && ["invalid_grant", "login_required"].includes(error.error ?? "")) return null;
  throw error;
}

/** Returns the access token, or `null` if signed out. Tabs renew it in turn, as a refresh token works only once. */
export function accessToken(): Promise<string | null> {
  return navigator.locks.request("access-token", async () => {
    const stored = await users.getUser();
    const user = stored && (stored.expires_in ?? 0) <= 1 ? await users.signinSilent().catch(nullIfRefused) : stored;
    return user?.access_token ?? null;
  });
}

export const logIn = () => users.signinRedirect({ prompt: "login" });

/** Discards the tokens. It takes the lock so that a renewal in progress cannot store them again. */
export const logOut = () => navigator.locks.request("access-token", () => users.removeUser());

/** Returns the user's id. If no user is signed in, it redirects to the issuer and never resolves. */
export async function currentUser(): Promise<string> {
  const callback = new URL(location.href);
  // A code works only once, so remove it first, or a reload after a failure would fail again.
  history.replaceState(history.state, "", location.pathname + location.hash);
  if (callback.searchParams.has("code")) await users.signinCallback(callback.href);
  // Expected: the token cannot be renewed, so the user has to sign in again.
  const user = (await accessToken().catch(() => null)) && (await users.getUser());
  if (user) return user.profile.sub;
  await logIn();
  return new Promise(() => {});
}
