// `cargo xtask bench browser`: measures the client's performance in a Chromium page. tests/bench/README.md explains the
// result rows.

import { RAISED_LIMITS } from "../support/counting/budget.mjs";
import { Machine, RUNTIMES } from "../support/machine.mjs";
import { WITH_USERS } from "../support/users.mjs";
import { measureAfterSilence } from "./browser/after_silence.mjs";
import { measureFiles } from "./browser/files.mjs";
import { measureFirstVisit } from "./browser/first_visit.mjs";
import { measureMissedPosts } from "./browser/missed.mjs";
import { measureCallCounts, measureHumanPace, measureBurst, measureRowCount } from "./browser/post.mjs";
import { measureSealing } from "./browser/sealing.mjs";
import { compareStarts, measureLargeStart, measureStart } from "./browser/start.mjs";
import { measureHostileTexts } from "./browser/texts.mjs";
import { isComparison } from "./support/builds.mjs";
import { chosenParts } from "./support/figures.mjs";

const WITHOUT_LOGIN = {
  ...(isComparison ? { start: compareStarts } : { start: measureStart, large: measureLargeStart }),
  missed: measureMissedPosts,
};
const WITH_LOGIN = {
  post: measureBurst,
  paced: measureHumanPace,
  counts: measureCallCounts,
  visit: measureFirstVisit,
  ...(!isComparison && {
    rows: measureRowCount,
    silence: measureAfterSilence,
    texts: measureHostileTexts,
    files: measureFiles,
    sealing: measureSealing,
  }),
};
const WITH_FILES = { CONCLAVE_FILES_ENABLED: "true", CONCLAVE_FILES_BUDGET_MIB: 1_024 };
const PARTS = { ...WITHOUT_LOGIN, ...WITH_LOGIN };

const chosen = chosenParts(Object.keys(PARTS));
if (chosen.length === 0) console.error(`CONCLAVE_BENCH_PARTS names none of: ${Object.keys(PARTS).join(", ")}`);

for (const name of chosen) {
  console.error(`preparing the part "${name}"`);
  const machine = new Machine(RUNTIMES.Node);
  try {
    await machine.start({
      ...RAISED_LIMITS,
      ...(name in WITH_LOGIN && WITH_USERS),
      ...(name === "files" && WITH_FILES),
    });
    await PARTS[name](machine);
  } finally {
    await machine.stop();
  }
}
