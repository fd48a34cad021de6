// Storage for backups: a local folder, or a bucket in R2 or another S3-compatible service.

import fs from "node:fs/promises";
import path from "node:path";
import { AwsClient } from "aws4fetch";
import { Failure, fetchWholeResponse, httpFailure, parseSecureUrl, withRetries } from "../shared/failure.mjs";
import { writePrivately } from "../shared/files.mjs";
import { APP } from "../shared/package_contents.mjs";

/**
 * @typedef {object} Store
 * @property {(name: string) => Promise<Buffer | undefined>} read Returns `undefined` if the file does not exist.
 * @property {(name: string, bytes: Buffer) => Promise<void>} write Resolves when the file is durable.
 */

/** Opens the backup location `place`, which is either a folder or `r2://BUCKET/PREFIX`. */
export function openStore(/** @type {string} */ place) {
  if (place.startsWith("r2://")) return openBucketStore(place.slice("r2://".length));
  if (place.includes("://")) throw new Failure(`"${place}" is neither a folder nor r2://BUCKET/PREFIX`);
  if (`${path.resolve(place)}${path.sep}`.startsWith(`${path.resolve(APP)}${path.sep}`)) {
    throw new Failure(`everything in ${APP}/ is public, so anyone could download the backup: choose another folder`);
  }
  return openFolderStore(place);
}

/** @returns {Store} */
function openFolderStore(/** @type {string} */ root) {
  return {
    read: (name) =>
      fs
        .readFile(path.join(root, name))
        .catch((error) => (error.code === "ENOENT" ? undefined : Promise.reject(error))),
    async write(name, bytes) {
      const file = path.join(root, name);
      await fs.mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
      writePrivately(file, bytes);
    },
  };
}

/** @returns {Store} */
function openBucketStore(/** @type {string} */ prefix) {
  const { R2_ENDPOINT: address, R2_ACCESS_KEY_ID: accessKeyId, R2_SECRET_ACCESS_KEY: secretAccessKey } = process.env;
  if (!address || !accessKeyId || !secretAccessKey) {
    throw new Failure(
      "to use a bucket, set the environment variables R2_ENDPOINT, R2_ACCESS_KEY_ID and R2_SECRET_ACCESS_KEY",
    );
  }
  const { origin } = parseSecureUrl(address, "R2_ENDPOINT");
  const client = new AwsClient({ accessKeyId, secretAccessKey, service: "s3" });
  /** @type {(method: string, name: string, bytes?: Buffer) => Promise<Buffer | undefined>} */
  const send = (method, name, bytes) =>
    withRetries(async () => {
      const key = `${prefix}/${name}`.split("/").filter(Boolean).map(encodeURIComponent).join("/");
      const { status, body } = await fetchWholeResponse(
        await client.sign(`${origin}/${key}`, { method, body: bytes && new Uint8Array(bytes) }),
      );
      if (status === 200) return body;
      if (status === 404 && method === "GET") return undefined;
      const reason = /<Message>(.*?)<\/Message>/.exec(body.toString())?.[1] ?? `HTTP ${status}`;
      throw httpFailure(status, `cannot ${bytes ? "write" : "read"} r2://${key}: ${reason}`);
    });
  return { read: (name) => send("GET", name), write: async (name, bytes) => void (await send("PUT", name, bytes)) };
}
