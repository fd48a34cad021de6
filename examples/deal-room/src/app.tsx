// Chooses which page to show: the sign-in form, a list of deals, or one deal.
import { ConclaveProvider, useConnection } from "@conclave/client/react";
import { type ReactNode, type SubmitEvent, useState } from "react";
import { createRoot } from "react-dom/client";
import type { Deal } from "../rules/types.ts";
import { api, useLoaded } from "./api.ts";
import { DealPage } from "./deal.tsx";

const query = new URLSearchParams(location.search);
const logOut = () => cookieStore.delete("user");

function Field({ label, name, type = "email" }: { label: string; name: string; type?: string }) {
  return (
    <label>
      {label} <input name={name} type={type} maxLength={254} defaultValue={query.get(name) ?? ""} required />
    </label>
  );
}

/** The sign-in form for the stand-in login in worker/stand_ins.ts. */
const SIGN_IN = (
  <form action={(form) => cookieStore.set("user", form.get("user") as string).then(() => location.reload())}>
    <Field label="Your email address" name="user" />
    <button>Sign in</button>
  </form>
);

function NewDeal() {
  const [state, setState] = useState<"ready" | "opening" | Error>("ready");
  // Unlike an `action`, a submit handler does not clear the form.
  function open(event: SubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    setState("opening");
    const opening = api<Deal>("POST", "deals", new FormData(event.currentTarget));
    opening.then(({ id }) => location.assign(`?deal=${id}`), setState);
  }
  return (
    <form onSubmit={open}>
      <Field label="What is it about?" name="title" type="text" />
      <Field label="The other person's email address" name="partner" />
      <button disabled={state === "opening"}>Open the deal</button>
      {state instanceof Error && <p role="alert">{state.message}</p>}
    </form>
  );
}

/** Lists the user's own deals or, for support, those of the user in the query. Erasing a list shows it once more. */
function Deals({ isSupport }: { isSupport: boolean }) {
  const [method, setMethod] = useState("GET");
  const { value: deals = [], error } = useLoaded(method, () => api<Deal[]>(method, `deals?${query}`));
  const erase = () => confirm("Erase this user's list? The deals are kept.") && setMethod("DELETE");
  const search = (
    <form>
      <Field label="The user's email address" name="user" />
      <button>Show their deals</button>
    </form>
  );
  return (
    <>
      {isSupport ? search : <NewDeal />}
      {error && <p role="status">{error.message}</p>}
      {method === "DELETE" && !error && <p>These deals are no longer listed for the user, but still exist:</p>}
      {deals.map(({ id, title }) => (
        <a key={id} className="card" href={`?deal=${id}`}>{`${title} (${id})`}</a>
      ))}
      {isSupport && method === "GET" && deals.length > 0 && <button onClick={erase}>Erase the user's list</button>}
    </>
  );
}

/** Shows `children` once this browser is registered, until the user signs out in any tab or their session ends. */
function SignedIn({ children }: { children: ReactNode }) {
  const { isSignedOut, signOut, status, error } = useConnection();
  if (isSignedOut) return SIGN_IN;
  if (status === "opening") return <p>Loading…</p>;
  return (
    <>
      <nav>
        <a href="/">All deals</a> <button onClick={() => signOut().catch(alert)}>Sign out</button>
      </nav>
      {status === "failed" ? <p role="alert">{error?.message}</p> : children}
    </>
  );
}

function App() {
  const { value: me, error } = useLoaded("me", () => api<{ user?: string; isSupport: boolean }>("GET", "me"));
  if (!me?.user) return me ? SIGN_IN : <p>{error?.message ?? "Loading…"}</p>;
  const id = query.get("deal");
  return (
    <ConclaveProvider url="/conclave" user={`user:${me.user}`} logOut={logOut}>
      <SignedIn>{id ? <DealPage id={id} user={me.user} isSupport={me.isSupport} /> : <Deals {...me} />}</SignedIn>
    </ConclaveProvider>
  );
}

createRoot(document.querySelector("main")!).render(<App />);
