// @ts-nocheck
// Checks the marks on replies (decision 0090). The checkers have the same structure as those in `checkers.mjs`.
//
// They ignore the lists in a post's context, and instead compare the posts above a reply with the rows that were on its
// author's page when it was written.

import { isMarkedReplaced, postName } from "./page.mjs";
import { describe, messagesInReport, openVisits } from "./talk_checkers.mjs";

export const LIAR_CHECKERS = {
  "an honest member's posts are never reported as changed": (world) =>
    function* () {
      for (const { page, side, snapshot } of openVisits(world))
        if (snapshot.changedRows.length > 0 && !canChange(side.topic)) yield `${describe(page, side)} has changedRows`;
    },

  "a reply is marked if and only if the posts above it differ from what its author saw": (world) => {
    const checkedRows = new WeakSet();
    /** The number of posts in the most recently checked report, keyed by topic. */
    const reported = new Map();
    return function* () {
      const visits = openVisits(world).map(({ page, side, snapshot }) => ({ page, side, rows: snapshot.rows }));
      for (const { page, side, rows } of [...world.glimpses.splice(0), ...visits]) {
        if (checkedRows.has(rows)) continue;
        checkedRows.add(rows);
        for (const problem of findRowProblems(world, side.topic, rows)) yield `${describe(page, side)} ${problem}`;
      }
      for (const topic of world.messages.keys()) {
        // Building a report reads the whole history, so a conversation without a liar is rechecked only after it has
        // doubled in length.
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

/** Returns whether a reply's context states that posts changed after they were shown to its author. */
const admitsChange = ({ content }) => content.at(-1).value?.otherPosts === true;

/** Returns `rows` preceded by the older posts that are not loaded, which count as shown. */
const withOlderPosts = (topic, rows) => [...topic.published.slice(0, rows[0]?.entry?.position ?? 0), ...rows];

const postsBy = (author, posts) => posts.filter((post) => post.author === author);
const startsWith = (posts, start) => start.every(({ hash }, index) => posts[index]?.hash === hash);

function* findRowProblems(world, topic, rows) {
  const posts = withOlderPosts(topic, rows);
  const older = posts.length - rows.length;
  for (const [index, row] of rows.entries()) {
    // The shop's view can hide a device's posts. It flags the gap, and the rows after it are not checked.
    if (row.followsGap && index > 0) return;
    // If none of the loaded rows above a reply is from another member, the reply does not appear to answer anything, so
    // it needs no mark.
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

/**
 * Yields the problems with a reply's marks. A reply must be unmarked if and only if the other members' posts above it
 * are the ones that its author was shown, in the same order.
 */
function* findReplyProblems(world, topic, reply, above) {
  const name = postName(reply);
  const { rows, hasSeenChange } = world.shownRows.get(name) ?? {};
  // The liar and the shop's handler have no page, so no rows were recorded for their posts.
  if (rows === undefined) return;
  const shown = withOlderPosts(topic, rows);
  const others = topic.members.filter((member) => member !== reply.author);
  const continues = (posts, start) => others.every((one) => startsWith(postsBy(one, posts), postsBy(one, start)));
  const hashesOfOthers = (posts) => posts.flatMap(({ author, hash }) => (author === reply.author ? [] : hash)).join();
  const isAsShown = hashesOfOthers(above) === hashesOfOthers(shown);
  const kinds = reply.marks.map(({ kind }) => kind);
  if ((!isAsShown || hasSeenChange || admitsChange(reply)) && kinds.length === 0) yield `does not mark "${name}"`;
  if (admitsChange(reply) && canChange(topic)) return;

  // If the page had a gap, or showed only the author's own posts, the author may not have seen the older posts.
  const hasGap = rows.some(({ followsGap }) => followsGap);
  const mustBePlain = isAsShown && !hasGap && rows.some(({ author }) => author !== reply.author);
  // The replier's engine drops a notice that exceeds its sender's quota. In that case the replier really was shown
  // different posts.
  const isHonest = !topic.hasLiar && !hasGap && continues(topic.published, shown);
  if (mustBePlain ? kinds.length > 0 : isHonest && isMarkedReplaced(reply)) yield `marks "${name}" as ${kinds}`;
}
