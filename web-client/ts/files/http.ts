/**
 * Transfers encrypted files over plain HTTP, at `/files/<digest>` on this agent's own deployment. A transfer can be
 * slow, stall or fail, so this module reports progress, times out and retries. Start at `FileHttpClient`.
 *
 * URLs are never taken from a post or a response, so an attacker cannot make the client contact another server.
 * Requests carry no token and do not identify the agent (ATCH-027), but do use the HTTP options needed to get through a
 * proxy.
 */
import { ConclaveError } from "../rules/errors.js";
import type { HttpSettings } from "../backend/transport/http_options.js";
import { untimedFetch } from "../backend/transport/fetch_without_timeouts.js";
import { backoffDelayMs } from "../backend/transport/retry.js";
import { abortable, linkedController } from "../rules/util/abort.js";
import { describeError } from "../rules/util/foreign_error.js";
import { sleep, startTimer } from "../time/timer.js";
import type { Bytes } from "../rules/util/bytes.js";

const ATTEMPTS_MAX = 3;
/** How long a transfer may go without progress before it times out (ATCH-070). */
const IDLE_TIMEOUT_MS = 60_000;
/**
 * The minimum upload speed assumed for the timeout. An upload can progress invisibly, in buffers or inside `fetch`, so
 * its timeout is extended by the time that its bytes would take at this speed.
 */
const UPLOAD_BYTES_PER_MS_MIN = 32;
/** The chunk size of a streamed upload, and therefore the granularity of its progress reports. */
const CHUNK_BYTES = 64 << 10;

type HeaderFields = Readonly<Record<string, string>>;

/** The abort signal and progress callback of one upload or download. */
export interface TransferContext {
  readonly signal: AbortSignal;
  /** Called with the number of bytes transferred so far in the current attempt. */
  readonly onBytes: (bytes: number) => void;
}

interface ResponseStatus {
  readonly status: number;
  readonly retryAfter: string | null;
}

const toResponseStatus = ({ status, headers }: Response): ResponseStatus => ({
  status,
  retryAfter: headers.get("retry-after"),
});

export class FileHttpClient {
  readonly #url: string;
  readonly #http: HttpSettings;
  readonly #isBrowser: boolean;

  constructor(url: string, http: HttpSettings, isBrowser: boolean) {
    this.#url = url;
    this.#http = http;
    this.#isBrowser = isBrowser;
  }

  /**
   * Uploads a ciphertext, with retries, and resolves once the deployment has stored it. `authorize` returns the headers
   * that authorise one attempt.
   *
   * @throws {@link ConclaveError}, the errors of `authorize`, or the signal's reason.
   */
  put(digest: string, sealed: Bytes, authorize: () => Promise<HeaderFields>, transfer: TransferContext): Promise<void> {
    return withRetries(transfer.signal, async () => {
      const headers = await authorize();
      const idleTimeoutMs = IDLE_TIMEOUT_MS + sealed.length / UPLOAD_BYTES_PER_MS_MIN;
      const result = await this.#withIdleTimeout(transfer, idleTimeoutMs, (watched) =>
        this.#send(digest, headers, sealed, watched),
      );
      // 412 means that an earlier attempt has already stored the file (ATCH-025).
      if (result.status !== 201 && result.status !== 412) throw transferError(result, "upload");
    });
  }

  /**
   * Downloads a ciphertext, with retries. Fails if the deployment serves more than `length` bytes (ATCH-056).
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  get(digest: string, length: number, transfer: TransferContext): Promise<Bytes> {
    const read = async ({ signal, onBytes }: TransferContext): Promise<Bytes> => {
      const response = await this.#fetch(digest, { signal });
      if (response.status !== 200) throw transferError(toResponseStatus(response), "download");
      const bytes = new Uint8Array(length);
      const reader = response.body?.getReader();
      for (let filled = 0; ; onBytes(filled)) {
        const chunk = (await reader?.read())?.value;
        if (chunk === undefined) return bytes.subarray(0, filled);
        if (filled + chunk.length > length)
          throw new ConclaveError("invalid-file", "the deployment served more bytes than the post declares");
        bytes.set(chunk, filled);
        filled += chunk.length;
      }
    };
    return withRetries(transfer.signal, () => this.#withIdleTimeout(transfer, IDLE_TIMEOUT_MS, read));
  }

  /** Runs one request, and aborts it after `idleTimeoutMs` without progress. */
  async #withIdleTimeout<T>(
    transfer: TransferContext,
    idleTimeoutMs: number,
    run: (watched: TransferContext) => Promise<T>,
  ): Promise<T> {
    const request = linkedController(transfer.signal);
    const resetTimer = () => startTimer(() => request.abort(new Error("the transfer stalled")), idleTimeoutMs);
    let disarm = resetTimer();
    const onBytes = (bytes: number): void => {
      if (request.signal.aborted) return;
      disarm();
      disarm = resetTimer();
      transfer.onBytes(bytes);
    };
    try {
      return await abortable(run({ signal: request.signal, onBytes }), request.signal);
    } catch (cause) {
      transfer.signal.throwIfAborted();
      if (cause instanceof ConclaveError) throw cause;
      const reason = describeError(cause, Object.values(this.#http.headers ?? {}));
      throw new ConclaveError("network-unavailable", `the file was not transferred: ${reason}`, { retryable: true });
    } finally {
      disarm();
      // Release the connection if the response body has not been read.
      request.abort();
    }
  }

  /**
   * Sends one upload request, with progress reports where possible. `fetch` reports no upload progress unless the body
   * is a stream, which browsers support only over HTTP/2, so browsers use `XMLHttpRequest` if they can.
   */
  async #send(
    digest: string,
    headers: HeaderFields,
    sealed: Bytes,
    transfer: TransferContext,
  ): Promise<ResponseStatus> {
    const { fetch, headers: own, credentials } = this.#http;
    // `XMLHttpRequest` cannot omit cookies, and would forward the caller's headers on a redirect.
    if (this.#isBrowser && "XMLHttpRequest" in globalThis && (fetch ?? own) === undefined && credentials !== "omit")
      return putByXhr(`${this.#url}/files/${digest}`, headers, sealed, credentials === "include", transfer);
    const body =
      this.#isBrowser || fetch !== undefined
        ? { body: sealed }
        : { body: toProgressStream(sealed, transfer), duplex: "half" };
    return toResponseStatus(await this.#fetch(digest, { method: "PUT", signal: transfer.signal, ...body }, headers));
  }

  #fetch(digest: string, init: RequestInit, headers?: HeaderFields): Promise<Response> {
    // Destructure `fetch`, because browsers throw if it is called as a method of another object.
    const { fetch: send = untimedFetch, credentials, headers: own } = this.#http;
    const common = { headers: { ...own, ...headers }, credentials, redirect: "manual" } as const;
    return send(`${this.#url}/files/${digest}`, { ...init, ...common });
  }
}

async function withRetries<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  for (let failures = 1; ; failures += 1) {
    try {
      return await attempt();
    } catch (thrown) {
      const isPassing = thrown instanceof ConclaveError && thrown.code === "network-unavailable";
      if (!isPassing || failures === ATTEMPTS_MAX) throw thrown;
      await sleep(backoffDelayMs(failures), signal);
      signal.throwIfAborted();
    }
  }
}

function toProgressStream(bytes: Bytes, { onBytes }: TransferContext): ReadableStream<Uint8Array> {
  let sent = 0;
  return new ReadableStream({
    pull(output) {
      if (sent >= bytes.length) return output.close();
      onBytes(sent);
      output.enqueue(bytes.slice(sent, (sent += CHUNK_BYTES)));
    },
  });
}

function putByXhr(
  url: string,
  headers: HeaderFields,
  body: Bytes,
  withCredentials: boolean,
  transfer: TransferContext,
) {
  return new Promise<ResponseStatus>((resolve, reject) => {
    transfer.signal.throwIfAborted();
    const request = new XMLHttpRequest();
    request.open("PUT", url);
    request.withCredentials = withCredentials;
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    request.upload.onprogress = ({ loaded }) => transfer.onBytes(loaded);
    request.onload = () => resolve({ status: request.status, retryAfter: request.getResponseHeader("retry-after") });
    request.onerror = request.onabort = () => reject(new Error("the connection failed"));
    transfer.signal.addEventListener("abort", () => request.abort());
    request.send(body);
  });
}

function transferError({ status, retryAfter }: ResponseStatus, what: "upload" | "download"): ConclaveError {
  const rejected = `the ${what} was refused with HTTP status ${status}`;
  if (what === "download" && (status === 404 || status === 410))
    return new ConclaveError(
      "not-found",
      "the deployment does not have this file: it has expired, or was never uploaded",
    );
  if (status === 501) return new ConclaveError("unimplemented", "this deployment does not store files");
  if (status === 413) return new ConclaveError("too-large", `${rejected}: a proxy limits the size of requests`);
  if (status === 401 || status === 403) return new ConclaveError("unauthenticated", rejected);
  if (status !== 429) return new ConclaveError("network-unavailable", rejected, { retryable: true });
  return new ConclaveError("resource-exhausted", `${rejected}; retry in ${Number(retryAfter) || 1} s`, {
    retryable: true,
  });
}
