/** Sends and saves files, for the MCP tools and the commands. `folder.ts` decides which files on this machine those may be. */
import { type Address, type ContentPart, type Endpoint, type FilePart, readFiles } from "@conclave/client";
import type { Allowlist } from "./allowlist.js";
import { AgentError } from "./errors.js";
import type { Folder } from "./folder.js";
import { historyPage } from "./operations.js";
import { fileId } from "./views.js";

/** The most files in one message. They are all in memory at once. */
export const FILES_MAX = 10;

/** How many posts a search for a file reads at a time. */
const PAGE_POSTS = 100;

/** Uploads files, and returns their parts. Uploads nothing unless all of them may be sent. */
export async function attachFiles(
  endpoint: Endpoint,
  folder: Folder,
  names: readonly string[],
  signal: AbortSignal,
): Promise<ContentPart[]> {
  if (names.length > FILES_MAX) throw new AgentError("usage", `a message can have ${FILES_MAX} files`);
  const files = await Promise.all(names.map((name) => folder.read(name, endpoint.storeFile)));
  const parts: ContentPart[] = [];
  for (const file of files) parts.push(await endpoint.attach(file, { signal }));
  return parts;
}

/** Downloads the file with this `id` in a conversation, and writes it into the folder. */
export async function saveFile(
  endpoint: Endpoint,
  allowlist: Allowlist,
  folder: Folder,
  address: Address,
  id: string,
  signal: AbortSignal,
) {
  await allowlist.require(endpoint, address);
  const file = await findFile(endpoint, address, id);
  const path = await folder.save(file, await endpoint.download(file, { signal }));
  return { path, size: file.size, sha256: file.sha256 };
}

/** Searches from the newest post. The file comes from the certified history, so no caller can make up its key or address. */
async function findFile(endpoint: Endpoint, address: Address, id: string): Promise<FilePart> {
  for (let before = Infinity; before > 0; ) {
    const { entries } = await historyPage(endpoint, address, PAGE_POSTS, before);
    for (const { hash, content } of entries) {
      const file = readFiles(content).find((_, index) => fileId(hash, index) === id);
      if (file !== undefined) return file;
    }
    before = entries[0]?.position ?? 0;
  }
  throw new AgentError("not-received", `${address} has no file with the id ${id}: use an id from a message's files`);
}
