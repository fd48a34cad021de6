/**
 * Reads and deletes the rows with which `src/endpoint/file_citations.rs` records the files of certified posts. There is
 * a `Citation` for each such post, and an index with a row for each digest and conversation.
 */
import type { Database, RowChange, RowKey, TableRow } from "../hosts/host.js";
import { readRows } from "../hosts/row_access.js";
import { rowAt, rowsAfter, rowsWithPrefix } from "../hosts/row_lookups.js";
import { encodeUtf8, rowText, TABLE } from "../owner/key_value_row_store.js";
import { FILE_BYTES_MAX } from "../rules/content/field_validators.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { type SealedFile, toSealedFile } from "./rules/file_records.js";

const BY_POST = "files-by-post";
const BY_DIGEST = "files-by-digest";
/** A key part that sorts after every address and hash. */
const LAST = "~";
const PAGE_ROWS = 64;

/** The value of the row `[BY_POST, address, author, hash]`. */
interface Citation {
  readonly version: 1;
  readonly conversationId: string;
  readonly files: readonly (readonly [digest: string, size: number])[];
  /** Set once the user has removed the conversation's files, so that they are not fetched again. */
  readonly isRemoved?: true;
}

/** An author who has attached files in a conversation. */
export interface FileSource {
  readonly address: Address;
  readonly author: AgentAddress;
}

const parseCitation = (row: TableRow): Citation => JSON.parse(rowText(row)) as Citation;

async function* pagesBelow(database: Database, prefix: RowKey): AsyncGenerator<readonly TableRow[]> {
  for (let after: RowKey | undefined = prefix; after !== undefined; ) {
    const page = await readRows(database, rowsAfter(TABLE, after, PAGE_ROWS, [...prefix, LAST]));
    if (page.length > 0) yield page;
    after = page[PAGE_ROWS - 1]?.[0];
  }
}

/** Yields every source of files. It reads one row for each, however many files that has. */
export async function* listSources(database: Database): AsyncGenerator<FileSource> {
  for (let after: RowKey = [BY_POST]; ; ) {
    const [row] = await readRows(database, rowsAfter(TABLE, after, 1, [BY_POST, LAST]));
    if (row === undefined) return;
    const [, address, author] = row[0] as [string, Address, AgentAddress];
    yield { address, author };
    after = [BY_POST, address, author, LAST];
  }
}

/** Yields a source's files in pages, except those that the user has removed. */
export async function* listFiles(database: Database, { address, author }: FileSource): AsyncGenerator<SealedFile[]> {
  for await (const page of pagesBelow(database, [BY_POST, address, author]))
    yield page
      .map(parseCitation)
      .flatMap(({ files, isRemoved }) => (isRemoved ? [] : files))
      .flatMap(([digest, size]) => (size > FILE_BYTES_MAX ? [] : toSealedFile({ digest, size })));
}

/** Returns whether the user has removed the files of the post with this hash. */
export async function areRemoved(database: Database, { address, author }: FileSource, hash: string): Promise<boolean> {
  const [row] = await readRows(database, rowAt(TABLE, [BY_POST, address, author, hash]));
  return row !== undefined && parseCitation(row).isRemoved === true;
}

/** Returns those of `digests` that no certified post cites. */
export async function findUncited(database: Database, digests: readonly string[]): Promise<string[]> {
  const lookups = digests.map((digest) => rowsWithPrefix(TABLE, [BY_DIGEST, digest], 1));
  let uncited: string[] = [];
  await database.transact(false, [TABLE], lookups, (found) => {
    uncited = digests.filter((_, index) => found[index]?.length === 0);
    return undefined;
  });
  return uncited;
}

/**
 * Releases a conversation's files page by page: removes them from the index, calls `onReleased` with their digests, and
 * then deletes their citations or marks them as removed. Repeating it after a crash therefore finishes the work.
 */
export async function releaseFiles(
  database: Database,
  address: Address,
  citations: "delete" | "mark",
  onReleased: (digests: string[]) => Promise<void>,
): Promise<void> {
  const write = (changes: RowChange[]): Promise<void> => database.transact(true, [TABLE], [], () => changes);
  for await (const page of pagesBelow(database, [BY_POST, address])) {
    const cited = page
      .map(parseCitation)
      .flatMap(({ files, conversationId }) => files.map(([digest]) => ({ digest, conversationId })));
    await write(cited.map(({ digest, conversationId }) => [TABLE, [BY_DIGEST, digest, conversationId]]));
    await onReleased(cited.map(({ digest }) => digest));
    const marked = (row: TableRow) => encodeUtf8(JSON.stringify({ ...parseCitation(row), isRemoved: true }));
    await write(page.map((row) => [TABLE, row[0], citations === "mark" ? marked(row) : undefined]));
  }
}
