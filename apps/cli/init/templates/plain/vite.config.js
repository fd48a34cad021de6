import { cloudflare } from "@cloudflare/vite-plugin";
import { defineConfig } from "vite";

// `vite` runs the Worker beside the page. `vite build` builds only the page: wrangler calls it, and then bundles the Worker.
export default defineConfig(({ command }) => ({
  plugins: command === "serve" ? [cloudflare()] : [],
  server: { host: "127.0.0.1", port: 8787, strictPort: true },
}));
