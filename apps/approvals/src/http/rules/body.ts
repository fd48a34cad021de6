/**
 * The agent signs what a caller sends over HTTP, so parsing must change nothing. This file parses the bodies of the calls for approvals,
 * and refuses one that would be signed differently than it was sent.
 */
import {
  fieldsOf,
  FILE_FACTS,
  type Form,
  invalidOptions,
  isObject,
  JSON_BYTES_MAX,
  jsonOf,
  OBJECT_FILE_BYTES_MAX,
  tooLarge,
  wrongField,
} from "@conclave/client/extension";

const REQUEST_FIELDS = ["to", "key", "text", "input", "need", "editable", "expiresAt", "causedBy", "files", "state"];
const STATE = /^\P{Cs}{0,1024}$/u;
const FILE_LABEL = { name: FILE_FACTS.name, type: FILE_FACTS.type } as Form;

/** A body as it was read. */
export interface ReadBody {
  readonly json: Uint8Array;
  readonly files: readonly Blob[];
}

/** The asker's functions check `to` and `options`, as they do for any caller. */
export interface Asking {
  readonly to: unknown;
  readonly options: Readonly<Record<string, unknown>>;
  /** The caller's own text, which the callback at the request's end sends back. Without it, there is no callback. */
  readonly state: string | undefined;
}

/** @throws `invalid-options` or `too-large`. */
export async function parseForm(form: FormData): Promise<ReadBody> {
  const requests: Blob[] = [];
  const files: Blob[] = [];
  for (const [name, part] of form) {
    if (name !== "request" && name !== "file") throw invalidOptions("a form has only the parts `request` and `file`");
    // The runtime has already decoded such a part, and has replaced its invalid bytes.
    if (typeof part === "string") throw invalidOptions(`the part \`${name}\` needs a \`filename\``);
    (name === "file" ? files : requests).push(part);
  }
  const [request] = requests;
  if (request === undefined || requests.length > 1) throw invalidOptions("a form has exactly one part `request`");
  if (request.size > JSON_BYTES_MAX) throw tooLarge("the part `request`", JSON_BYTES_MAX);
  if (files.some(({ size }) => size > OBJECT_FILE_BYTES_MAX)) throw tooLarge("a file", OBJECT_FILE_BYTES_MAX);
  return { json: new Uint8Array(await request.arrayBuffer()), files };
}

/** @throws `invalid-options` or `content-invalid`. */
export function parseAsking({ json, files: blobs }: ReadBody): Asking {
  const { to, state, files = [], ...options } = fieldsOf(json, REQUEST_FIELDS);
  if (state !== undefined && (typeof state !== "string" || !STATE.test(state)))
    throw invalidOptions("`state` is a text of at most 1024 characters");
  if (!Array.isArray(files) || files.length !== blobs.length)
    throw invalidOptions(`\`files\` needs one entry for each part \`file\`, and there are ${blobs.length} such parts`);
  return { to, state, options: { ...options, files: blobs.map((blob, index) => labelled(blob, files[index])) } };
}

/** @throws `invalid-options` or `content-invalid`. */
export const parseWithdrawal = ({ json }: ReadBody): Readonly<Record<string, unknown>> =>
  fieldsOf(json, ["key", "note"]);

/** Only parses the JSON. `verifyEntry` checks its fields. @throws `invalid-options` */
export const parseEntry = ({ json }: ReadBody): unknown => jsonOf(json).value;

/** Clients escape a part's `filename` in different ways. So the name and the type, which are signed, come in the JSON. */
function labelled(blob: Blob, label: unknown): File {
  if (!isObject(label) || wrongField(label, FILE_LABEL) !== undefined)
    throw invalidOptions(
      "a file has a `name` of 1 to 255 characters, and a `type` in lower case such as `application/pdf`",
    );
  return new File([blob], label.name as string, { type: label.type as string });
}

/** Returns whether a restore still has receipts for the agent. @throws `invalid-options` */
export function parseRestoring({ json }: ReadBody): boolean {
  const { isRestoring } = fieldsOf(json, ["isRestoring"]);
  if (typeof isRestoring === "boolean") return isRestoring;
  throw invalidOptions("`isRestoring` is `true` or `false`");
}
