import { ConclaveProvider } from "@conclave/client/react";
import { createAuthClient } from "better-auth/react";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";
import { SignIn } from "./SignIn.tsx";

const RENEW_SECONDS = 3_600;

const auth = createAuthClient({ sessionOptions: { refetchInterval: RENEW_SECONDS } });

function Page() {
  const { data, isPending } = auth.useSession();
  if (!data) return isPending ? null : <SignIn auth={auth} />;
  return (
    <ConclaveProvider url="/conclave" user={`user:${data.user.id}`}>
      <App user={data.user.email} />
    </ConclaveProvider>
  );
}

createRoot(document.getElementById("root")!).render(
  <StrictMode>
    <Page />
  </StrictMode>,
);
