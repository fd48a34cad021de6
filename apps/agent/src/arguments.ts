/** Parses the values of the commands' options. */
import type { JsonValue } from "@conclave/client";
import { InvalidArgumentError } from "commander";
import { AgentError } from "./errors.js";
import { exactJson } from "./exact.js";

export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    if (!/^\d+$/.test(text) || Number(text) < min || Number(text) > max)
      throw new InvalidArgumentError(`Use a whole number from ${min} to ${max}.`);
    return Number(text);
  };
}

/** Commander would keep only the last value. */
export function once(text: string, previous: string | undefined): string {
  if (previous !== undefined) throw new InvalidArgumentError("Give it only once.");
  return text;
}

/** Returns milliseconds since the epoch. `Date.parse` alone would take almost any text with a digit. */
export function time(text: string): number {
  if (/^\d{4}-\d\d-\d\d/.test(text) && !Number.isNaN(Date.parse(text))) return Date.parse(text);
  throw new InvalidArgumentError("Use a time such as 2026-11-01 or 2026-11-01T09:00Z.");
}

/** Collects the values of an option that may be repeated. */
export const each = (text: string, previous: readonly string[] = []): string[] => [...previous, text];

export function parseJson(what: string, text: string | undefined): JsonValue | undefined {
  return text === undefined ? undefined : exactJson(what, text);
}

export function parseObject(what: string, text: string | undefined): Record<string, JsonValue> | undefined {
  const value = parseJson(what, text);
  if (value === undefined || (typeof value === "object" && value !== null && !Array.isArray(value)))
    return value as Record<string, JsonValue> | undefined;
  throw new AgentError("usage", `${what} is a JSON object`);
}
