const description = document.querySelector<HTMLMetaElement>("meta[name=description]")?.content;

/** The sign-in form for the stand-in login in worker/login.ts. */
export function SignIn() {
  return (
    <main className="sign-in">
      <form className="card" method="post" action="/api/login">
        <img src="/favicon.svg" alt="" width="40" height="40" />
        <h1>{document.title}</h1>
        <p className="quiet">{description}</p>
        <label>
          Email
          <input name="email" type="email" defaultValue="dana@example.org" autoComplete="email" required />
        </label>
        <button className="primary">Sign in</button>
        <p className="note">This login is a stand-in. It believes any address, so it runs only on your machine.</p>
      </form>
    </main>
  );
}
