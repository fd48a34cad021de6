/** The bindings and variables from wrangler.jsonc, and the secret that the Worker shares with the app's server. */
interface Env {
  Witness: DurableObjectNamespace<import("./witness").Witness>;
  EVIDENCE: R2Bucket;
  RECORDS_URL: string;
  WORKER_SECRET?: string;
}
