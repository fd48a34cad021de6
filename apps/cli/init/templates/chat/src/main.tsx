import { ConclaveProvider } from "@conclave/client/react";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";
import { SignIn } from "./SignIn.tsx";

const login: { user: string } | null = await (await fetch("/api/me")).json();

// The provider needs no name or token: the Worker reads the login cookie, and this browser becomes one of that user's
// devices. Passing `user` stops this page from opening the device of someone else who has signed in from another tab.
createRoot(document.getElementById("root")!).render(
  <StrictMode>
    {login === null ? (
      <SignIn />
    ) : (
      <ConclaveProvider url="/conclave" user={`user:${login.user}`}>
        <App user={login.user} />
      </ConclaveProvider>
    )}
  </StrictMode>,
);
