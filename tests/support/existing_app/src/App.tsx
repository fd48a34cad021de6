import { Listing } from "./Listing.tsx";

export function App({ user, seller }: { user: string; seller: string }) {
  return (
    <main>
      <Listing seller={seller} />
      <p>Signed in as {user}</p>
    </main>
  );
}
