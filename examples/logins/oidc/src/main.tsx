import { ConclaveProvider } from "@conclave/client/react";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";
import { accessToken, currentUser, logOut } from "./login.ts";
import { SignIn } from "./SignIn.tsx";

const id = await currentUser();

createRoot(document.getElementById("root")!).render(
  <StrictMode>
    <ConclaveProvider url="/conclave" user={`user:${id}`} credential={accessToken} logOut={logOut}>
      <App user={`user:${id}`} name={id} signIn={<SignIn />} />
    </ConclaveProvider>
  </StrictMode>,
);
