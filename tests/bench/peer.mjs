// `cargo xtask bench peer`: compares the backend with an ordered log built on partyserver and SQLite. With `--against`,
// it compares the backend with an earlier build instead. tests/bench/README.md explains the result rows.

import { measureColdIsolate } from "./peer/cold.mjs";
import { measureManyReaders, measureManyTopics, measureOnePublisher, measureReading } from "./peer/warm.mjs";
import { chosenParts } from "./support/figures.mjs";

const PARTS = {
  cold: measureColdIsolate,
  topics: measureManyTopics,
  read: measureReading,
  single: measureOnePublisher,
  readers: measureManyReaders,
};

for (const name of chosenParts(Object.keys(PARTS))) await PARTS[name]();
