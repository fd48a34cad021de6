/**
 * Other agents choose some of the values in a log. So this file formats a line as a message and logfmt pairs, in which no value can end the
 * line, pass for another pair, or make the line long.
 */
import { ConclaveError } from "../errors.js";
import { describeError, printableText } from "../util/foreign_error.js";

/** Ids and reasons. The type admits no object and no bytes, so nobody logs a post or a key by passing it whole. */
export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>;

/** The most characters of one value. */
const VALUE_LENGTH_MAX = 500;

const NEEDS_NO_QUOTES = /^[\w.,:@/+-]+$/;
/** Line breaks, terminal controls and invisible characters that `JSON.stringify` leaves as they are. */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Leaves out the fields that are `null` or `undefined`. A `reason` may be a server's text, so its tokens are hidden. */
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

/** Cuts a parser's error where it begins to quote its input, which may be content. */
export function withoutQuotation(reason: string): string {
  return reason.replace(/["`].*/s, "…");
}

/** The code and the reason of an error. */
export function errorFields(error: unknown): LogFields {
  if (!(error instanceof ConclaveError)) return { reason: describeError(error) };
  const { code, message } = error;
  // The first names the keys and numbers of a content, and the second may quote a stored row.
  if (code === "content-invalid") return { code };
  return { code, reason: code === "corrupt" ? withoutQuotation(message) : message };
}
