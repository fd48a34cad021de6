import { ConclaveProvider } from "@conclave/client/react";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";
import { SignIn } from "./SignIn.tsx";

/** Returns the signed-in user. If it throws, public/startup.js shows the error and offers a retry. */
async function fetchLogin(): Promise<{ user: string } | null> {
  const response = await fetch("/api/me");
  const type = response.headers.get("content-type") ?? "";
  if (response.ok && type.includes("json")) return response.json();
  const reason = type.startsWith("text/plain") ? await response.text() : "";
  throw new Error(`/api/me did not return the login (HTTP ${response.status}). ${reason}`);
}

/** Ends the app's own session. Conclave calls this when the user signs out, and calls it again later if it fails. */
async function logOut() {
  const response = await fetch("/api/logout", { method: "POST" });
  if (!response.ok) throw new Error(`the server responded with status ${response.status}`);
}

const login = await fetchLogin();

// The provider needs no name or token: the Worker reads the login cookie, and this browser becomes one of that user's
// devices. Passing `user` stops this page from opening the device of someone else who has signed in from another tab.
createRoot(document.getElementById("root")!).render(
  <StrictMode>
    {login === null ? (
      <SignIn />
    ) : (
      <ConclaveProvider url="/conclave" user={`user:${login.user}`} logOut={logOut}>
        <App user={`user:${login.user}`} name={login.user} signIn={<SignIn />} />
      </ConclaveProvider>
    )}
  </StrictMode>,
);
