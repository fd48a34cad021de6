// @ts-nocheck
// The checker of the marks on replies (decision 0090). It has the form of those in `checkers.mjs`.
//
// It ignores the lists in a context, and compares the posts above a reply with the rows on its author's page at the
// time.

import { isMarkedReplaced, postName } from "./page.mjs";
import { describe, messagesInReport, openVisits } from "./talk_checkers.mjs";

export const LIAR_CHECKERS = {
  "no honest member's posts are called changed": (world) =>
    function* () {
      for (const { page, side, snapshot } of openVisits(world))
        if (snapshot.changedRows.length > 0 && !canChange(side.topic)) yield `${describe(page, side)} has changedRows`;
    },

  "a reply's marks say whether it stands below what its author was shown": (world) => {
    const checkedRows = new WeakSet();
    /** By topic: how many posts its last report had. */
    const reported = new Map();
    return function* () {
      const visits = openVisits(world).map(({ page, side, snapshot }) => ({ page, side, rows: snapshot.rows }));
      for (const { page, side, rows } of [...world.glimpses.splice(0), ...visits]) {
        if (checkedRows.has(rows)) continue;
        checkedRows.add(rows);
        for (const problem of findRowProblems(world, side.topic, rows)) yield `${describe(page, side)} ${problem}`;
      }
      for (const topic of world.messages.keys()) {
        // A report reads the whole history, so an honest one must first double.
        const side = topic.sides.find(
          ({ certified }) => certified > (reported.get(topic) ?? 0) * (topic.hasLiar ? 1 : 2),
        );
        if (side === undefined) continue;
        reported.set(topic, side.certified);
        for (const problem of findReportProblems(world, side))
          yield `the report on ${world.labelOf(topic.address)} ${problem}`;
      }
    };
  },
};

const canChange = (topic) => topic.hasLiar || topic.hasDroppedNotice;

/** Whether a reply says that posts had changed after they were shown. */
const admitsChange = ({ content }) => content.at(-1).value?.otherPosts === true;

/** The rows, below the older posts that are not loaded. Those count as shown. */
const withOlderPosts = (topic, rows) => [...topic.published.slice(0, rows[0]?.entry?.position ?? 0), ...rows];

const postsBy = (author, posts) => posts.filter((post) => post.author === author);
const startsWith = (posts, start) => start.every(({ hash }, index) => posts[index]?.hash === hash);

function* findRowProblems(world, topic, rows) {
  const posts = withOlderPosts(topic, rows);
  const older = posts.length - rows.length;
  for (const [index, row] of rows.entries()) {
    // The shop's view may hide a device's posts, and says so.
    if (row.followsGap && index > 0) return;
    // A reply with nobody's row above it seems to answer nothing.
    const isAlone = older > 0 && rows.slice(0, index).every(({ author }) => author === row.author);
    if (!isAlone || row.marks.length > 0) yield* findReplyProblems(world, topic, row, posts.slice(0, older + index));
  }
}

function* findReportProblems(world, side) {
  const { topic, history } = side;
  for (const [index, { marks }] of messagesInReport(side, 0).entries()) {
    const reply = { ...history[index], marks: marks.filter(({ topic }) => topic === "order") };
    yield* findReplyProblems(world, topic, reply, history.slice(0, index));
  }
}

/** A reply is unmarked exactly if the other members' posts above it are those that its author was shown, in order. */
function* findReplyProblems(world, topic, reply, above) {
  const name = postName(reply);
  const { rows, hasSeenChange } = world.shownRows.get(name) ?? {};
  // The liar and the shop's handler have no page.
  if (rows === undefined) return;
  const shown = withOlderPosts(topic, rows);
  const others = topic.members.filter((member) => member !== reply.author);
  const continues = (posts, start) => others.every((one) => startsWith(postsBy(one, posts), postsBy(one, start)));
  const hashesOfOthers = (posts) => posts.flatMap(({ author, hash }) => (author === reply.author ? [] : hash)).join();
  const isAsShown = hashesOfOthers(above) === hashesOfOthers(shown);
  const kinds = reply.marks.map(({ kind }) => kind);
  if ((!isAsShown || hasSeenChange || admitsChange(reply)) && kinds.length === 0) yield `does not mark "${name}"`;
  if (admitsChange(reply) && canChange(topic)) return;

  // Below a gap, or on a page with only own posts, the author may not have seen the older ones.
  const hasGap = rows.some(({ followsGap }) => followsGap);
  const mustBePlain = isAsShown && !hasGap && rows.some(({ author }) => author !== reply.author);
  // Her engine drops a notice that exceeds its author's quota. She was then really shown other posts.
  const isHonest = !topic.hasLiar && !hasGap && continues(topic.published, shown);
  if (mustBePlain ? kinds.length > 0 : isHonest && isMarkedReplaced(reply)) yield `marks "${name}" as ${kinds}`;
}
