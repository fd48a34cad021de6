// Storage for backups: a local folder, or a bucket in R2 or another S3-compatible service.

import { createReadStream } from "node:fs";
import fs from "node:fs/promises";
import path from "node:path";
import { AwsClient } from "aws4fetch";
import {
  Failure,
  MIB,
  RESPONSE_BYTES_MAX,
  TooLargeFailure,
  fetchWholeResponse,
  httpFailure,
  parseSecureUrl,
  withRetries,
} from "../shared/failure.mjs";
import { writePrivately } from "../shared/files.mjs";
import { APP } from "../shared/package_contents.mjs";
import { readAtMost } from "../shared/read_at_most.mjs";

/** The maximum size of a manifest, which is enough for the checksums of more than 1.5 million pages. */
const MANIFEST_BYTES_MAX = 128 * MIB;

/** Returns the maximum size of a backup's file. A page arrives in one response, so it has the same limit. */
const bytesMaxOf = (/** @type {string} */ name) =>
  name.startsWith("manifest.") ? MANIFEST_BYTES_MAX : RESPONSE_BYTES_MAX;

/** Throws if `bytes` could not be read back, so that such a backup fails when it is made. */
function checkWritable(/** @type {string} */ name, /** @type {Buffer} */ bytes) {
  if (bytes.length > bytesMaxOf(name)) throw new TooLargeFailure(name, bytesMaxOf(name), "it could not be restored");
}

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
      readFile(path.join(root, name), bytesMaxOf(name)).catch((error) => {
        if (error.code === "ENOENT") return undefined;
        if (error.code !== "ENOTDIR") throw error;
        throw new Failure(`${path.join(root, path.dirname(name))} is not a folder; a backup is a folder of files`);
      }),
    async write(name, bytes) {
      checkWritable(name, bytes);
      const file = path.join(root, name);
      await fs.mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
      writePrivately(file, bytes);
    },
  };
}

async function readFile(/** @type {string} */ file, /** @type {number} */ bytesMax) {
  const bytes = await readAtMost(createReadStream(file, { highWaterMark: MIB }), bytesMax);
  if (bytes === undefined) throw new TooLargeFailure(file, bytesMax, "the backup is damaged, so use another copy");
  return bytes;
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
        bytesMaxOf(name),
      );
      if (status === 200) return body;
      if (status === 404 && method === "GET") return undefined;
      const reason = /<Message>(.*?)<\/Message>/.exec(body.toString())?.[1] ?? `HTTP ${status}`;
      throw httpFailure(status, `cannot ${bytes ? "write" : "read"} r2://${key}: ${reason}`);
    });
  return {
    read: (name) => send("GET", name),
    async write(name, bytes) {
      checkWritable(name, bytes);
      await send("PUT", name, bytes);
    },
  };
}
