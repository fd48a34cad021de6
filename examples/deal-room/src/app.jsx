// Chooses which page to show: the sign-in form, the new deal form, a user's room, or the record for support staff.
import { ConclaveProvider, useConnection } from "@conclave/client/react";
import { useState } from "react";
import { createRoot } from "react-dom/client";
import { api } from "./api.js";
import { Room } from "./room.jsx";
import { Support } from "./support.jsx";

const id = new URLSearchParams(location.search).get("deal");

/** The sign-in form for the stand-in login in worker/stand_ins.js. */
function SignIn() {
  const signIn = (form) => cookieStore.set("user", form.get("user")).then(() => location.reload());
  return (
    <form action={signIn}>
      <h1>Deal room</h1>
      <label>Your email address <input name="user" type="email" required /></label>
      <button>Sign in</button>
    </form>
  );
}

function NewDeal() {
  const [error, setError] = useState();
  const open = (form) =>
    api("POST", "deals", Object.fromEntries(form)).then((deal) => location.assign(`?deal=${deal.id}`), setError);
  return (
    <form action={open}>
      <h1>Open a deal</h1>
      <label>What is it about? <input name="title" maxLength={100} required /></label>
      <label>The other person's email address <input name="partner" type="email" required /></label>
      <button>Open the deal</button>
      {error && <p role="alert">{error.message}</p>}
    </form>
  );
}

const logOut = () => cookieStore.delete("user");

/** Shows `children` until the user signs out in any tab, or their session ends. */
function SignedIn({ children }) {
  const { isSignedOut, signOut } = useConnection();
  return isSignedOut ? <SignIn /> : <>{children}<button onClick={() => signOut().catch(alert)}>Sign out</button></>;
}

function Page({ user, isSupport }) {
  if (!user) return <SignIn />;
  if (isSupport) return id ? <Support id={id} /> : <p>Open a deal's link to see its record.</p>;
  if (!id) return <NewDeal />;
  return (
    <ConclaveProvider url="/conclave" user={`user:${user}`} logOut={logOut}>
      <SignedIn><Room id={id} user={user} /></SignedIn>
    </ConclaveProvider>
  );
}

const root = createRoot(document.querySelector("main"));
api("GET", "me").then(
  (me) => root.render(<Page {...me} />),
  (error) => root.render(<p role="alert">{error.message}</p>),
);
