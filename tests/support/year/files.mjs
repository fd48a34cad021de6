// @ts-nocheck
// Simulates where encrypted files are kept: the deployment's bucket, and a device's disk.

import { MemoryDatabase } from "../../../web-client/ts/hosts/memory_database.ts";
import { readFiles } from "../../../web-client/ts/rules/content/read.ts";
import { ConclaveError } from "../../../web-client/ts/rules/errors.ts";
import { abortable } from "../../../web-client/ts/rules/util/abort.ts";

export class SimulatedBucket {
  /** The ciphertexts by digest. */
  stored = new Map();
  /** The digests of all uploads and downloads that have started, in order. */
  uploads = [];
  downloads = [];
  /** Called at the end of each upload, which fails if this throws, and waits if it returns a promise. */
  onUpload = () => undefined;
  /** Called at the start of each download by a store owner, which waits if this returns a promise. */
  onDownload = () => undefined;
  /** Called before an upload is allowed, which it is not if this throws. */
  authorize = () => ({});

  /** Returns a stand-in for the store owner's `FileHttpClient`. */
  httpClient(engine) {
    return {
      put: async (digest, sealed, authorize, { signal }) => {
        await authorize();
        this.uploads.push(digest);
        await abortable(
          engine.roundTrip(() => this.onUpload(digest)),
          signal,
        );
        this.stored.set(digest, sealed);
      },
      get: async (digest, _length, { signal }) => {
        this.downloads.push(digest);
        await abortable(Promise.resolve(this.onDownload()), signal);
        const sealed = await engine.roundTrip(() => this.stored.get(digest));
        if (sealed === undefined) throw new ConclaveError("not-found", "the deployment does not have the file");
        return sealed;
      },
    };
  }

  /** Returns the connection through which a tab downloads files. */
  connection() {
    const fetch = async (url) => {
      const sealed = this.stored.get(String(url).split("/").at(-1));
      return new Response(sealed ?? null, { status: sealed ? 200 : 404 });
    };
    return { url: "https://deployment.test", http: { fetch, headers: [] } };
  }
}

export class SimulatedDisk {
  /** Whether writes fail, as they do when the browser's storage is full. */
  isFull = false;
  quota = null;
  /** The database of the files, once it has been created. */
  files;

  checkRoom() {
    if (this.isFull) throw new ConclaveError("quota-exceeded", "the storage is full");
  }

  /** Returns the part of a `StorageHost` that a `FileStore` uses. */
  host(isObject = false) {
    const guarded = () => ({
      tables: this.files.tables,
      close: () => undefined,
      transact: (isWrite, tables, lookups, decide) =>
        this.files.transact(isWrite, tables, lookups, (found) => {
          const changes = decide(found);
          if (changes?.some(([, [, part], value]) => typeof part === "number" && value)) this.checkRoom();
          return changes;
        }),
    });
    return {
      ...(isObject && { lazy: {} }),
      usage: async () => ({ usage: null, quota: this.quota }),
      existing: async () => this.files && guarded(),
      upgrade: async (_name, version, tables) => {
        this.files ??= new MemoryDatabase().upgrade(version, tables, []);
        return guarded();
      },
    };
  }

  /** Returns the digests of the files whose bytes are on the disk. */
  async digests() {
    let rows = [];
    await this.files?.transact(false, ["files"], [["files", "below", [], 1e6]], ([found]) => void (rows = found));
    return rows.flatMap(([[digest, piece]]) => (piece === 0 ? digest : []));
  }
}

/** Returns the rows that `src/endpoint/file_citations.rs` writes when a post is certified. */
export function citationRows({ address, author, hash, content }) {
  const files = readFiles(JSON.parse(content)).map(({ digest, size }) => [digest, size]);
  if (files.length === 0) return [];
  const citation = Buffer.from(JSON.stringify({ version: 1, conversationId: address, files }));
  return [
    ["local", ["files-by-post", address, author, hash], citation],
    ...files.map(([digest]) => ["local", ["files-by-digest", digest, address], Buffer.from("1")]),
  ];
}
