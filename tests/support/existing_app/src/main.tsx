import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";

const user: string | null = await (await fetch("/api/me")).json();

const signIn = (
  <form method="post" action="/api/login">
    <label>
      Name <input name="user" />
    </label>
    <button>Sign in</button>
  </form>
);

createRoot(document.getElementById("root")!).render(
  <StrictMode>{user === null ? signIn : <App user={user} seller="ben" />}</StrictMode>,
);
