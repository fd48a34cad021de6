declare namespace Cloudflare {
  /** The model's settings, from .dev.vars on your machine. See README.md. */
  interface Env {
    /** The base URL of an OpenAI-compatible API, which usually ends in `/v1`. */
    MODEL_URL?: string;
    MODEL_NAME?: string;
    /** A secret. A local model needs none. */
    MODEL_API_KEY?: string;
  }
}
