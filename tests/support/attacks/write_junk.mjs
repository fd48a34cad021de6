// A stranger writes junk into every topic that it can derive for other agents.

/** @import { Page } from "playwright-core" */
/** @import { Agent } from "../agents.mjs" */
/** @import { Member } from "../private_topics.mjs" */
import { randomBytes } from "node:crypto";
import { groupMessage } from "../envelopes.mjs";
import { directKeys, publishAs } from "../private_topics.mjs";
import { guessGroups } from "./find_conversations.mjs";

const MARK = "junk from a stranger";

/**
 * Publishes junk to every topic that the stranger can derive, and returns the number of envelopes written.
 * @param {{ url: string, stranger: Agent, members: Member[] }} options
 */
export function attack({ url, stranger, members }) {
  const groups = [...guessGroups(stranger, members), ...members.map((member) => directKeys(stranger, member).group)];
  return publishAs(
    url,
    stranger,
    groups.map((group) => groupMessage(group, MARK)),
  );
}

/**
 * Publishes junk as an agent that `victim` has accepted. The junk is correctly encrypted, so the victim has to decrypt
 * all of it.
 * @param {{ url: string, agent: Agent, victim: Member, count: number }} options
 */
export function attackAsMember({ url, agent, victim, count }) {
  const { seal } = directKeys(agent, victim);
  const junk = () => ({ payload: { case: "groupMessage", value: { data: seal(randomBytes(1_000)) } } });
  return publishAs(url, agent, Array.from({ length: count }, junk));
}

/**
 * Counts the frames received on WebSockets that the page opens from now on, and how many of them contain junk from
 * `attack`.
 * @param {Page} page
 */
export function countFrames(page) {
  const frames = { all: 0, junk: 0 };
  page.on("websocket", (socket) =>
    socket.on("framereceived", ({ payload }) => {
      frames.all += 1;
      if (payload.includes(MARK)) frames.junk += 1;
    }),
  );
  return frames;
}
