/** The public option types of `renderReport`, and their validation. */
import { invalidOptionsError } from "../../rules/errors.js";
import { createOptionCheck } from "../../rules/util/options.js";
import { isBlob, typeTag } from "../../rules/util/type_guards.js";
import type { ReportedFile } from "../attachment_matching.js";
import type { Report } from "../report.js";

/**
 * A DOM element. It is declared structurally, because a program for Node does not have the DOM types.
 * @inline
 */
export interface Container {
  replaceChildren(): void;
}

/** Something that the app knows and the file does not prove, such as when a post arrived. */
export interface AppStatement {
  /** The statement, as plain text. */
  readonly text: string;
  /**
   * The number of the message that the statement is about, starting at 1. If omitted, the statement is about the whole
   * file and appears below the verdict.
   */
  readonly message?: number | undefined;
  /** Whether to highlight the statement. It does not change the verdict. The default is `false`. */
  readonly isWarning?: boolean | undefined;
}

/** Options for {@link renderReport}. None of them can hide or replace any part of the report. */
export interface RenderOptions {
  /**
   * Display names by address, such as `{ "user:ann@example.org": "Ann Lee" }`. A device takes its user's name. Each
   * name appears after the signed id, labelled as not signed. It is cut after 60 characters, and withheld if it looks
   * like another member's id or contains their email address.
   */
  readonly names?: Readonly<Record<string, string | undefined>> | undefined;
  /** The app's own statements, which are labelled as not signed. */
  readonly statements?: readonly AppStatement[] | undefined;
  /**
   * Returns the URL of the app's copy of an attachment, or `undefined` if it has none. The URL must be relative, or use
   * `https:`, `http:` or `blob:`. The report links to the copy without checking it.
   */
  readonly attachmentUrl?: ((file: ReportedFile) => string | undefined) | undefined;
  /**
   * The same array that was passed to `checkExport` as `files`. The first 100 pictures among them that match an
   * attachment are shown.
   */
  readonly files?: readonly Blob[] | undefined;
  /** The name of the export, shown above the verdict. */
  readonly fileName?: string | undefined;
  /**
   * Adds a "Compare the fingerprint" button below a `key-unchecked` verdict, and is called when the reader presses it.
   */
  readonly onCompareFingerprint?: (() => void) | undefined;
  /** Stops drawing the pictures, and makes the call reject with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

const checkNames = /* @__PURE__ */ createOptionCheck<RenderOptions>({
  names: true,
  statements: true,
  attachmentUrl: true,
  files: true,
  fileName: true,
  onCompareFingerprint: true,
  signal: true,
});

const checkStatementNames = /* @__PURE__ */ createOptionCheck<AppStatement>(
  { text: true, message: true, isWarning: true },
  (problem) => invalidOptionsError(`invalid statement: ${problem}`),
);

function checkDisplayNames(names: NonNullable<RenderOptions["names"]>): void {
  if (typeTag(names) !== "Object") throw invalidOptionsError("`names` must be a plain object");
  for (const [address, name] of Object.entries(names)) {
    const key = JSON.stringify(address);
    if (!/^(user|agent):/.test(address))
      throw invalidOptionsError(`the key ${key} of \`names\` must start with "user:" or "agent:"`);
    if (name !== undefined && typeof name !== "string") throw invalidOptionsError(`the name of ${key} is not a string`);
  }
}

function checkStatement(statement: AppStatement, { messages }: Report): void {
  checkStatementNames(statement);
  if (typeof statement?.text !== "string") throw invalidOptionsError("a statement's `text` must be a string");
  const { message } = statement;
  if (message !== undefined && messages[message - 1]?.number !== message)
    throw invalidOptionsError(
      `a statement is about message ${message}, but the report has ${messages.length}, numbered from 1`,
    );
}

/** Throws `invalid-options` unless the arguments of `renderReport` are valid. */
export function checkRenderArguments(container: Container, report: Report, options: RenderOptions): void {
  if (typeof container?.replaceChildren !== "function") throw invalidOptionsError("the container is not an element");
  if (typeof report?.verdict !== "string" || !Array.isArray(report.limits))
    throw invalidOptionsError("the report must be the result of `await checkExport(file)`");
  checkNames(options);
  const { names = {}, statements = [], files = [], fileName = "" } = options;
  checkDisplayNames(names);
  if (!Array.isArray(statements)) throw invalidOptionsError("`statements` must be an array");
  for (const statement of statements) checkStatement(statement, report);
  if (!Array.isArray(files) || !files.every(isBlob)) throw invalidOptionsError("`files` must be an array of blobs");
  if (typeof fileName !== "string") throw invalidOptionsError("`fileName` must be a string");
  for (const name of ["attachmentUrl", "onCompareFingerprint"] as const)
    if (options[name] !== undefined && typeof options[name] !== "function")
      throw invalidOptionsError(`\`${name}\` must be a function`);
}
