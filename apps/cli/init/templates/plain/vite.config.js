import { defineConfig } from "vite";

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
  plugins: command === "serve" ? [await loadCloudflarePlugin()] : [],
  server: {
    host: "127.0.0.1",
    port: 8787,
    strictPort: true,
    // Vite serves every file in the project, so block those that contain keys or messages. Cloudflare's plugin also
    // blocks .dev.vars and .env.
    fs: { deny: ["**/.conclave/**", "**/backups/**", "*.db", "*.db-*", "history.jsonl"] },
  },
}));
