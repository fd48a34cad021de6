import { ConclaveProvider } from "@conclave/client/react";
import { createAuthClient } from "better-auth/react";
import { StrictMode, useState } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";
import { SignIn } from "./SignIn.tsx";

const RENEW_SECONDS = 3_600;

const auth = createAuthClient({ sessionOptions: { refetchInterval: RENEW_SECONDS } });

async function logOut() {
  const { error } = await auth.signOut();
  if (error) throw new Error(error.message);
}

function Page() {
  const { data, error, isPending } = auth.useSession();
  // Without a session, `isPending` is set again at every refetch, which must not clear the form.
  const [hasLoaded, setHasLoaded] = useState(false);
  if (!hasLoaded && !isPending) setHasLoaded(true);
  const signIn = <SignIn auth={auth} />;
  // public/startup.js shows the error and offers a retry.
  if (!data && error && error.status !== 401)
    throw new Error(`The session could not be loaded (${error.message ?? `HTTP ${error.status}`}).`);
  if (!data) return hasLoaded ? signIn : null;
  const user = `user:${data.user.id}` as const;
  // The key discards the previous session's state, because signing in does not reload the page.
  return (
    <ConclaveProvider key={data.session.id} url="/conclave" user={user} logOut={logOut}>
      <App user={user} name={data.user.email} signIn={signIn} />
    </ConclaveProvider>
  );
}

createRoot(document.getElementById("root")!).render(
  <StrictMode>
    <Page />
  </StrictMode>,
);
