export function Listing({ seller }: { seller: string }) {
  return <h1>A bicycle from {seller}, 120 EUR</h1>;
}
