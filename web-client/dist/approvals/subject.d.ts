import { type FilePart, type QuestionForm } from "../content/read.js";
import type { Endpoint } from "../endpoint.js";
import { SendError } from "../errors.js";
import type { JsonValue } from "../types.js";
/** A subject as it was signed or stored. */
export interface Shown {
  readonly text: string;
  readonly input?: JsonValue | undefined;
  readonly files: readonly FilePart[];
}
/** @throws {@link SendError} `invalid-key` */
export declare function parseKey(key: unknown): string;
export declare class Subject {
  #private;
  readonly text: string;
  readonly input: JsonValue | undefined;
  /**
   * Copies `input`, so that a later change by the caller is not sent.
   *
   * @throws {@link SendError} `invalid-options`, or `content-invalid` if a question with this form could not be signed.
   */
  constructor(text: unknown, input: unknown, blobs: unknown | undefined, form: Pick<QuestionForm, "answers" | "key">);
  get hasFiles(): boolean;
  /** Uploads the files. */
  attach(endpoint: Endpoint, signal: AbortSignal | undefined): Promise<FilePart[]>;
  /**
   * Each upload has its own secret and place. So files are compared by what the person gets: name, type and bytes.
   *
   * @throws {@link SendError} `idempotency-conflict` if `earlier` is another subject.
   */
  requireSame(earlier: Shown): Promise<void>;
}
export declare const conflict: (what: string) => SendError;
