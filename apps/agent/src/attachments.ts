/**
 * Sends and saves attachments for the MCP tools and the commands. `file_transfer_folder.ts` decides which local files
 * they may access.
 */
import { type Address, type ContentPart, type Endpoint, type FilePart, readFiles } from "@conclave/client";
import type { Allowlist } from "./allowlist.js";
import { AgentError } from "./errors.js";
import type { FileTransferFolder } from "./file_transfer_folder.js";
import { readHistoryPage } from "./operations.js";
import { fileId } from "./json_views.js";

/** The maximum number of files per message. All of them are held in memory at the same time. */
export const FILES_MAX = 10;

/** The page size, in posts, when searching the history for a file. */
const PAGE_POSTS = 100;

/** Uploads the named files and returns their content parts. If any of the files is refused, nothing is uploaded. */
export async function attachFiles(
  endpoint: Endpoint,
  folder: FileTransferFolder,
  names: readonly string[],
  signal: AbortSignal,
): Promise<ContentPart[]> {
  if (names.length > FILES_MAX) throw new AgentError("usage", `a message can have at most ${FILES_MAX} files`);
  const files = await Promise.all(names.map((name) => folder.read(name, endpoint.storeFile)));
  const parts: ContentPart[] = [];
  for (const file of files) parts.push(await endpoint.attach(file, { signal }));
  return parts;
}

/** Downloads the file with this `id` in a conversation, and writes it into the folder. */
export async function saveFile(
  endpoint: Endpoint,
  allowlist: Allowlist,
  folder: FileTransferFolder,
  address: Address,
  id: string,
  signal: AbortSignal,
) {
  await allowlist.requireAllowed(endpoint, address);
  const file = await findFile(endpoint, address, id);
  const path = await folder.save(file, await endpoint.download(file, { signal }));
  return { path, size: file.size, sha256: file.sha256 };
}

/**
 * Finds a file by its id, searching backwards from the newest post. The result comes from the certified history, so a
 * caller cannot forge the file's key or download address.
 */
async function findFile(endpoint: Endpoint, address: Address, id: string): Promise<FilePart> {
  for (let before = Infinity; before > 0; ) {
    const { entries } = await readHistoryPage(endpoint, address, PAGE_POSTS, before);
    for (const { hash, content } of entries) {
      const file = readFiles(content).find((_, index) => fileId(hash, index) === id);
      if (file !== undefined) return file;
    }
    before = entries[0]?.position ?? 0;
  }
  throw new AgentError("not-received", `${address} has no file with the id ${id}: use an id from a message's files`);
}
