/**
 * Decides which local files the agent may read and write. Start at `FileTransferFolder`.
 *
 * A message from another agent can talk a model into anything, so a model is confined to one folder, chosen by the
 * user. It can only send files that are directly inside that folder, and it cannot choose the names of the files that
 * it saves.
 */
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { FILE_BYTES_MAX, type FilePart, safeFileName } from "@conclave/client";
import { AgentError } from "./errors.js";

/**
 * The MIME types of outgoing files, by extension. These are also the only extensions that a saved file keeps, because
 * no tool runs or loads such files automatically.
 */
const MIME_TYPES = new Map([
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

/**
 * The flags for opening a file to send. Without `O_NONBLOCK`, opening a named pipe would block indefinitely. Windows
 * has neither `O_NOFOLLOW` nor `O_NONBLOCK`.
 */
const READ_FLAGS = fs.constants.O_RDONLY | (fs.constants.O_NOFOLLOW ?? 0) | (fs.constants.O_NONBLOCK ?? 0);

const fileExtension = (name: string): string => path.extname(name).toLowerCase();
const fileRejectedError = (message: string): AgentError => new AgentError("file-refused", message);

async function hashBlob(blob: Blob): Promise<string> {
  const bytes = new Uint8Array(await blob.arrayBuffer());
  return createHash("sha256").update(bytes).digest("hex");
}

/** The folder from which the agent sends files and into which it saves them. */
export class FileTransferFolder {
  readonly path: string;
  /** Whether sending is restricted to files directly inside this folder. */
  readonly #isRestricted: boolean;

  private constructor(folder: string, isFenced: boolean) {
    this.path = folder;
    this.#isRestricted = isFenced;
  }

  /**
   * Returns the folder given by `--files`, with sending restricted to the files directly inside it. Throws if the
   * folder does not exist.
   */
  static openRestricted(given: string): FileTransferFolder {
    // MCP hosts start the server without a shell, so `~` has not been expanded yet.
    const folder = path.resolve(given.replace(/^~(?=$|[/\\])/, () => os.homedir()));
    if (fs.statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new AgentError("usage", `--files must be an existing folder: create ${folder} first`);
    return new FileTransferFolder(fs.realpathSync.native(folder), true);
  }

  /**
   * Returns the folder for a shell command. Without `--files`, this is the working directory and any path may be sent,
   * as with any other command-line program.
   */
  static forCommand(given: string | undefined): FileTransferFolder {
    return given ? FileTransferFolder.openRestricted(given) : new FileTransferFolder(path.resolve(), false);
  }

  /**
   * Reads a file to send. `storeFile` is the path of the agent's own store, which is never sent.
   *
   * @throws {@link AgentError} `file-refused`, or a file system error.
   */
  async read(given: string, storeFile: string | undefined): Promise<File> {
    const named = path.resolve(this.path, given);
    const name = path.basename(named);
    // Colons are rejected because on Windows they select a file's alternate data stream.
    if (this.#isRestricted && (path.dirname(named) !== this.path || /^\.|:/.test(name)))
      throw fileRejectedError(`only non-hidden files directly inside ${this.path} can be sent`);
    const file = await fs.promises.realpath(named);
    if (this.#isRestricted && (await fs.promises.lstat(named)).isSymbolicLink())
      throw fileRejectedError(`${name} is a symbolic link`);
    // Check this before opening the file, because closing it again would release this process's locks on the store.
    if (storeFile !== undefined && file.startsWith(await fs.promises.realpath(storeFile)))
      throw fileRejectedError(`${name} is part of this agent's store, which contains its private key`);
    const handle = await fs.promises.open(this.#isRestricted ? named : file, READ_FLAGS);
    try {
      const found = await handle.stat();
      if (!found.isFile()) throw fileRejectedError(`${name} is not a regular file`);
      if (this.#isRestricted && found.nlink > 1) throw fileRejectedError(`${name} has more than one hard link`);
      if (found.size > FILE_BYTES_MAX)
        throw fileRejectedError(`${name} is ${found.size} bytes; the limit is ${FILE_BYTES_MAX}`);
      return new File([await handle.readFile()], name, { type: MIME_TYPES.get(fileExtension(name)) ?? "" });
    } finally {
      await handle.close();
    }
  }

  /**
   * Saves a received file under a name derived from its hash, and returns its path. Never overwrites or modifies an
   * existing file.
   *
   * @throws {@link AgentError} `file-refused`, or a file system error.
   */
  async save({ name, sha256 }: Pick<FilePart, "name" | "sha256">, blob: Blob): Promise<string> {
    const shown = fileExtension(safeFileName(name));
    const extension = MIME_TYPES.has(shown) ? shown : ".bin";
    const file = path.join(this.path, `${sha256.slice(0, 16)}${extension}`);
    const handle = await fs.promises.open(file, "wx", 0o600).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
    });
    if (handle === undefined) {
      const there = await new FileTransferFolder(this.path, true).read(file, undefined);
      if ((await hashBlob(there)) === sha256) return file;
      throw fileRejectedError(`${file} already exists with different content: move it and save again`);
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
