import { defineConfig } from "vite";

// `vite` runs the Worker beside the page. `vite build` builds only the page: wrangler calls it, and then bundles the Worker.
// Cloudflare's plugin takes longer to load than the page takes to build, so only `vite` loads it.
export default defineConfig(async ({ command }) => ({
  plugins: command === "serve" ? [(await import("@cloudflare/vite-plugin")).cloudflare()] : [],
  server: { host: "127.0.0.1", port: 8787, strictPort: true },
}));
