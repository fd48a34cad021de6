// Type declarations for the parts of Cloudflare's runtime that this folder and the API reference need. This file is not
// published, because apps use the runtime's own types.

declare module "cloudflare:workers" {
  export abstract class DurableObject<Env = unknown> {
    /** @internal Omitted from the generated API reference, because apps see the real type. */
    protected ctx: {
      readonly id: { readonly name?: string; toString(): string };
      readonly exports?: object;
      readonly storage: import("../hosts/durable_object/storage.js").ObjectStorage;
    };
    protected env: Env;
    /** @internal */
    constructor(ctx: unknown, env: Env);
  }

  export abstract class WorkerEntrypoint {}
}

declare module "*_bg.wasm" {
  const compiled: WebAssembly.Module;
  export default compiled;
}
