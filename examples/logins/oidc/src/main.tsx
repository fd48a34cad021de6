import { ConclaveProvider } from "@conclave/client/react";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";
import { accessToken, currentUser } from "./login.ts";

const user = await currentUser();

createRoot(document.getElementById("root")!).render(
  <StrictMode>
    <ConclaveProvider url="/conclave" user={`user:${user}`} credential={accessToken}>
      <App user={user} />
    </ConclaveProvider>
  </StrictMode>,
);
