/**
 * Validates the custom strings that an app supplies in `labels`, falling back to the default for each invalid one. Does
 * no I/O.
 */
import { tryAppCallback, type InvalidValueHandler } from "./app_callbacks.js";

/** The labels that may return `undefined`. */
const OPTIONAL_LABELS = ["nameTag", "refusal"];

type LabelFunction = (...values: unknown[]) => unknown;

/**
 * Merges the app's `custom` strings over `defaults`. Each resulting entry has the same type as its default, and a
 * function that throws or returns an invalid result falls back to the default.
 */
export function mergeCustomLabels<Labels extends object>(
  defaults: Labels,
  custom: unknown,
  onInvalid: InvalidValueHandler,
): Labels {
  if (custom === undefined) return defaults;
  if (typeof custom !== "object" || custom === null) {
    onInvalid("labels", "expected an object");
    return defaults;
  }
  const entries = Object.entries(defaults).map(([name, fallback]) => [
    name,
    name in custom ? resolveCustomLabel(custom, name, fallback, onInvalid) : fallback,
  ]);
  return Object.fromEntries(entries) as Labels;
}

function resolveCustomLabel(custom: object, name: string, fallback: unknown, onInvalid: InvalidValueHandler): unknown {
  /**
   * Runs app code, which includes property getters. Falls back to `otherwise` if it throws or its result's type is not
   * in `types`.
   */
  function attempt(run: () => unknown, types: readonly string[], otherwise: () => unknown): unknown {
    const call = tryAppCallback(`labels.${name}`, run, onInvalid);
    if (call === undefined) return otherwise();
    const { result } = call;
    if (types.includes(typeof result)) return result;
    onInvalid(`labels.${name}`, `expected a ${types.join(" or ")}, got ${result === null ? "null" : typeof result}`);
    return otherwise();
  }

  const label = attempt(
    () => Reflect.get(custom, name),
    [typeof fallback],
    () => fallback,
  );
  if (typeof label !== "function") return label;
  const results = OPTIONAL_LABELS.includes(name) ? ["string", "undefined"] : ["string"];
  return (...values: unknown[]) =>
    attempt(
      () => label.apply(custom, values),
      results,
      () => (fallback as LabelFunction)(...values),
    );
}
