/** Parses the body of a call for approvals. Nothing is repaired: what would be signed differently than it was sent is refused. */
import { isAgent, isUser, looksLikeDevice } from "../addresses.js";
import { jsonDifferences } from "../content/exact_json.js";
import { OBJECT_FILE_BYTES_MAX, FILE_FACTS, type Form, wrongField } from "../content/fields.js";
import { isObject } from "../content/schema.js";
import { isParty } from "../content/statement.js";
import { ConclaveError, invalidOptions } from "../errors.js";
import type { AgentAddress, UserAddress } from "../types.js";
import { JSON_BYTES_MAX, tooLarge } from "./call.js";

const REQUEST_FIELDS = ["to", "key", "text", "input", "need", "editable", "expiresAt", "causedBy", "files", "state"];
const STATE = /^\P{Cs}{0,1024}$/u;
const FILE_LABEL = { name: FILE_FACTS.name, type: FILE_FACTS.type } as Form;

/** A body as it was read. */
export interface Parts {
  readonly json: Uint8Array;
  readonly files: readonly Blob[];
}

/** The asker's functions check `to` and `options`, as they do for any caller. */
export interface Asking {
  readonly to: unknown;
  readonly options: Readonly<Record<string, unknown>>;
  readonly state: string | undefined;
}

/** @throws `invalid-options` or `too-large`. */
export async function partsOf(form: FormData): Promise<Parts> {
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
export function parseAsking({ json, files: blobs }: Parts): Asking {
  const { to, state, files = [], ...options } = fieldsOf(json, REQUEST_FIELDS);
  if (state !== undefined && (typeof state !== "string" || !STATE.test(state)))
    throw invalidOptions("`state` is a text of at most 1024 characters");
  if (!Array.isArray(files) || files.length !== blobs.length)
    throw invalidOptions(`\`files\` needs one entry for each part \`file\`, and there are ${blobs.length} such parts`);
  return { to, state, options: { ...options, files: blobs.map((blob, index) => labelled(blob, files[index])) } };
}

/** @throws `invalid-options` or `content-invalid`. */
export const parseWithdrawal = ({ json }: Parts): Readonly<Record<string, unknown>> => fieldsOf(json, ["key", "note"]);

/** What the operator wants erased. */
export interface Erasure {
  readonly user: UserAddress;
  /** The user's devices, as the Registry lists them. */
  readonly devices: readonly AgentAddress[];
  readonly receipts: boolean;
}

/** @throws `invalid-options`, `invalid-address` or `content-invalid`. */
export function parseErasure({ json }: Parts): Erasure {
  const { user, devices = [], receipts = false } = fieldsOf(json, ["user", "devices", "receipts"]);
  if (!isParty(user) || !isUser(user)) throw new ConclaveError("invalid-address", "`user` is `user:ID`");
  if (!Array.isArray(devices) || !devices.every((device) => isAgent(device) && looksLikeDevice(device)))
    throw new ConclaveError("invalid-address", "`devices` is a list of addresses such as `agent:u-…`");
  if (typeof receipts !== "boolean") throw invalidOptions("`receipts` is `true` or `false`");
  return { user, devices: devices as AgentAddress[], receipts };
}

/** Only parses the JSON. `verifyEntry` checks its fields. @throws `invalid-options` */
export const parseEntry = ({ json }: Parts): unknown => jsonOf(json).value;

/** Clients escape a part's `filename` in different ways. So the name and the type, which are signed, come in the JSON. */
function labelled(blob: Blob, label: unknown): File {
  if (!isObject(label) || wrongField(label, FILE_LABEL) !== undefined)
    throw invalidOptions(
      "a file has a `name` of 1 to 255 characters, and a `type` in lower case such as `application/pdf`",
    );
  return new File([blob], label.name as string, { type: label.type as string });
}

function jsonOf(bytes: Uint8Array): { text: string; value: unknown } {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
    return { text, value: JSON.parse(text) };
  } catch {
    // Expected: the TypeError of the decoder, or a SyntaxError that would quote the body.
    throw invalidOptions("the body is not JSON in UTF-8");
  }
}

/** Leaves out the fields that are `null`, because many languages write an absent field so. */
function fieldsOf(bytes: Uint8Array, names: readonly string[]): Record<string, unknown> {
  const { text, value } = jsonOf(bytes);
  if (!isObject(value)) throw invalidOptions("the body is not a JSON object");
  for (const { path, problem } of jsonDifferences(text))
    throw new ConclaveError("content-invalid", `\`${path.join(".")}\` ${problem}`);
  const unknown = Object.keys(value).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw invalidOptions(`there is no field \`${unknown}\`; the fields are: ${names.join(", ")}`);
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== null));
}
