import { Listing } from "./Listing.tsx";
import { logOut, reload } from "./session.ts";

export function App({ user, seller }: { user: string; seller: string }) {
  return (
    <main>
      <Listing seller={seller} />
      <p>Signed in as {user}</p>
      <button onClick={() => logOut().then(reload, alert)}>Sign out</button>
    </main>
  );
}
