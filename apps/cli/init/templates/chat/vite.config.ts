import react from "@vitejs/plugin-react";
import { defineConfig, type Plugin } from "vite";

// The Content Security Policy. Without it, an injected script could use the device's key, and a site that frames this
// page could hijack clicks.
const POLICY =
  "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; object-src 'none'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

/**
 * A plugin that adds the Content Security Policy header to the built page. `npm run dev` has no policy, because hot
 * reloading needs inline scripts.
 */
const headers: Plugin = {
  name: "headers",
  generateBundle() {
    const source = `/*\n  Content-Security-Policy: ${POLICY}\n`;
    this.emitFile({ type: "asset", fileName: "_headers", source });
  },
};

/**
 * Loads Cloudflare's Vite plugin, and suppresses its warning that it ignores `build` in wrangler.jsonc, which is
 * intended.
 */
async function loadCloudflarePlugin() {
  const { warn } = console;
  const isAboutBuild = /using Vite:\s+- `build` which is not relevant.*\s*$/;
  console.warn = (...words) => void (isAboutBuild.test(String(words[0])) || warn(...words));
  return (await import("@cloudflare/vite-plugin")).cloudflare();
}

// `vite` runs the Worker alongside the page. `vite build` builds only the page: wrangler calls it and then bundles the
// Worker. Cloudflare's plugin takes longer to load than the page takes to build, so only the dev server loads it.
export default defineConfig(async ({ command }) => ({
  plugins: [react(), command === "serve" ? await loadCloudflarePlugin() : headers],
  server: {
    host: "127.0.0.1",
    port: 8787,
    strictPort: true,
    // Vite serves every file in the project, so block those that contain keys or messages. Cloudflare's plugin also
    // blocks .dev.vars and .env.
    fs: { deny: ["**/.conclave/**", "**/backups/**", "*.db", "*.db-*", "history.jsonl"] },
  },
  // Otherwise Vite would discover the service worker's imports only when it first runs, and would then reload the page.
  optimizeDeps: { entries: ["index.html", "src/service_worker.ts"] },
}));
