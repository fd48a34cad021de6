// Asks a backend that has just been deployed for its Registry's key.

import { DeploymentClient } from "../operate/deployment_client.mjs";
import { Failure, TemporaryFailure, UsageFailure, errorMessage, withRetries } from "../shared/failure.mjs";
import { REJECTS_TOKEN } from "../shared/secrets.mjs";
import { quoteUntrusted } from "../shared/terminal.mjs";
import { isKey } from "./key_file.mjs";

/**
 * Returns the Registry's first key, from the first of `urls` that serves the deployment `identifier`. Retries for a few
 * seconds, because a new address or version takes time to reach all of Cloudflare's servers.
 * @param {string[]} urls @param {string} identifier @param {string | undefined} token The operator token.
 */
export async function fetchRegistryKey(urls, identifier, token) {
  if (!token) throw new Failure("its operator token is not saved here; set CONCLAVE_OPERATOR_TOKEN");
  if (urls.length === 0) throw new Failure("wrangler did not report its address; pass the backend's address as --url");
  return withRetries(async () => {
    const errors = [];
    for (const url of urls) {
      try {
        return await requestKey(url, identifier, token);
      } catch (error) {
        errors.push(error);
      }
    }
    const message = errors.map(errorMessage).join("\n");
    if (errors.every(isPermanent)) throw new Failure(message);
    throw new TemporaryFailure(`${message}\nIf the backend has another address or prefix, pass it as --url`);
  });
}

/** @param {string} url @param {string} identifier @param {string} token */
async function requestKey(url, identifier, token) {
  const status = await new DeploymentClient(url, token).call("status");
  if (status.identifier !== identifier)
    throw new UsageFailure(`${url} serves the deployment ${quoteUntrusted(status.identifier)}, not "${identifier}"`);
  const key = status.registry?.firstKey;
  if (key && isKey(key)) return key;
  throw new Failure(`the Registry at ${url} did not report its key; run \`npx conclave operate status\` to see why`);
}

function isPermanent(/** @type {unknown} */ error) {
  return error instanceof UsageFailure || errorMessage(error).endsWith(REJECTS_TOKEN);
}
