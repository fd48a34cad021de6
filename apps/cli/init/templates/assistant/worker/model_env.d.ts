declare namespace Cloudflare {
  /** The model's settings, from .dev.vars on your machine. See README.md. */
  interface Env {
    /** The base URL of an OpenAI-compatible API, which usually ends in `/v1`. */
    MODEL_URL?: string;
    MODEL_NAME?: string;
    /** The provider's API key, which is a secret. A local model does not need one. */
    MODEL_API_KEY?: string;
  }
}
