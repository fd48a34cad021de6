/** The bindings of wrangler.jsonc, and the variables of .dev.vars. */
interface Env extends Cloudflare.Env {}

declare namespace Cloudflare {
  type ConclaveEnv = import("conclave/worker").ConclaveEnv;

  interface Env extends ConclaveEnv {
    Shop: DurableObjectNamespace<import("./shop.ts").Shop>;
    STAND_IN_LOGIN?: string;
  }
}
