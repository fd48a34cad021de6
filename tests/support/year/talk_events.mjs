// @ts-nocheck
// What people do in their conversations. The entries have the form of those in `events.mjs`.

import * as fc from "fast-check";
import { pickOpenDevice, openDevices, pick, user, which } from "./events.mjs";
import { HOUR, MINUTE, SECOND } from "./scheduler.mjs";
import { USERS } from "./world.mjs";

const [ANN, BEN, CEM, MAL] = USERS;
const SHOP = "shop";

/** A writer who is among them is left out, so some groups become conversations of two. */
const parties = fc.constantFrom([ANN], [BEN], [CEM], [ANN, BEN], [BEN, CEM], [SHOP], [ANN, SHOP], [BEN, SHOP]);
/** The largest count is more than a conversation takes while a member is away. */
const count = fc.constantFrom(1, 1, 1, 2, 4, 4, 18);
const line = { user, which, line: which };

/** Returns an open device, or the one to which its user returns. */
const someDevice = (world, { user, which }) => pick(openDevices(world), which) ?? pickOpenDevice(world, user, which);

/** Opens the conversation with these parties, and writes without waiting in between. */
async function write(world, device, parties, { count = 1, isLong } = {}) {
  const { page } = device;
  const others = parties.filter((party) => party !== device.user);
  const named = others.map((party) => (party === SHOP ? world.shop.address : party));
  const address = await page.addressWith(named.length > 0 ? named : [world.shop.address]);
  if (address === undefined) return;
  void page.showList();
  await Promise.all(Array.from({ length: count }, () => page.write(address, { isLong })));
}

/**
 * Opens a line of a device's list, and goes on with `next` when its rows are there. It prefers the lines that
 * `isWanted` selects.
 */
async function openSummary(world, device, number, isWanted, next) {
  const { page } = device;
  const lines = await page.showList();
  const { address } = pick(lines.filter(isWanted), number) ?? pick(lines, number) ?? {};
  if (address === undefined) return;
  const { view } = page.open(address);
  await world.time.sleep(SECOND);
  if (page.process.isRunning) await next(page, address, view.get());
}

/** Returns an event in which somebody opens a line. `next` also gets the event's arguments and the world. */
const openSummaryEvent = (isWanted, next) => (world, args) => {
  void openSummary(world, someDevice(world, args), args.line, isWanted, (...opened) => next(...opened, args, world));
};

const hasNews = ({ unread, isInvitation }) => unread > 0 || isInvitation;

function cutOff(world, { engine }, ms) {
  if (!engine.reachesDeployment) return;
  engine.setNetwork(false);
  world.time.after(ms, () => engine.setNetwork(true));
}

export const TALK_EVENTS = {
  write: [
    6,
    { user, which, parties, count },
    (world, { parties, count, ...who }) => void write(world, someDevice(world, who), parties, { count }),
  ],

  read: [
    6,
    { ...line, answers: fc.boolean() },
    openSummaryEvent(hasNews, async (page, address, { invitation, isFull }, { answers }) => {
      if (invitation?.isWaiting || isFull) await page.choose(address, "accept");
      await page.markRead(address);
      if (answers) await page.write(address);
    }),
  ],

  /**
   * Two people are at their desks, and their posts cross. In a long chat, one tab misses events. One may leave before
   * the last post, and be retired then.
   */
  chat: [
    2,
    {
      users: fc.constantFrom([ANN, BEN], [ANN, CEM], [BEN, CEM]),
      which,
      turns: fc.integer({ min: 2, max: 6 }),
      gapMs: fc.constantFrom(20, 150, 2 * SECOND),
      losesDevice: fc.constantFrom(false, false, true),
    },
    async (world, { users, which, turns, gapMs, losesDevice }) => {
      const devices = users.map((user) => pickOpenDevice(world, user, which));
      // The app keeps one address, and gives it to both.
      const address = `group:${devices.map(({ engine }) => engine.identity.agentName).sort()}`;
      for (let turn = 0; turn < turns; turn++) {
        if (turn === 3 && devices[0].isOpen) devices[0].page.process.missEvents(SECOND);
        for (const { page } of devices.filter(({ isOpen }) => isOpen)) {
          void page.showList();
          void page.write(address);
          if (turn % 2 === 1) void page.markRead(address);
          await world.pass(gapMs);
        }
      }
      const [staying, lost] = devices;
      if (!losesDevice || !staying.isOpen) return;
      lost.close();
      void staying.page.write(address);
      await world.pass(40 * SECOND);
      world.retire(lost.address);
    },
  ],

  /** She searches the conversation, jumps to a row, and may scroll from there to both ends. */
  search: [
    3,
    { ...line, row: which, scrolls: fc.boolean() },
    openSummaryEvent(
      ({ last }) => last?.entry?.position > 3,
      async (page, address, _, { row, scrolls }) => {
        const found = pick(await page.scan(address), row);
        if (found) await page.jump(address, found.key);
        if (scrolls) await page.scroll(address);
      },
    ),
  ],

  /** A group can only be blocked while it is an invitation. She may change her mind. */
  block: [
    2,
    { ...line, ms: fc.constantFrom(2 * MINUTE, 2 * MINUTE, HOUR, Infinity) },
    openSummaryEvent(
      ({ members }) => members.every((member) => member.startsWith("user:")),
      async (page, address, { invitation }, { ms }, world) => {
        if (address.startsWith("group:") && invitation === undefined) return;
        await page.choose(address, "block");
        if (ms === Infinity) return;
        await world.time.sleep(ms);
        if (page.process.isRunning) await page.choose(address, "accept");
      },
    ),
  ],

  /** She writes, perhaps without a network, and then stays, closes the tab or signs out. */
  writeAndLeave: [
    3,
    {
      ...line,
      offlineMs: fc.constantFrom(0, 5 * SECOND, 5 * SECOND, 2 * MINUTE),
      next: fc.constantFrom("stay", "close", "signOut"),
    },
    (world, { line, offlineMs, next, ...who }) => {
      const device = someDevice(world, who);
      if (offlineMs > 0) cutOff(world, device, offlineMs);
      void openSummary(world, device, line, Boolean, async (page, address) => {
        await page.write(address);
        await world.time.sleep(1);
        // A sign-out then meets a post that could leave, and has not.
        if (next === "signOut" && offlineMs < MINUTE) device.engine.setNetwork(true);
        if (page.process.isRunning) await device[next]?.();
      });
    },
  ],

  /**
   * Mal fills her quota at a device, as a stranger or after an answer. Then its user writes to somebody else, and is
   * written to.
   */
  floodPerson: [
    2,
    { user, which, parties, isAnswered: fc.boolean() },
    async (world, { parties, isAnswered, ...who }) => {
      const victim = someDevice(world, who);
      const device = world.addDevice(MAL);
      const { page } = victim;
      if (isAnswered) void page.write(device.address);
      else void page.open(device.address);
      await world.pass(2 * SECOND);
      void write(world, device, [victim.address], { count: 12, isLong: true });
      await world.pass(10 * SECOND);
      device.clear();
      if (victim.isOpen) void write(world, victim, parties);
      const other = openDevices(world).find(({ user }) => user !== victim.user);
      if (other) void write(world, other, [victim.address]);
    },
  ],
};
