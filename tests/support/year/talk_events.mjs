// @ts-nocheck
// Events for what users do in their conversations. The entries have the same structure as those in `events.mjs`.

import * as fc from "fast-check";
import { pickOpenDevice, openDevices, pick, user, which } from "./events.mjs";
import { HOUR, MINUTE, SECOND } from "./scheduler.mjs";
import { USERS } from "./world.mjs";

const [ANN, BEN, CEM, MAL] = USERS;
const SHOP = "shop";

/**
 * The possible recipients of a post. The sender is removed from the list, so some groups become direct conversations.
 */
const parties = fc.constantFrom([ANN], [BEN], [CEM], [ANN, BEN], [BEN, CEM], [SHOP], [ANN, SHOP], [BEN, SHOP]);
/** The number of posts to send. If a member is offline, the largest value exceeds the limit on unfinished posts. */
const count = fc.constantFrom(1, 1, 1, 2, 4, 4, 18);
const line = { user, which, line: which };

/** Returns any open device. If none is open, opens one for `user`. */
const someDevice = (world, { user, which }) => pick(openDevices(world), which) ?? pickOpenDevice(world, user, which);

/** Opens the conversation with `parties`, and sends `count` posts without waiting between them. */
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
 * Opens a conversation from the device's list, preferring those that match `isWanted`, and calls `next` once its rows
 * have had time to load.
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

/**
 * Returns an event in which a user opens a conversation from the list. `next` additionally receives the event's
 * arguments and the world.
 */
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
   * Two users chat live, and their posts cross in transit. In a long chat, one tab misses some events. One device may
   * go offline before the last post and then be retired.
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
      // The app stores a single group address and passes it to both devices.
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

  /** A user searches a conversation, jumps to a row, and may then scroll to both ends. */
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

  /**
   * A user blocks a conversation, and may accept it again later. A group can be blocked only while it is still an
   * invitation.
   */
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

  /** A user sends a post, possibly while offline, and then stays, closes the tab or retires the device. */
  writeAndLeave: [
    3,
    {
      ...line,
      offlineMs: fc.constantFrom(0, 5 * SECOND, 5 * SECOND, 2 * MINUTE),
      next: fc.constantFrom("stay", "close", "retireSelf"),
    },
    (world, { line, offlineMs, next, ...who }) => {
      const device = someDevice(world, who);
      if (offlineMs > 0) cutOff(world, device, offlineMs);
      void openSummary(world, device, line, Boolean, async (page, address) => {
        await page.write(address);
        await world.time.sleep(1);
        // Restore the network, so that the retirement finds a post that can be sent but is still unsent.
        if (next === "retireSelf" && offlineMs < MINUTE) device.engine.setNetwork(true);
        if (page.process.isRunning) await device[next]?.();
      });
    },
  ],

  /**
   * The user Mal floods a victim's device with posts to exhaust Mal's quota there, either as a stranger or after the
   * victim has written to Mal. The victim then writes to someone else, and receives a post from another user.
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
