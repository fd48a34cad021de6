import { tagOf } from "./kinds.js";
/** The names that other libraries use for our options. */
const SYNONYMS = [
  [/token|auth|api_?key|bearer|jwt/i, "credential"],
  [/url|host|server|endpoint/i, "url"],
  [/timeout|deadline/i, "within"],
  [/timeout/i, "timeoutMs"],
  [/timeout|abort/i, "signal"],
  [/fingerprint|key/i, "registryKey"],
  [/key/i, "key"],
];
/** Makes the check for one function's options. Its errors never show a value, which may be a secret. */
export function optionCheck(names, refuse) {
  const known = Object.keys(names);
  return (options) => {
    if (options === undefined) return;
    if (tagOf(options) !== "Object") throw refuse(`the options must be an object with some of: ${known.join(", ")}`);
    for (const [name, value] of Object.entries(options)) {
      if (value === undefined) continue;
      if (!known.includes(name)) throw refuse(`there is no option \`${name}\`; ${suggest(name, known)}`);
      if (name === "signal" && value !== null && typeof value.aborted !== "boolean")
        throw refuse("`signal` is not an AbortSignal");
    }
  };
}
function suggest(name, known) {
  const plain = name.toLowerCase().replaceAll("_", "");
  const meant =
    known.find((option) => option.toLowerCase() === plain) ??
    SYNONYMS.find(([pattern, option]) => pattern.test(name) && known.includes(option))?.[1];
  return meant === undefined ? `the options are: ${known.join(", ")}` : `did you mean \`${meant}\`?`;
}
