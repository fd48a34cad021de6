// @ts-nocheck
// The checkers of a thread's life. They have the form of those in `../checkers.mjs`, and read only the record of the `ThreadWorld`.

import { DAY, MINUTE } from "../scheduler.mjs";

/** Calls of one device's engine, with nothing to do. Polling every five minutes would take far more. */
const CALLS_A_DAY = 300;

const greenFiles = ({ files }) => files.filter(({ doubts }) => doubts.length === 0);

/** Whether a message may stand above an honest one, although its author was not shown it. */
function mayBeAbove(world, above, message) {
  const { device, storedAt = Infinity } = message;
  // A tab may have crashed before `send` resolved.
  if (above.device === device) return true;
  const hasCome = (how) => world.postsWith(above, device.address, how).some(({ at }) => at <= storedAt);
  // The shop has every message that has come. A person also has the old ones of a shared history.
  if (device === world.shop) return hasCome();
  return hasCome("transfer") && Date.parse(above.payload.at) < message.activeSince + MINUTE;
}

/** What a device must show in the end, with the reason. */
function* dueOn(world, device) {
  for (const message of world.messages.values()) {
    if (message.audience?.includes(device)) yield [message, "was sent to it"];
    if (message.device === device && message.storedAt) yield [message, "it wrote"];
    if (isRepairable(world, message, device)) yield [message, "an honest message names"];
  }
  for (const consent of world.consents)
    if (consent.for === device && consent.sentAt)
      for (const text of consent.texts) yield [world.messages.get(text), `${consent.device.label} has shared`];
}

/** A device asks only the first that names a message. Each that may be the first must have it from its author, and list the asker. */
function isRepairable(world, message, device) {
  const all = world.publishedIn(message.subject);
  const isFounder = ({ activeSince }) => activeSince < world.beganAt;
  const isFirstHand = (one, { address }) => world.postsWith(one, address).every(({ signal }) => !signal);
  const isSource = (child) =>
    child.audience?.includes(device) &&
    world.usable.includes(child.device) &&
    isFounder(child.device) &&
    isFirstHand(child, device) &&
    isFirstHand(message, child.device);
  const children = all.filter(({ payload }) => payload.parents.includes(message.hash));
  // A message from before its registration ends a device's listing.
  const isBackdated = all.some(({ payload }) => Date.parse(payload.at) < device.registeredAt);
  return isFounder(device) && !isBackdated && children.length > 0 && children.every(isSource);
}

export const THREAD_CHECKERS = {
  "a green file shows what each author had": (world) =>
    function* () {
      for (const { messages } of greenFiles(world))
        for (const [position, message] of messages.entries()) {
          if (message.device === undefined) continue;
          const [above, { text, had = new Set([text.slice("re ".length)]) }] = [messages.slice(0, position), message];
          for (const one of had) if (!above.some(({ text }) => text === one)) yield `"${one}" is not above "${text}"`;
          for (const one of above)
            if (!had.has(one.text) && !mayBeAbove(world, one, message)) yield `"${one.text}" is above "${text}"`;
        }
    },

  /** The report names the time of the file's first message, and promises nothing before it. */
  "a green file lacks no honest message": (world) =>
    function* () {
      for (const { messages, confirmations } of greenFiles(world)) {
        const begin = Math.min(...messages.map(({ payload }) => Date.parse(payload.at)));
        const end = Math.min(...confirmations.map(({ at }) => at));
        for (const message of world.messages.values()) {
          const isDue = message.subject === messages[0].subject && message.calledAt >= begin && message.sentAt < end;
          if (isDue && !messages.includes(message)) yield `it lacks "${message.text}"`;
        }
      }
    },

  "a new device gets no old message without consent": (world) =>
    function* () {
      for (const { post, to, texts } of world.consent === "members" ? [] : world.posts) {
        const [sender, receiver] = [world.deviceAt(post.author), world.deviceAt(to) ?? world.liar?.devices.get(to)];
        if (receiver === undefined || world.liar?.devices.has(post.author)) continue;
        const consents = world.consents.filter((consent) => consent.device === sender && consent.for === receiver);
        const isShared = (text) =>
          consents.some(({ subject }) => sender.user === receiver.user || subject === world.messages.get(text).subject);
        for (const text of texts)
          if (receiver.oldTexts.has(text) && !isShared(text))
            yield `${receiver.label} gets "${text}" from ${sender?.label ?? post.author}`;
      }
    },

  "a row is shown once, in its own thread": (world) =>
    function* () {
      for (const { label, shown } of world.devices)
        for (const [subject, texts] of shown)
          for (const [index, text] of texts.entries())
            if (texts.indexOf(text) < index || world.messages.get(text).subject !== subject)
              yield `${label} shows "${text}" in ${subject}`;
    },

  "honest devices converge": (world) =>
    function* () {
      for (const device of world.phase === "returned" ? world.usable : [])
        for (const [{ text, subject }, reason] of dueOn(world, device))
          if (!device.shown.get(subject).includes(text)) yield `${device.label} lacks "${text}", which ${reason}`;
    },

  "serve answers each message once, and no history": (world) =>
    function* () {
      const { shop, messages } = world;
      for (const text of world.repeated) yield `two messages say "${text}"`;
      for (const text of shop.handled)
        if (world.postsWith({ text }, shop.address, "author").length === 0) yield `the handler gets "${text}"`;
      for (const { post, signal, to, texts } of world.phase === "returned" ? world.posts : []) {
        if (to !== shop.address || signal || world.registry.isRetired(post.author)) continue;
        const isDue = shop.engine.sideWith(post.author).isCertified(post);
        if (isDue && !messages.has(`re ${texts[0]}`)) yield `"${texts[0]}" has no reply`;
      }
    },

  "nothing polls or posts for ever": (world) => {
    let before;
    return function* () {
      const { engines, posts, time } = world;
      const now = { at: time.now, posts: posts.length, calls: [...engines.values()].map(({ calls }) => calls) };
      if (world.phase !== "resting") return void (before = now);
      if (now.posts > before.posts) yield `${posts.at(-1).post.author} still posts`;
      if (now.at - before.at >= DAY - MINUTE)
        for (const [index, { identity, processes }] of [...engines.values()].entries())
          if (now.calls[index] - before.calls[index] > CALLS_A_DAY * processes.size)
            yield `${identity.label} makes ${now.calls[index] - before.calls[index]} calls a day`;
    };
  },
};
