// The browser side of an OpenID Connect login. Signs in with an authorization code and PKCE, and renews the token.

/// <reference types="vite/client" />
import { UserManager, WebStorageStateStore } from "oidc-client-ts";

const users = new UserManager({
  authority: import.meta.env.VITE_ISSUER,
  client_id: "chat",
  redirect_uri: `${location.origin}/`,
  // All tabs share one device, so they must share one login.
  userStore: new WebStorageStateStore({ store: localStorage }),
  automaticSilentRenew: false,
});

/** Returns the access token, renewing it just before expiry. Tabs take turns, as a refresh token works only once. */
export function accessToken(): Promise<string> {
  return navigator.locks.request("access-token", async () => {
    const stored = await users.getUser();
    const user = stored && (stored.expires_in ?? 0) <= 1 ? await users.signinSilent() : stored;
    if (user === null) throw new Error("no user is signed in");
    return user.access_token;
  });
}

/** Returns the user's id. If no user is signed in, it redirects to the issuer and never resolves. */
export async function currentUser(): Promise<string> {
  const query = new URLSearchParams(location.search);
  if (query.has("code")) await users.signinCallback();
  if (query.has("signed-out")) await users.removeUser();
  history.replaceState(null, "", location.pathname + location.hash);
  const user = await accessToken().then(
    () => users.getUser(),
    // Expected: there is no session to renew.
    () => null,
  );
  if (user !== null) return user.profile.sub;
  await users.signinRedirect({ prompt: "login" });
  return new Promise(() => {});
}
