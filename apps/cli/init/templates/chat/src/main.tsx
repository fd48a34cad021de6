import { ConclaveProvider } from "@conclave/client/react";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";
import { SignIn } from "./SignIn.tsx";

const login: { user: string } | null = await (await fetch("/api/me")).json();

// The provider needs no name and no token: the Worker reads the login's cookie, and this browser becomes a device of that user.
// With `user`, this page never opens the device of somebody who has signed in on another tab.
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
