declare namespace Cloudflare {
  /** What the app's own code uses from wrangler.jsonc and .dev.vars. */
  interface Env {
    Shop: DurableObjectNamespace<import("./shop.ts").Shop>;
    APPROVALS_SECRET?: string;
    APPROVALS_CALLBACK?: string;
    CONCLAVE_OPERATOR_TOKEN?: string;
    OrderRate: RateLimit;
    STAND_IN_LOGIN?: string;
  }
}

type Env = Cloudflare.Env;
