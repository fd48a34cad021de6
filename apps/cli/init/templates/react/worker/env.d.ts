declare namespace Cloudflare {
  /** What the app's own code uses from wrangler.jsonc and .dev.vars. */
  interface Env {
    Shop: DurableObjectNamespace<import("./shop.ts").Shop>;
    STAND_IN_LOGIN?: string;
  }
}

type Env = Cloudflare.Env;
