// Loads the WebAssembly module of tests/bench/verification. `cargo xtask bench` builds it, and passes its path in
// CONCLAVE_FIGURES.

import fs from "node:fs";

export const readCases = () => fs.readFileSync(process.env.CONCLAVE_FIGURES);

/** Starts the module in a page and prepares the case `number`. Returns a handle of the module's exports. */
export function prepareCase(page, number) {
  return page.evaluateHandle(
    async ([base64, number]) => {
      const bytes = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
      const { instance } = await WebAssembly.instantiate(bytes, {});
      if (!instance.exports.prepare(number)) throw new Error(`there is no case ${number}`);
      return instance.exports;
    },
    [readCases().toString("base64"), number],
  );
}
