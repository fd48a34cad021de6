// A preload script that sends a command's requests for the mock's workers.dev addresses to the mock itself. See
// cloudflare.mjs.

const realFetch = globalThis.fetch;

globalThis.fetch = (input, init) => {
  const { hostname, pathname } = new URL(input instanceof Request ? input.url : input);
  if (!hostname.endsWith(".workers.dev")) return realFetch(input, init);
  const url = `${process.env.CLOUDFLARE_API_BASE_URL}/workers.dev${pathname}`;
  return realFetch(input instanceof Request ? new Request(url, input) : url, init);
};
