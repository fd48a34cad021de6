/** A fault in an app's props comes again at every render, and must not fill the log. */
import type { Log } from "../../rules/log/log.js";

/** The values that each log was warned of. An app that writes its `words` inline gets a new presenter at every render. */
const warned = /* @__PURE__ */ new WeakMap<Log, Set<string>>();

export function warnOnce(log: Log, value: string, reason: string): void {
  const values = warned.get(log) ?? new Set();
  if (values.has(value)) return;
  warned.set(log, values.add(value));
  log.warn("the chat shows a default in place of an invalid value", { value, reason });
}
