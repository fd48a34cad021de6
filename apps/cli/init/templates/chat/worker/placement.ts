import { withPlacement } from "@conclave/client/cloudflare";

/** The assistant's namespace, in your `CONCLAVE_JURISDICTION`. `env.Assistant` itself would reach another object. */
export const assistants = (env: Env) => withPlacement(env.Assistant, env);
