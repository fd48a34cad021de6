/**
 * Formats a log line as a message followed by logfmt pairs. Other agents control some of the values, so each is escaped
 * and truncated so that it cannot end the line, pose as another pair or bloat the log.
 */
import { ConclaveError } from "../errors.js";
import { describeError, printableText } from "../util/foreign_error.js";

/**
 * The fields of a log line, such as ids and reasons. Objects and bytes are not allowed, so that a whole post or key
 * cannot be logged by accident.
 */
export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>;

/** The length, in characters, at which a logged value is truncated. */
const VALUE_LENGTH_MAX = 500;

const NEEDS_NO_QUOTES = /^[\w.,:@/+-]+$/;
/** Matches line breaks, terminal controls and invisible characters, some of which `JSON.stringify` does not escape. */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/**
 * Formats a message and its fields as one log line, omitting fields that are `null` or `undefined`. A `reason` may come
 * from a server, so any tokens in it are redacted.
 */
export function formatLine(message: string, fields: LogFields): string {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined && value !== null);
  const pairs = given.map(
    ([name, value]) => `${name}=${formatValue(name === "reason" ? printableText(String(value)) : String(value))}`,
  );
  return [message, ...pairs].join(" ");
}

export function formatValue(text: string): string {
  const short = text.length > VALUE_LENGTH_MAX ? `${text.slice(0, VALUE_LENGTH_MAX)}…` : text;
  return NEEDS_NO_QUOTES.test(short) ? short : JSON.stringify(short).replace(UNPRINTABLE, "\ufffd");
}

/** Truncates a parser's error message where it starts to quote its input, which may be a post's content. */
export function stripQuotedInput(reason: string): string {
  return reason.replace(/["`].*/s, "…");
}

/**
 * Returns the log fields for an error: its code and its reason, leaving out anything that could reveal a post's
 * content.
 */
export function errorFields(error: unknown): LogFields {
  if (!(error instanceof ConclaveError)) return { reason: describeError(error) };
  const { code, message } = error;
  // A `content-invalid` message includes keys and numbers from the content, and a `corrupt` message may quote a stored
  // row.
  if (code === "content-invalid") return { code };
  return { code, reason: code === "corrupt" ? stripQuotedInput(message) : message };
}
