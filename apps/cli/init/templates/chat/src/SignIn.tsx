import { EmailInput, useClearedSelection } from "./parts.tsx";

const description = document.querySelector<HTMLMetaElement>("meta[name=description]")?.content;

/** The sign-in form for the stand-in login in worker/login.ts. */
export function SignIn() {
  useClearedSelection();
  return (
    <main className="sign-in">
      <form className="card" method="post" action="/api/login">
        <img src="/favicon.svg" alt="" width="40" height="40" />
        <h1>{document.title}</h1>
        <p className="quiet">{description}</p>
        <label>
          Email
          <EmailInput name="email" defaultValue="dana@example.org" autoComplete="email" />
        </label>
        <button className="primary">Sign in</button>
        <p className="note">This stand-in login accepts any email address, so it only runs on your machine.</p>
      </form>
    </main>
  );
}
