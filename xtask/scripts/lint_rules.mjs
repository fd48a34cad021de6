// The project's custom oxlint rules. `.oxlintrc.json` configures which files each rule applies to.

import { noPackedDeclaration } from "./no_packed_declaration.mjs";
import { noRawContent } from "./no_raw_content.mjs";
import { noSilentCatch } from "./no_silent_catch.mjs";
import { noUncheckedTime } from "./no_unchecked_time.mjs";

export default {
  meta: { name: "conclave" },
  rules: {
    "no-packed-declaration": noPackedDeclaration,
    "no-raw-content": noRawContent,
    "no-silent-catch": noSilentCatch,
    "no-unchecked-time": noUncheckedTime,
  },
};
