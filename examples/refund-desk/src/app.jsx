import { ApprovalCard, useApprovals } from "@conclave/approvals/react";
import { ConclaveProvider, useConnection } from "@conclave/client/react";
import { createRoot } from "react-dom/client";

/** The link in a mail names one request. */
const linked = new URLSearchParams(location.search).get("key");

const signIn = () => cookieStore.set("user", prompt("Your mail address")).then(() => location.reload());

function Desk() {
  const { error } = useConnection();
  const { isCatchingUp, requests } = useApprovals({ from: ["agent:desk"] });
  const shown = requests.filter(({ key }) => !linked || key === linked);
  if (error?.code === "unauthenticated") return <button onClick={signIn}>Sign in</button>;
  return (
    <>
      {error && <p role="alert">{error.message}</p>}
      {!error && shown.length === 0 && <p>{isCatchingUp ? "Catching up…" : "No request has arrived."}</p>}
      {shown.map((request) => <ApprovalCard key={request.id} request={request} />)}
    </>
  );
}

createRoot(document.querySelector("main")).render(<ConclaveProvider url="/conclave"><Desk /></ConclaveProvider>);
