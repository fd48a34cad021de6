import type { createAuthClient } from "better-auth/react";
import { useState } from "react";
import { useClearedSelection } from "./parts.tsx";

export function SignIn({ auth }: { auth: Pick<ReturnType<typeof createAuthClient>, "signIn" | "signUp"> }) {
  const [problem, setProblem] = useState<string>();
  useClearedSelection();

  async function submit(form: FormData, isNew = false) {
    const fields = { email: String(form.get("email")), password: String(form.get("password")) };
    const { error } = await (isNew ? auth.signUp.email({ ...fields, name: fields.email }) : auth.signIn.email(fields));
    setProblem(error?.message);
  }

  return (
    <main className="sign-in">
      <form className="card" action={(form) => submit(form)}>
        <label>
          Email
          <input name="email" type="email" autoComplete="email" required />
        </label>
        <label>
          Password
          <input name="password" type="password" autoComplete="current-password" required />
        </label>
        <button className="primary">Sign in</button>
        <button formAction={(form) => submit(form, true)}>Create an account</button>
        {problem && <p role="alert">{problem}</p>}
      </form>
    </main>
  );
}
