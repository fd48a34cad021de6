/** Downloads and stores one file for a page, if its author is trusted and the budgets allow it (decision 0064). */
import { hasCode } from "../rules/errors.js";
import { knownAgents } from "../rules/known_agents.js";
import type { Address, Party } from "../rules/types.js";
import { LIST_AGE_MS_MAX } from "../rules/users/device_list.js";
import { linkedController } from "../rules/util/abort.js";
import type { OwnedStore } from "../store/owned_store.js";
import type { AuthorChecker } from "../users/author_checker.js";
import type { FileSource } from "./citations.js";
import type { FileLedger } from "./file_ledger.js";
import type { FileStore } from "./file_store.js";
import type { FileHttpClient } from "./http.js";
import {
  AUTHOR_BYTES_MAX,
  chargeOf,
  type FileCharge,
  fileId,
  isWanted,
  SAVE_DATA_BYTES,
  type SealedFile,
} from "./rules/file_records.js";
import { matchesDigest } from "./sealing.js";

const savesData = (): boolean =>
  (globalThis.navigator as { connection?: { saveData?: boolean } } | undefined)?.connection?.saveData === true;

export interface DownloaderParts {
  readonly store: OwnedStore;
  readonly files: FileStore;
  readonly ledger: FileLedger;
  readonly http: Pick<FileHttpClient, "get">;
  /** Returns the checker that applies the strictest `newDevices` option of any tab. */
  readonly checker: () => Pick<AuthorChecker, "check">;
  /** Called when what views say about files may have changed. */
  readonly onChange: () => void;
}

/** A `declined` file is not wanted or does not fit. Nothing is fetched from a `distrusted` author. */
type FetchResult = "done" | "declined" | "distrusted";

export class FileDownloader {
  readonly #controllers = new Map<Address, AbortController>();
  readonly #parts: DownloaderParts;
  /** The downloads in progress. They are charged from the start, so that concurrent ones cannot exceed a budget. */
  readonly #running = new Map<string, SealedFile & FileCharge & { readonly done: Promise<void> }>();

  constructor(parts: DownloaderParts) {
    this.#parts = parts;
  }

  /**
   * Returns a function that downloads one of a source's files, or joins its download, until `cancel` is called. It
   * checks the author once, and throws if trying again later may help.
   */
  startFetching(source: FileSource): (file: SealedFile) => Promise<FetchResult> {
    const controller = this.#controllers.get(source.address) ?? linkedController(this.#parts.store.ended);
    this.#controllers.set(source.address, controller);
    let payer: Promise<Party | undefined> | undefined;
    const findPayer = () => (payer ??= this.#findPayer(source));
    return (file) => this.#fetch(file, source.address, findPayer, controller.signal);
  }

  /** Stops the downloads for a conversation, and resolves once none of them can store a file any more. */
  async cancel(address: Address): Promise<void> {
    this.#controllers.get(address)?.abort();
    this.#controllers.delete(address);
    // Expected: the abort, or an earlier failure, which the caller of the download receives.
    await Promise.allSettled([...this.#running.values()].flatMap((one) => (one.address === address ? one.done : [])));
  }

  async #fetch(
    file: SealedFile,
    address: Address,
    findPayer: () => Promise<Party | undefined>,
    signal: AbortSignal,
  ): Promise<FetchResult> {
    const { files, ledger } = this.#parts;
    await ledger.load();
    if (!isWanted(ledger.get(file)) || (savesData() && file.length >= SAVE_DATA_BYTES)) return "declined";
    const payer = await findPayer();
    if (payer === undefined) return "distrusted";
    const id = fileId(file);
    const isDue = (): boolean =>
      !signal.aborted && !this.#running.has(id) && isWanted(ledger.get(file)) && this.#mayCharge(payer, file);
    const bytes = [...this.#running.values()].reduce((sum, { length }) => sum + length, file.length);
    if (isDue() && (await files.hasRoomFor(bytes)) && isDue()) {
      const done = this.#download(file, { payer, address }, signal).finally(() => this.#running.delete(id));
      this.#running.set(id, { ...file, payer, address, done });
    }
    return this.#running.get(id)?.done.then(() => "done" as const) ?? "declined";
  }

  /** Returns whose budget pays for a source's files, or `undefined` if nothing may be fetched from its author. */
  async #findPayer({ address, author }: FileSource): Promise<Party | undefined> {
    const { store, checker } = this.#parts;
    if (author !== store.address && !knownAgents(await store.call("contacts", [])).has(author)) return undefined;
    const { from, device, isUnconfirmed } = await checker().check(address, { author }, LIST_AGE_MS_MAX);
    if (isUnconfirmed) throw new Error("the Registry has not confirmed the author's device");
    return device === "ok" ? from : undefined;
  }

  #mayCharge(payer: Party, file: SealedFile): boolean {
    const { ledger } = this.#parts;
    if (ledger.get(file) !== undefined) return true;
    const running = [...this.#running.values()].filter((one) => one.payer === payer && !ledger.get(one));
    return [...running, file].reduce((sum, one) => sum + chargeOf(one), ledger.spentBy(payer)) <= AUTHOR_BYTES_MAX;
  }

  /** Downloads a file and records the outcome, unless the failure is a passing one. */
  async #download(file: SealedFile, charge: FileCharge, signal: AbortSignal): Promise<void> {
    const { files, ledger, http, onChange } = this.#parts;
    const { digest, length } = file;
    const known = ledger.get(file);
    const attempts = known?.state === "mismatched" ? known.attempts + 1 : 1;
    const described = { digest, length, ...charge };
    const transfer = { signal, onBytes: () => undefined };
    const sealed = await http.get(digest, length, transfer).catch((error: unknown) => {
      if (!hasCode(error, "not-found", "unimplemented", "invalid-file")) throw error;
      return error.code === "invalid-file" ? undefined : ("gone" as const);
    });
    if (sealed === "gone") await files.write({ ...described, state: "gone" });
    else if (sealed && (await matchesDigest(sealed, file)))
      await files.write({ ...described, state: "fetched" }, sealed);
    else await files.write({ ...described, state: "mismatched", attempts });
    await ledger.refresh([digest]);
    onChange();
  }
}
