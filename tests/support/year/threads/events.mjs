// @ts-nocheck
// What can happen in the life of a thread, in the form of `../events.mjs`. The weights of `THREAD_EVENTS` decide how many exports are green.

import * as fc from "fast-check";
import { SOON } from "../checkers.mjs";
import { pick, upTo, which } from "../events.mjs";
import { DAY, HOUR, MINUTE, SECOND } from "../scheduler.mjs";

/** Most events are in one thread. */
const subject = fc.constantFrom(...Array(7).fill("deal"), "other deal");
const place = { who: which, which, subject };
const often = fc.constantFrom(true, true, true, false);

/** The time from opening the page until a person has read it. */
const READING_MS = 3 * SECOND;

/** One of a person's devices. She gets a new one if she has none. */
function deviceOf(world, { who, which }) {
  const user = pick(world.people, who);
  return (
    pick(
      world.usable.filter((device) => device.user === user),
      which,
    ) ?? world.addDevice(user)
  );
}

async function visit(world, devices, subject) {
  for (const device of devices) device.open();
  await world.pass(READING_MS);
  for (const device of devices) void device.look(subject);
  await world.pass(READING_MS);
}

async function say(world, { leaves, isReply, ...place }) {
  const device = deviceOf(world, place);
  await visit(world, [device], place.subject);
  void device.write(place.subject, { isReply });
  await world.pass(READING_MS);
  if (leaves) device.close();
}

/** One device of each person is opened. */
async function gather(world, { which, subject }) {
  const devices = world.people.map((_, who) => deviceOf(world, { who, which }));
  await visit(world, devices, subject);
  // A new device has asked for the history by now.
  if (devices.some(({ oldTexts }) => oldTexts.size > 0)) await visit(world, devices, subject);
}

async function exportBy(world, { gathers, ...place }) {
  if (world.publishedIn(place.subject).length === 0) return;
  const device = deviceOf(world, place);
  await (gathers ? gather(world, place) : visit(world, [device], place.subject));
  void device.export(place.subject);
}

export const THREAD_EVENTS = {
  say: [36, { ...place, leaves: fc.boolean(), isReply: fc.boolean() }, say],

  /** Two people write within a few seconds. */
  chat: [
    4,
    { ...place, gapMs: upTo(5 * SECOND) },
    async (world, { gapMs, ...place }) => {
      const [one, other] = [deviceOf(world, place), deviceOf(world, { ...place, who: place.who + 1 })];
      await visit(world, [one, other], place.subject);
      void one.write(place.subject);
      await world.pass(gapMs);
      void other.write(place.subject);
    },
  ],

  /** Her device lists may be out of date by then. */
  sayOffline: [
    2,
    { ...place, ms: fc.constantFrom(3 * MINUTE, HOUR), newcomer: which },
    async (world, { ms, newcomer, ...place }) => {
      const device = deviceOf(world, place);
      device.setNetwork(false);
      world.time.after(ms, () => device.setNetwork(true));
      if (newcomer < 300) world.addDevice(pick(world.people, newcomer));
      await world.pass(2 * MINUTE);
      await say(world, place);
    },
  ],

  /** The tab crashes at one of the next writes, while it sends a message or receives one. */
  crash: [
    3,
    { ...place, author: which, writes: fc.integer({ min: 1, max: 12 }) },
    async (world, { author, writes, ...place }) => {
      const [device, writer] = [deviceOf(world, place), deviceOf(world, { ...place, who: author })];
      await visit(world, [...new Set([device, writer])], place.subject);
      for (const tab of device.tabs.slice(-1)) tab.writesLeft = writes;
      void writer.write(place.subject);
      await world.pass(READING_MS);
      for (const tab of device.tabs) tab.writesLeft = Infinity;
    },
  ],

  secondTab: [2, place, (world, place) => deviceOf(world, place).addTab(place.subject)],

  newDevice: [2, place, (world, { who, subject }) => visit(world, [world.addDevice(pick(world.people, who))], subject)],

  loseDevice: [
    2,
    { ...place, isRetired: fc.boolean() },
    (world, { isRetired, ...place }) => {
      const device = deviceOf(world, place);
      if (isRetired) world.retire(device.address);
      device.clear();
    },
  ],

  /** Her devices become idle. In the meantime, another member may write. */
  holiday: [
    1,
    place,
    async (world, place) => {
      for (const device of world.devices) device.close();
      await world.pass(20 * DAY);
      await say(world, { ...place, who: place.who + 1, leaves: true });
      await world.pass(11 * DAY);
    },
  ],

  export: [12, { ...place, gathers: often }, exportBy],
};

const how = fc.constantFrom("post", "repair", "transfer");
const lie = fc.constantFrom("withhold", "favour", "equivocate", "backdate", "backdate-first", "invent", "miscount");

async function liarExports(world, { subject }) {
  world.liar.askForConfirmations(subject);
  for (const device of world.usable) device.open();
  await world.pass(5 * SECOND);
  world.liar.export(subject);
}

/** The further events of a life with a liar. */
export const LIES = {
  /** It crashes at one of the writes with which it answers. */
  shopCrashes: [
    8,
    { ...place, writes: fc.integer({ min: 1, max: 4 }) },
    async (world, { writes, ...place }) => {
      for (const process of world.shop.running) process.writesLeft = writes;
      await say(world, place);
    },
  ],

  liarSays: [8, { subject }, ({ liar }, { subject }) => liar.write(subject, "none")],

  liarLies: [8, { subject, lie }, ({ liar }, { subject, lie }) => liar.write(subject, lie)],

  /** Only one device gets his message, and answers it. */
  liarFavours: [
    3,
    place,
    async (world, place) => {
      world.liar.write(place.subject, "favour", deviceOf(world, place).address);
      await say(world, place);
    },
  ],

  liarReveals: [4, { how }, ({ liar }, { how }) => liar.reveal(how)],

  liarShares: [
    3,
    { ...place, isCut: fc.boolean() },
    (world, { isCut, ...place }) => world.liar.share(deviceOf(world, place), place.subject, isCut),
  ],

  /** From a new device, which is like that of a thief of his login. The others may read the last message only after it has registered. */
  liarWants: [
    5,
    { ...place, areAway: fc.boolean() },
    async (world, { areAway, ...place }) => {
      if (areAway) for (const device of world.devices) device.close();
      await say(world, place);
      await world.pass(2 * MINUTE);
      world.liar.addDevice();
      world.liar.want(place.subject);
      await world.pass(2 * MINUTE);
      await visit(world, world.usable, place.subject);
      world.liar.write(place.subject, "none");
      await world.pass(READING_MS);
      world.liar.want(place.subject);
    },
  ],

  liarExports: [10, { subject }, liarExports],

  /** He names a message that he withholds, and reveals it after the answer. It may also arrive while the answer is typed. */
  liarSlipsIn: [
    5,
    { ...place, how, whileTyping: fc.boolean() },
    async (world, { how, whileTyping, ...place }) => {
      const [{ liar }, device] = [world, deviceOf(world, place)];
      liar.write(place.subject, "withhold");
      if (!whileTyping) liar.write(place.subject, "none");
      await visit(world, [device], place.subject);
      void device.write(place.subject, { delayMs: whileTyping ? 2 * READING_MS : 0 });
      await world.pass(READING_MS);
      liar.reveal(how);
      await world.pass(2 * READING_MS);
      await liarExports(world, place);
    },
  ],

  /** A person writes twice and loses her devices. He gives her next one a history without her last message. */
  liarCuts: [
    3,
    place,
    async (world, place) => {
      for (let count = 0; count < 2; count++) await say(world, place);
      await world.pass(SOON);
      for (const device of world.devicesOf(pick(world.people, place.who))) device.clear();
      world.liar.share(deviceOf(world, place), place.subject, true);
      await world.pass(READING_MS);
      await liarExports(world, place);
    },
  ],
};
