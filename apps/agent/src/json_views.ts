/**
 * Plain JSON views of messages. MCP tools, commands, programs and webhooks all get the same format, serialised with
 * `markHiddenInJson`.
 */
import {
  type Content,
  type ContentPart,
  contentText,
  type Delivery,
  type FilePart,
  type JsonValue,
  type PostContext,
  readContent,
  safeFileName,
} from "@conclave/client";
import type { PostDisplay, PostMark, Quotation } from "@conclave/client/app";
import { AgentError } from "./errors.js";

/**
 * An attachment's metadata without its secret key, which no model, log or webhook needs. Only the files of certified
 * posts have an `id` and can be saved.
 */
type FileView = Pick<FilePart, "name" | "type" | "size" | "sha256"> & { readonly id?: string };

/**
 * Returns the id of a post's attachment. It is based on the post's hash rather than the file's, because another member
 * could post the same file hashes with a wrong key.
 */
export const fileId = (postHash: string, index: number): string => `${postHash}.${index + 1}`;

export interface ContentView {
  /** The post's text parts, joined with line breaks, as they would be shown to a person. */
  readonly text: string;
  /** The data parts, if there are any. */
  readonly data?: readonly JsonValue[];
  readonly files?: readonly FileView[];
  /** When the post was written and which posts had reached its author. This is only the author's claim. */
  readonly context?: PostContext;
}

/**
 * Returns the JSON view of a post's content. Pass the post's `hash` only if it is certified: its files then get ids and
 * can be saved.
 */
export function contentView(content: Content, hash?: string): ContentView {
  const { body, data, files, context } = readContent(content);
  const fileView = ({ name, type, size, sha256 }: FilePart, index: number): FileView => ({
    ...(hash !== undefined && { id: fileId(hash, index) }),
    name: safeFileName(name),
    type,
    size,
    sha256,
  });
  return {
    text: contentText(body.filter(({ type }) => type === "text")),
    ...(data.length > 0 && { data }),
    ...(files.length > 0 && { files: files.map(fileView) }),
    ...(context && { context }),
  };
}

const MARK_TEXTS: Readonly<Record<PostMark["kind"], string>> = {
  "other-posts":
    "Its author reports seeing messages that differ from those above, or messages that could not be listed.",
  missing: "Its author reports seeing a message that is not in this conversation. The messages above may also differ.",
  overtaking: "Its author reports having already seen a message that appears below it.",
  "stray-reply": "It replies to a message that does not appear above it.",
  unchecked: "Whether its author saw the messages above has not been checked.",
  crossed: "Its author reports not having seen all the messages above.",
  reordered: "Its author reports seeing the messages in a different order.",
  "no-context": "It may be replying to an earlier message rather than the one directly above.",
  spoofing: "A person and a program may read it differently.",
};

/**
 * Returns the JSON view of what a history shows next to a post: the post that it quotes, its marks (notes and warnings)
 * and whether its author's device is retired. Positions are zero-based.
 */
export function annotationsView({
  quotation,
  marks,
  isRetired,
}: Pick<PostDisplay, "quotation" | "marks"> & { readonly isRetired?: boolean }) {
  const byKind = new Map(marks.map((mark) => [mark.kind, mark]));
  return {
    ...(isRetired && { retired: true }),
    ...(quotation !== undefined && { quotation: quotation === "not-shown" ? quotation : quotationView(quotation) }),
    ...(byKind.size > 0 && {
      marks: Array.from(byKind.values(), ({ kind, isWarning }) => ({ kind, isWarning, text: MARK_TEXTS[kind] })),
    }),
  };
}

function quotationView({ number, author, text, isShortened, isRightAbove }: Quotation) {
  return { position: number === undefined ? undefined : number - 1, author, text, isShortened, isRightAbove };
}

/**
 * Builds a post's content from text, data and files, and throws if all are empty. A `data` of `null` means no data,
 * because MCP hosts and scripts pass `null` for missing values.
 */
export function toContent(
  text: string | undefined,
  data: JsonValue = null,
  files: readonly ContentPart[] = [],
): Content {
  if (!text && data === null && files.length === 0)
    throw new AgentError("usage", "the message is empty: provide text, data or both");
  return [
    ...(text ? [{ type: "text", text } as const] : []),
    ...(data === null ? [] : [{ type: "data", value: data } as const]),
    ...files,
  ];
}

export function messageView({
  id,
  contactStatus,
  message: { address, sender, hash, postId, content },
}: Pick<Delivery, "id" | "contactStatus" | "message">) {
  return { id, address, sender, known: contactStatus === "known", hash, postId, ...contentView(content, hash) };
}

/** A received message, with its marks and the post that it quotes. */
export type MessageView = ReturnType<typeof messageView> & ReturnType<typeof annotationsView>;
