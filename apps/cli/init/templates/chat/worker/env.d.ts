declare namespace Cloudflare {
  /** What the app's own code uses from wrangler.jsonc and .dev.vars. */
  interface Env {
    Assistant: DurableObjectNamespace<import("./assistant.ts").Assistant>;
    CONCLAVE_OPERATOR_TOKEN?: string;
    STAND_IN_LOGIN?: string;
  }
}

type Env = Cloudflare.Env;
