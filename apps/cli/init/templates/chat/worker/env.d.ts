declare namespace Cloudflare {
  /** The bindings and variables from wrangler.jsonc and .dev.vars that the app's own code uses. */
  interface Env {
    Assistant: DurableObjectNamespace<import("./assistant.ts").Assistant>;
    CONCLAVE_OPERATOR_TOKEN?: string;
    STAND_IN_LOGIN?: string;
  }
}

type Env = Cloudflare.Env;

declare module "*.wasm" {
  const module: WebAssembly.Module;
  export default module;
}
