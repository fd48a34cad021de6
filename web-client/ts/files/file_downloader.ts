/** Downloads and stores one file for a page, if its author is trusted and the budgets allow it (decision 0064). */
import { sha256 } from "../rules/content/cipher.js";
import { hasCode } from "../rules/errors.js";
import type { Party } from "../rules/types.js";
import { LIST_AGE_MS_MAX } from "../rules/users/device_list.js";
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

/** Returns the agents that the user knows and has not blocked. */
export async function knownAgents(store: OwnedStore): Promise<Set<string>> {
  const contacts = await store.call("contacts", []);
  return new Set(contacts.flatMap(({ agent, contactStatus }) => (contactStatus === "known" ? agent : [])));
}

export class FileDownloader {
  readonly #parts: DownloaderParts;
  /** The downloads in progress. They are charged from the start, so that concurrent ones cannot exceed a budget. */
  readonly #running = new Map<string, SealedFile & FileCharge & { readonly done: Promise<void> }>();

  constructor(parts: DownloaderParts) {
    this.#parts = parts;
  }

  /**
   * Downloads a file, or joins its download. `declined` means that it is not wanted or does not fit.
   *
   * @throws if trying again later may help.
   */
  async fetch(source: FileSource, file: SealedFile): Promise<"done" | "declined" | "distrusted"> {
    const { files, ledger } = this.#parts;
    await ledger.load();
    if (!isWanted(ledger.get(file)) || (savesData() && file.length >= SAVE_DATA_BYTES)) return "declined";
    const payer = await this.#findPayer(source);
    if (payer === undefined) return "distrusted";
    const id = fileId(file);
    const isDue = (): boolean => !this.#running.has(id) && isWanted(ledger.get(file)) && this.#mayCharge(payer, file);
    const bytes = [...this.#running.values()].reduce((sum, { length }) => sum + length, file.length);
    if (isDue() && (await files.hasRoomFor(bytes)) && isDue()) {
      const charge = { payer, address: source.address };
      const done = this.#download(file, charge).finally(() => this.#running.delete(id));
      this.#running.set(id, { ...file, ...charge, done });
    }
    return this.#running.get(id)?.done.then(() => "done" as const) ?? "declined";
  }

  /** Returns whose budget pays for a source's files, or `undefined` if nothing may be fetched from its author. */
  async #findPayer({ address, author }: FileSource): Promise<Party | undefined> {
    const { store, checker } = this.#parts;
    if (author !== store.address && !(await knownAgents(store)).has(author)) return undefined;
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
  async #download(file: SealedFile, charge: FileCharge): Promise<void> {
    const { store, files, ledger, http, onChange } = this.#parts;
    const { digest, length } = file;
    const known = ledger.get(file);
    const attempts = known?.state === "mismatched" ? known.attempts + 1 : 1;
    const described = { digest, length, ...charge };
    const transfer = { signal: store.ended, onBytes: () => undefined };
    const sealed = await http.get(digest, length, transfer).catch((error: unknown) => {
      if (!hasCode(error, "not-found", "unimplemented", "invalid-file")) throw error;
      return error.code === "invalid-file" ? undefined : ("gone" as const);
    });
    if (sealed === "gone") await files.write({ ...described, state: "gone" });
    else if (sealed?.length === length && (await sha256(sealed)) === digest)
      await files.write({ ...described, state: "fetched" }, sealed);
    else await files.write({ ...described, state: "mismatched", attempts });
    await ledger.refresh([digest]);
    onChange();
  }
}
