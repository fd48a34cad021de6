// `cargo xtask bench verification`: compares the cost of validating an envelope with that of its cryptography alone.
// Runs under Node as WebAssembly, compiled like the Worker.

import { readCases } from "./support/cases.mjs";

/** The numbers match tests/bench/verification/src/cases.rs. `most` is the highest acceptable ratio. */
const CASES = [
  { number: 0, what: "a group message of 1 KiB, over SHA-256 twice", most: 10 },
  { number: 1, what: "a key package, over its two signatures" },
  { number: 2, what: "an identity update after 1 predecessor, nothing remembered, over all signatures", most: 1.25 },
  { number: 3, what: "the same, the log remembered, over its own signatures" },
  { number: 4, what: "an identity update after 255 predecessors, nothing remembered, over all signatures", most: 1.25 },
  { number: 5, what: "the same, the log remembered, over its own signatures" },
  { number: 6, what: "a member refuses 4 KiB of junk on a conversation's topic, over the cipher" },
  {
    number: 7,
    what: "a member refuses 4 KiB of junk on its invitation topic, over one key agreement",
    most: 1.5,
  },
  {
    number: 8,
    what: "a member refuses an invitation in another agent's name, over a key agreement and a signature",
    most: 1.5,
  },
  {
    number: 9,
    what: "a member refuses a signed invitation with a forged card, over a key agreement and a signature",
    most: 1.5,
  },
];

const quick = process.argv.includes("--quick");
const TURNS = quick ? 5 : 15;
/** Minimum CPU time of a turn, in milliseconds. */
const TURN_MS = quick ? 20 : 100;

const { instance } = await WebAssembly.instantiate(readCases(), {});
const { prepare, floor, act } = instance.exports;

/** Measures CPU microseconds per round, so other programs on the machine do not affect the result. */
const timed = (work, rounds) => {
  const start = process.cpuUsage().user;
  work(rounds);
  return (process.cpuUsage().user - start) / rounds;
};
const median = (values) => values.toSorted((one, other) => one - other)[values.length >> 1];
/** Finds the number of rounds that fills a turn. */
const roundsOf = (work) => {
  let rounds = 1;
  while (timed(work, rounds) * rounds < TURN_MS * 1000) rounds *= 2;
  return rounds;
};
const digits = (value) => String(Number(value.toPrecision(3)));

for (const { number, what, most } of CASES) {
  if (!prepare(number)) throw new Error(`there is no case ${number}`);
  const rounds = [floor, act].map(roundsOf);
  const turns = Array.from({ length: TURNS }, () => [timed(floor, rounds[0]), timed(act, rounds[1])]);
  const ratio = median(turns.map(([under, ours]) => ours / under));
  const cost = median(turns.map(([, ours]) => ours));
  console.log(
    JSON.stringify({
      what,
      unit: "µs of CPU",
      floor: digits(median(turns.map(([under]) => under))),
      backend: digits(cost),
      ratio: ratio.toFixed(2),
      ...(most && { goal: `at most ${most}`, is_met: ratio <= most }),
    }),
  );
}
