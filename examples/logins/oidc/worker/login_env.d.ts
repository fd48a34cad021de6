declare namespace Cloudflare {
  interface Env {
    CONCLAVE_AUTH_JWKS_URL: string;
    CONCLAVE_AUTH_ISSUERS: string;
    CONCLAVE_AUTH_AUDIENCES: string;
  }
}
