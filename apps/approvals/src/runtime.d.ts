// The parts of Cloudflare's runtime that this package and the client's declarations import. This file is not in the package: an app has the runtime's own types.

declare module "cloudflare:workers" {
  export const env: Readonly<Record<string, unknown>>;

  export abstract class DurableObject<Env> {
    protected env: Env;
  }
}
