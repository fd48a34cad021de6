import react from "@vitejs/plugin-react";
import { defineConfig, type Plugin } from "vite";

// An injected script could use the device's key, and a site that frames this page could steal a click.
const POLICY =
  "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; object-src 'none'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

/** Adds the built page's headers. Hot reloading needs inline scripts, so `npm run dev` has no policy. */
const headers: Plugin = {
  name: "headers",
  generateBundle() {
    const source = `/*\n  Content-Security-Policy: ${POLICY}\n`;
    this.emitFile({ type: "asset", fileName: "_headers", source });
  },
};

/** Cloudflare's plugin warns that it ignores `build` in wrangler.jsonc. That is intended, so this drops that one warning. */
async function cloudflare() {
  const { warn } = console;
  const isAboutBuild = /using Vite:\s+- `build` which is not relevant.*\s*$/;
  console.warn = (...words) => void (isAboutBuild.test(String(words[0])) || warn(...words));
  return (await import("@cloudflare/vite-plugin")).cloudflare();
}

// `vite` runs the Worker beside the page. `vite build` builds only the page: wrangler calls it, and then bundles the Worker.
// Cloudflare's plugin takes longer to load than the page takes to build, so only `vite` loads it.
export default defineConfig(async ({ command }) => ({
  plugins: [react(), command === "serve" ? await cloudflare() : headers],
  server: {
    host: "127.0.0.1",
    port: 8787,
    strictPort: true,
    // Vite serves every file of the project, and these have keys or messages. Cloudflare's plugin adds .dev.vars and .env.
    fs: { deny: ["**/.conclave/**", "**/backups/**", "*.db", "*.db-*", "history.jsonl"] },
  },
  // Vite would find the service worker's imports only when it first runs, and then reload the page.
  optimizeDeps: { entries: ["index.html", "src/service_worker.ts"] },
}));
