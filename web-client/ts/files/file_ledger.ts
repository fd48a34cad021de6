/** The store owner's copy of the files' records, so that views and budgets need not read the database. */
import type { Party } from "../rules/types.js";
import type { FileStore } from "./file_store.js";
import { chargeOf, fileId, type FileRecord, type SealedFile } from "./rules/file_records.js";

export class FileLedger {
  readonly #files: FileStore;
  readonly #records = new Map<string, FileRecord>();
  readonly #spent = new Map<Party, number>();
  #loading: Promise<void> | undefined;

  constructor(files: FileStore) {
    this.#files = files;
  }

  /** Reads the records, unless that has been done. The other methods are accurate only afterwards. */
  load(): Promise<void> {
    return (this.#loading ??= this.#files.records().then(
      (records) => records.forEach((record) => this.#add(record)),
      (error: unknown) => {
        this.#loading = undefined;
        throw error;
      },
    ));
  }

  get(file: SealedFile): FileRecord | undefined {
    return this.#records.get(fileId(file));
  }

  all(): FileRecord[] {
    return [...this.#records.values()];
  }

  /** Returns how many bytes have been charged to an author, even for files that turned out to be missing. */
  spentBy(payer: Party): number {
    return this.#spent.get(payer) ?? 0;
  }

  /** Reads the records of files that have just been written. */
  async refresh(digests: readonly string[]): Promise<void> {
    if (this.#loading === undefined || digests.length === 0) return;
    for (const record of await this.#files.records(digests)) this.#add(record);
  }

  /** Deletes files like `FileStore.delete`. */
  async delete(digests: readonly string[], isSpared: (record: FileRecord) => boolean): Promise<void> {
    await this.#files.delete(digests, isSpared);
    const deleted = new Set(digests);
    for (const record of this.all()) if (deleted.has(record.digest) && !isSpared(record)) this.#remove(record);
  }

  #add(record: FileRecord): void {
    this.#remove(record);
    this.#records.set(fileId(record), record);
    if ("payer" in record) this.#spent.set(record.payer, this.spentBy(record.payer) + chargeOf(record));
  }

  #remove(file: SealedFile): void {
    const record = this.get(file);
    this.#records.delete(fileId(file));
    if (record && "payer" in record) this.#spent.set(record.payer, this.spentBy(record.payer) - chargeOf(record));
  }
}
