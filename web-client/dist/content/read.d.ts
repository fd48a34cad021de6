/**
 * Reads the data parts that Conclave's own programs write (decision 0045). Start at `readContent`.
 *
 * A part counts only in its exact form and place. Otherwise a post could carry words that one reader shows and another leaves out.
 */
import { type AnswerSchema } from "../api/ask/schema.js";
import type { Content, ContentPart, JsonValue } from "../types.js";
/** What an author says about its own post. Nobody else vouches for it. */
export interface PostContext {
  /** When the post was written, in milliseconds since the epoch. */
  readonly at: number;
  /** The `hash` of the last post of another member that the author was shown, certified or not; `null` if there was none. */
  readonly after: string | null;
  /** The `hash` of the post that this one answers. */
  readonly replyTo?: string;
  /** The same in all posts that a thread makes of one message, for several devices. Up to 64 letters, digits, `-` and `_`. */
  readonly id?: string;
  /** In a copy for another device of the author's user: the address of the thread that the message was written in. */
  readonly copyOf?: string;
}
/** What a question asks for. Its words are the post's text. */
export interface QuestionForm {
  /** The form that the answer must have. */
  readonly answers: AnswerSchema;
  /** When the asking agent stops waiting: milliseconds since the epoch, by its clock. */
  readonly deadline: number;
  /** Lets the asker find its own question in the history. It means nothing to anybody else. */
  readonly id?: string;
  /** The asker's name for a question that outlasts a restart: 1 to 128 characters, none of them a control character. */
  readonly key?: string;
  /** The data that the question is about, such as the arguments of a tool. Show it with the text. */
  readonly input?: JsonValue;
}
/** An answer or a refusal. `question` is the `hash` of the post with the question. */
export type PostResponse =
  | {
      readonly kind: "answer";
      readonly question: string;
      readonly value: JsonValue;
    }
  | {
      readonly kind: "refusal";
      readonly question: string;
      readonly reason: string;
    };
/** How a request for approval has ended. */
export type ApprovalOutcome = "approved" | "rejected" | "expired";
/** A post that only reports on an approval. `question` is the `hash` of the request in the same conversation. */
export type PostNote =
  /** A new device asks for its user's requests. */
  | {
      readonly kind: "hello";
    }
  /** The asker has seen a decision that is not certified yet. */
  | {
      readonly kind: "received";
      readonly question: string;
    }
  /** The asker's word on the end. `decision` is the `hash` of the decision that counted, or `null` if the request has expired. */
  | {
      readonly kind: "outcome";
      readonly question: string;
      readonly outcome: ApprovalOutcome;
      readonly decision: string | null;
    };
/** The largest file, in bytes: 25 MiB. */
export declare const FILE_BYTES_MAX = 26214400;
/** A file that a post names. Pass it to `Endpoint.download`. */
export interface FilePart {
  /** The author's word, which may be any text. Show it with {@link markHidden}, and save under {@link safeFileName}. */
  readonly name: string;
  /** The media type, by the author's word. */
  readonly type: string;
  /** In bytes, at most {@link FILE_BYTES_MAX}. */
  readonly size: number;
  /** The SHA-256 of the file, in hexadecimal. */
  readonly sha256: string;
  /** The SHA-256 of the encrypted file, in hexadecimal. It is the file's name at the deployment. */
  readonly digest: string;
  /** The secret that decrypts the file. */
  readonly key: string;
}
/** The meaning of a post's content. */
export interface ContentReading {
  /** The parts other than the context, the question's form, the response and the note. */
  readonly body: Content;
  /** The text parts, one line after the other. */
  readonly text: string;
  /** The values of the data parts in `body`, other than files. */
  readonly data: readonly JsonValue[];
  /** The files in `body`. */
  readonly files: readonly FilePart[];
  readonly context: PostContext | undefined;
  /** Set if the post has one text, any files, a question's form, and nothing else but a context. */
  readonly question: QuestionForm | undefined;
  /** Set if the post has an answer or a refusal, and nothing else but a context. */
  readonly response: PostResponse | undefined;
  /** Set if the post has a note, and nothing else but a context. */
  readonly note: PostNote | undefined;
}
/** Whether a value is a time that a post can name, in milliseconds since the epoch. */
export declare const isTime: (value: unknown) => value is number;
/** Whether a value is a media type in lower case, without parameters (RFC 6838, section 4.2). */
export declare const isMediaType: (value: unknown) => boolean;
/** Whether a value can be the key of a question. */
export declare const isKey: (value: unknown) => boolean;
/** Returns the context in a post's last part, if that part is one. */
export declare function readContext(content: Content): PostContext | undefined;
/** Returns the file that a part names, if it names one. */
export declare const readFile: (part: ContentPart) => FilePart | undefined;
/**
 * Returns the files that a post names, in its order. Nothing is downloaded.
 *
 * @example
 * ```ts
 * for (const file of readFiles(message.content)) console.log(markHidden(file.name), file.size);
 * ```
 */
export declare function readFiles(content: Content): FilePart[];
/**
 * Reads the text, the data, the files, the context, and the question, response or note out of a post's content. A part that is not valid stays in
 * `body`. The strings are as they were signed: use {@link contentText} or {@link markHidden} to show them.
 *
 * @example
 * ```ts
 * const { text, context } = readContent(message.content);
 * console.log(markHidden(text), context ? new Date(context.at) : "without a time");
 * ```
 */
export declare function readContent(content: Content): ContentReading;
