// Uses MDN's compatibility data to determine which features the oldest supported browsers lack.

/** @import { BrowserName, Identifier } from "@mdn/browser-compat-data" */
import data from "@mdn/browser-compat-data" with { type: "json" };
import { oldestVersion } from "./readme.mjs";

export { data };

/** The oldest supported browsers as `[name, version]` pairs, such as `["safari", "16.4"]`. */
export const BROWSERS = ["Chrome", "Firefox", "Safari"].map(
  (name) => /** @type {[BrowserName, string]} */ ([name.toLowerCase(), oldestVersion(name)]),
);

/**
 * Returns whether all of the oldest supported browsers implement `feature` without a flag or a prefix.
 * @param {Identifier} feature
 */
export function isSupportedEverywhere(feature) {
  return BROWSERS.every(([browser, version]) =>
    [feature.__compat?.support[browser] ?? []]
      .flat()
      .some(
        ({ version_added: added, flags, prefix, alternative_name: alias }) =>
          added &&
          !flags &&
          !prefix &&
          !alias &&
          added.replace("≤", "").localeCompare(version, "en", { numeric: true }) <= 0,
      ),
  );
}

/**
 * Returns the APIs that at least one of the oldest supported browsers lacks, as `[name]` for a global and
 * `[name, member]` for a member.
 */
export function newerApis() {
  /** @type {Record<string, Identifier>} */
  const features = { ...data.api, ...data.javascript.builtins };
  return Object.entries(features).flatMap(([name, feature]) => {
    if (!isSupportedEverywhere(feature)) return [[name]];
    return Object.keys(feature)
      .filter((member) => feature[member].__compat && !isSupportedEverywhere(feature[member]))
      .map((member) => [name, member]);
  });
}

/**
 * Deletes the APIs listed by `newerApis`, to simulate an old browser. Runs in a page.
 * @param {string[][]} apis
 */
export function removeApis(apis) {
  for (const [name, member] of apis) {
    const owner = name === "TypedArray" ? Object.getPrototypeOf(Uint8Array) : Reflect.get(globalThis, name);
    if (member === undefined) Reflect.deleteProperty(globalThis, name);
    else if (member.endsWith("_static")) Reflect.deleteProperty(owner ?? {}, member.replace("_static", ""));
    else {
      const key = member.startsWith("@@") ? Reflect.get(Symbol, member.slice(2)) : member;
      const inherited = name === "Window" ? globalThis : owner?.prototype;
      for (const holder of [owner, inherited]) Reflect.deleteProperty(holder ?? {}, key);
    }
  }
}
