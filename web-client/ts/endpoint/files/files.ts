/**
 * Attaches and downloads files (decision 0064). A file is too large to fit in a post, so it is encrypted and uploaded
 * separately, and the post carries its digest and key. Start at `FileTransfers.attach`.
 *
 * The calling tab does the transfer, except for the outbox's files. Only `CreateUpload`, which requests permission to
 * upload, goes through the tab that runs the agent, because only that tab can prove the agent's identity.
 */
import { FILE_BYTES_MAX } from "../../rules/content/field_validators.js";
import { type FilePart, readFiles } from "../../rules/content/read.js";
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import { fileMetadata } from "../../rules/content/file_metadata.js";
import { waitForCloseError } from "../close_error.js";
import { browser } from "../../hosts/browser/browser.js";
import type { StorageHost } from "../../hosts/host.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Connection } from "../../backend/transport/connection.js";
import type { ContentPart } from "../../rules/types.js";
import { abortable, linkedController } from "../../rules/util/abort.js";
import { isBlob } from "../../rules/util/type_guards.js";
import { FileStore } from "../../files/file_store.js";
import { FileHttpClient, type TransferContext } from "../../files/http.js";
import { type SealedFile, toSealedFile } from "../../files/rules/file_records.js";
import { matchesDigest, seal, sealAndStore, toContentPart, unseal, unsealStored } from "../../files/sealing.js";
import { Semaphore } from "../../rules/util/semaphore.js";
import type { Bytes } from "../../rules/util/bytes.js";

/**
 * The progress of an upload or download. `bytes` never decreases, so reports pause until a retry has caught up.
 * @inline
 */
export interface FileProgress {
  readonly bytes: number;
  /** The size of the file, in bytes. In the final report, `bytes` equals `total`. */
  readonly total: number;
}

/** Options for downloading a file. */
export interface DownloadOptions {
  /** Aborts the transfer. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called as bytes are transferred. If it throws, the transfer fails with that error.
   *
   * An upload reports only its completion in a service worker, or if the endpoint was opened with a custom `fetch`. In
   * a browser, the `headers` and `credentials: "omit"` options have the same effect.
   */
  readonly onProgress?: ((progress: FileProgress) => void) | undefined;
}

/** Options for attaching a file. */
export interface AttachOptions extends DownloadOptions {
  /**
   * The file name that the members see, 1 to 255 characters long. Defaults to the `safeFileName` of a `File`, and to
   * `file` otherwise.
   */
  readonly name?: string | undefined;
}

/**
 * The maximum number of concurrent transfers. More would only compete for the same bandwidth and use more memory, and
 * the deployment would reject some of them.
 */
const CONCURRENT_TRANSFERS_MAX = 4;

/** The size above which a page has the store owner encrypt and decrypt a file in its database. */
const PAGE_BYTES_MAX = 1 << 20;

function sizeOf(blob: Blob): number {
  if (!isBlob(blob)) throw invalidOptionsError("the file is not a `Blob`: use `new Blob([bytes])`");
  return blob.size;
}

/**
 * Runs one tab's uploads and downloads for one agent.
 *
 * @internal
 */
export class FileTransfers {
  readonly #client: EndpointClient;
  readonly #http: FileHttpClient;
  readonly #files: FileStore;
  readonly #semaphore: Semaphore;
  /** The size of the largest file that this tab seals or unseals by itself in the database. */
  readonly #ownBytesMax: number;
  /** Aborts when the endpoint has ended. */
  readonly #lifetime = new AbortController();

  constructor(host: StorageHost, store: string, client: EndpointClient, connection: Connection) {
    this.#client = client;
    this.#http = new FileHttpClient(connection.url, connection.http, host === browser);
    this.#files = new FileStore(host, store, this.#lifetime.signal);
    // A Durable Object has the memory for only one file of the largest size.
    this.#semaphore = new Semaphore(host.lazy ? 1 : CONCURRENT_TRANSFERS_MAX);
    this.#ownBytesMax = host === browser ? PAGE_BYTES_MAX : Infinity;
    void waitForCloseError(client).then((error) => this.#lifetime.abort(error));
  }

  /** Encrypts and uploads a file, and returns the content part that refers to it. Implements `Endpoint.attach`. */
  async attach(blob: Blob, options: AttachOptions): Promise<ContentPart> {
    return this.#transfer(sizeOf(blob), options, async (transfer) => {
      const { part, file, sealed } = await seal(blob, options.name);
      const authorize = () => this.#client.call("createUpload", [file.digest, file.length], transfer.signal);
      await this.#http.put(file.digest, sealed, authorize, transfer);
      await this.#keepIfRoom(file, sealed);
      return part;
    });
  }

  /** Encrypts a file and stores it for the outbox to upload. Returns the content part that refers to it. */
  async storeForOutbox(blob: Blob): Promise<ContentPart> {
    return this.#transfer(sizeOf(blob), {}, () =>
      blob.size > this.#ownBytesMax
        ? this.#client.call("sealFile", [blob, fileMetadata(blob).name])
        : sealAndStore(this.#files, blob),
    );
  }

  /** Reads a file from the store or the deployment, verifies it and decrypts it. Implements `Endpoint.download`. */
  async download(given: FilePart, options: DownloadOptions, copy: "keep" | "discard" = "keep"): Promise<Blob> {
    const [file] = readFiles([toContentPart(Object(given) as FilePart)]);
    if (file === undefined) throw invalidOptionsError("expected a file returned by `readFiles`");
    return this.#transfer(file.size, options, async (transfer) => {
      const stored = await (file.size > this.#ownBytesMax
        ? this.#client.call("unsealFile", [file], transfer.signal)
        : unsealStored(this.#files, file, this.#client.log.failureHandler("reading a stored file")));
      if (stored !== undefined) return stored;
      const wanted = toSealedFile(file);
      const sealed = await this.#http.get(wanted.digest, wanted.length, transfer);
      if (!(await matchesDigest(sealed, wanted)))
        throw new ConclaveError("invalid-file", "the deployment served a file that does not match the post");
      if (copy === "keep") await this.#keepIfRoom(wanted, sealed);
      return unseal(sealed, file);
    });
  }

  /** Deletes the files with these digests, whatever cites them. */
  erase(digests: ReadonlySet<string>): Promise<void> {
    return this.#files.delete(digests);
  }

  /** Stores a file that has been transferred. Never rejects, because the transfer has succeeded. */
  async #keepIfRoom(file: SealedFile, sealed: Bytes): Promise<void> {
    const keep = async (): Promise<void> => {
      if (this.#client.isReadOnly || !(await this.#files.hasRoomFor(file.length))) return;
      await this.#files.write({ ...file, state: "requested" }, sealed);
      await this.#client.call("noteFiles", [[file.digest]]);
    };
    await keep().catch(this.#client.log.failureHandler("storing a file"));
  }

  /** Runs a transfer until it finishes, the caller aborts it, or the endpoint closes. */
  async #transfer<T>(
    total: number,
    options: DownloadOptions,
    run: (transfer: TransferContext) => Promise<T>,
  ): Promise<T> {
    if (total > FILE_BYTES_MAX)
      throw new ConclaveError("too-large", `the file is ${total} bytes, but the limit is ${FILE_BYTES_MAX}`);
    const { onProgress } = options;
    if (onProgress !== undefined && typeof onProgress !== "function")
      throw invalidOptionsError("`onProgress` is not a function");
    const running = linkedController(options.signal, this.#lifetime.signal);
    const { signal } = running;
    let reported = 0;
    const onBytes = (bytes: number): void => {
      // A retry starts again from 0, and the full size is reported only after the transfer has succeeded.
      if (bytes <= reported || bytes >= total) return;
      reported = bytes;
      try {
        onProgress?.({ bytes, total });
      } catch (thrown) {
        running.abort(thrown);
      }
    };
    try {
      const result = await abortable(
        this.#semaphore.run(signal, () => run({ signal, onBytes })),
        signal,
      );
      onProgress?.({ bytes: total, total });
      return result;
    } finally {
      running.abort();
    }
  }
}
