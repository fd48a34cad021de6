import { defineConfig } from "vite";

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
  plugins: command === "serve" ? [await cloudflare()] : [],
  server: {
    host: "127.0.0.1",
    port: 8787,
    strictPort: true,
    // Vite serves every file of the project, and these have keys or messages. Cloudflare's plugin adds .dev.vars and .env.
    fs: { deny: ["**/.conclave/**", "**/backups/**", "*.db", "*.db-*", "history.jsonl"] },
  },
}));
