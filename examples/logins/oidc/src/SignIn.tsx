import { logIn } from "./login.ts";
import { Action } from "./parts.tsx";

/** Shown in every open tab once the user has signed out. */
export function SignIn() {
  return (
    <main className="sign-in">
      <Action className="primary" run={logIn}>
        Sign in
      </Action>
    </main>
  );
}
