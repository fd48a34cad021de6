/**
 * Decides which files on this machine the agent reads and writes. Start at `Folder`.
 *
 * Another agent's message can talk a model into anything. So a model gets one folder, which the agent's owner chose. It can send
 * only what lies directly in it, and it cannot choose the name of a file that it saves.
 */
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { FILE_BYTES_MAX, type FilePart, safeFileName } from "@conclave/client";
import { AgentError } from "./errors.js";

/** The types of sent files, by extension. A saved file keeps only these extensions: no tool runs or loads such a file unasked. */
const TYPES = new Map([
  [".csv", "text/csv"],
  [".docx", "application/vnd.openxmlformats-officedocument.wordprocessingml.document"],
  [".gif", "image/gif"],
  [".jpeg", "image/jpeg"],
  [".jpg", "image/jpeg"],
  [".json", "application/json"],
  [".jsonl", "application/jsonl"],
  [".md", "text/markdown"],
  [".mp3", "audio/mpeg"],
  [".mp4", "video/mp4"],
  [".pdf", "application/pdf"],
  [".png", "image/png"],
  [".txt", "text/plain"],
  [".webp", "image/webp"],
  [".xlsx", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"],
  [".zip", "application/zip"],
]);

/** Without `O_NONBLOCK`, opening a pipe would wait for ever. Windows has neither flag. */
const READ_FLAGS = fs.constants.O_RDONLY | (fs.constants.O_NOFOLLOW ?? 0) | (fs.constants.O_NONBLOCK ?? 0);

const extensionOf = (name: string): string => path.extname(name).toLowerCase();
const refused = (message: string): AgentError => new AgentError("file-refused", message);

async function sha256Of(blob: Blob): Promise<string> {
  const bytes = new Uint8Array(await blob.arrayBuffer());
  return createHash("sha256").update(bytes).digest("hex");
}

/** Where the agent finds the files that it sends, and puts those that it saves. */
export class Folder {
  readonly path: string;
  /** Whether only the files directly in this folder can be sent. */
  readonly #isFenced: boolean;

  private constructor(folder: string, isFenced: boolean) {
    this.path = folder;
    this.#isFenced = isFenced;
  }

  /** The folder of `--files`. */
  static fenced(given: string): Folder {
    // A host of MCP runs no shell, so nothing has expanded the path.
    const folder = path.resolve(given.replace(/^~(?=$|[/\\])/, () => os.homedir()));
    if (fs.statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new AgentError("usage", `--files names no folder: create ${folder} first`);
    return new Folder(fs.realpathSync.native(folder), true);
  }

  /** For a command. Without `--files` it takes any path, like every program in a shell. */
  static forCommand(given: string | undefined): Folder {
    return given ? Folder.fenced(given) : new Folder(path.resolve(), false);
  }

  /**
   * Reads a file to send. `storeFile` is the agent's own store, which is never sent.
   *
   * @throws {@link AgentError} `file-refused`, or an error of the file system.
   */
  async read(given: string, storeFile: string | undefined): Promise<File> {
    const named = path.resolve(this.path, given);
    const name = path.basename(named);
    // On Windows, a colon names another stream of a file.
    if (this.#isFenced && (path.dirname(named) !== this.path || /^\.|:/.test(name)))
      throw refused(`only files directly in ${this.path} can be sent, and no hidden ones`);
    const file = await fs.promises.realpath(named);
    if (this.#isFenced && (await fs.promises.lstat(named)).isSymbolicLink()) throw refused(`${name} is a link`);
    // Before the file is opened: closing it again would release this process's locks on the store.
    if (storeFile !== undefined && file.startsWith(await fs.promises.realpath(storeFile)))
      throw refused(`${name} belongs to this agent's store, which has its key`);
    const handle = await fs.promises.open(this.#isFenced ? named : file, READ_FLAGS);
    try {
      const found = await handle.stat();
      if (!found.isFile()) throw refused(`${name} is not a regular file`);
      if (this.#isFenced && found.nlink > 1) throw refused(`${name} is a link`);
      if (found.size > FILE_BYTES_MAX) throw refused(`${name} has ${found.size} bytes, and may have ${FILE_BYTES_MAX}`);
      return new File([await handle.readFile()], name, { type: TYPES.get(extensionOf(name)) ?? "" });
    } finally {
      await handle.close();
    }
  }

  /**
   * Writes a received file under a name made from its hash, and returns its path. Never replaces or changes a file.
   *
   * @throws {@link AgentError} `file-refused`, or an error of the file system.
   */
  async save({ name, sha256 }: Pick<FilePart, "name" | "sha256">, blob: Blob): Promise<string> {
    const shown = extensionOf(safeFileName(name));
    const extension = TYPES.has(shown) ? shown : ".bin";
    const file = path.join(this.path, `${sha256.slice(0, 16)}${extension}`);
    const handle = await fs.promises.open(file, "wx", 0o600).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
    });
    if (handle === undefined) {
      const there = await new Folder(this.path, true).read(file, undefined);
      if ((await sha256Of(there)) === sha256) return file;
      throw refused(`${file} exists with another content: move it away, and save again`);
    }
    try {
      await handle.writeFile(new Uint8Array(await blob.arrayBuffer())).finally(() => handle.close());
    } catch (error) {
      await fs.promises.rm(file, { force: true });
      throw error;
    }
    return file;
  }
}
