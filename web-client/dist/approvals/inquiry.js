/** How long a decision may stay uncertified before the asker posts "received". Its push wakes the device. */
export const RECEIVED_AFTER_MS = 5_000;
/** For this long after the end, a new device still gets the request, with its outcome. */
export const LATECOMERS_MS = 600_000;
/** A request goes to at most this many devices. Only its user can use them up. */
export const DEVICES_MAX = 100;
/** The shortest time between two looks for new devices. */
const LOOK_MS_MIN = 2_000;
/** Applies a change. The caller reads and writes in one atomic step, so the first choice stays for ever. */
export function changed(stored, change) {
  if (change.kind === "choose") return { ...stored, choice: stored.choice ?? change.choice };
  return { ...stored, devices: [...new Set([...stored.devices, change.device])].slice(0, DEVICES_MAX) };
}
/** What this process knows of one device. */
class Device {
  line;
  /** When the announced decision, and the certified one, were first read. */
  decidingSince;
  decidedSince;
  /** `confirmed` by a lookup that began after its decision was read. `retired` is final. */
  standing = "unchecked";
  notes = new Set();
}
export class Inquiry {
  #stored;
  #recipients = [];
  #knockedAt = 0;
  #devices = new Map();
  constructor(stored) {
    this.#stored = stored;
  }
  get stored() {
    return this.#stored;
  }
  /** The store has this now. */
  loaded(stored) {
    this.#stored = stored;
  }
  /** A lookup of any age names the devices that get new posts, and the retired ones. */
  lookedUp(recipients, retired) {
    this.#recipients = recipients;
    for (const agent of retired) if (this.#stored.devices.includes(agent)) this.#device(agent).standing = "retired";
  }
  /** The conversation with a listed device was read. Pass the same `now` for all conversations of one reading. */
  read(agent, line, now) {
    const device = this.#device(agent);
    device.line = line;
    device.decidingSince = line.isDeciding ? (device.decidingSince ?? now) : undefined;
    if (line.decision !== undefined) device.decidedSince ??= now;
  }
  /** The step `check` has its answer. */
  checked(agent, isRetired) {
    this.#device(agent).standing = isRetired ? "retired" : "confirmed";
  }
  /** The step `note` is done. */
  noted(agent, { kind }) {
    this.#device(agent).notes.add(kind);
  }
  /** A device of the user that is not listed has said hello. */
  knocked(now) {
    this.#knockedAt = now;
  }
  /** Returns the steps that are due. They can run in any order, and any of them may fail. */
  steps(now) {
    const { choice, expiresAt } = this.#stored;
    if (choice !== undefined) {
      const isRecent = now < choice.at + LATECOMERS_MS;
      return [...(isRecent ? this.#requests(choice.at, Math.max(now, choice.at)) : []), ...this.#outcomes(choice)];
    }
    if (now >= expiresAt) return [{ kind: "choose", choice: { outcome: "expired", at: expiresAt } }];
    const [first] = this.#decisions();
    if (first?.standing === "confirmed")
      return [{ kind: "choose", choice: { outcome: first.decision.outcome, at: now, decision: first.decision } }];
    if (first !== undefined) return [{ kind: "check", device: first.decision.device }];
    return [...this.#requests(expiresAt, now), ...this.#acknowledgments(now)];
  }
  /** The devices that have the request and are not retired. */
  asked() {
    return this.#asked().map(({ agent }) => agent);
  }
  /** The choice, unless some outcome must wait for the `hash` of its request. */
  result() {
    return this.#asked().every(({ line }) => line.request !== undefined) ? this.#stored.choice : undefined;
  }
  /** Whether nothing is left to do. An outcome that cannot be posted is given up with the latecomers. */
  isOver(now) {
    const choice = this.result();
    if (choice === undefined) return false;
    return now >= choice.at + LATECOMERS_MS || (!this.#isToUser() && this.#outcomes(choice).length === 0);
  }
  /** The time between two looks for new devices: a quarter of the time since the last news, and at most `longestMs`. */
  lookEveryMs(now, longestMs) {
    const { askedAt, choice } = this.#stored;
    const quietMs = now - Math.max(askedAt, choice?.at ?? 0, this.#knockedAt);
    return Math.min(Math.max(quietMs / 4, LOOK_MS_MIN), longestMs);
  }
  /** When to look again if no post arrives. A step that is still due has failed, and is tried again at the next look. */
  dueAt(now, longestMs) {
    const { choice, expiresAt } = this.#stored;
    const looks = this.#isToUser() || choice !== undefined || this.#asked().length === 0 || this.steps(now).length > 0;
    const times = [
      looks ? now + this.lookEveryMs(now, longestMs) : expiresAt,
      choice === undefined ? expiresAt : Infinity,
      ...(choice === undefined ? this.#deciding().map(({ dueAt }) => dueAt) : []).filter((time) => time > now),
    ];
    return Math.min(...times);
  }
  #isToUser() {
    return this.#stored.to.startsWith("user:");
  }
  #device(agent) {
    const device = this.#devices.get(agent) ?? new Device();
    this.#devices.set(agent, device);
    return device;
  }
  #asked() {
    return [...this.#devices].flatMap(([agent, device]) =>
      device.line?.isAsked && device.standing !== "retired" ? [{ ...device, agent, line: device.line }] : [],
    );
  }
  /** In the order in which they were read. Conversations have no common order, so in one reading a rejection comes first. */
  #decisions() {
    const rank = ({ outcome }) => (outcome === "rejected" ? 0 : 1);
    return this.#asked()
      .flatMap(({ agent, line: { decision }, decidedSince = 0, standing }) =>
        decision ? [{ decision: { ...decision, device: agent }, decidedSince, standing }] : [],
      )
      .sort((one, other) => one.decidedSince - other.decidedSince || rank(one.decision) - rank(other.decision));
  }
  /** The announced decisions that have had no "received". */
  #deciding() {
    return this.#asked().flatMap(({ agent, line: { request }, decidingSince, notes }) =>
      request !== undefined && decidingSince !== undefined && !notes.has("received")
        ? [{ agent, request, dueAt: decidingSince + RECEIVED_AFTER_MS }]
        : [],
    );
  }
  #requests(deadline, at) {
    const { devices } = this.#stored;
    return this.#recipients.flatMap((device) => {
      if (!devices.includes(device)) return devices.length < DEVICES_MAX ? [{ kind: "list", device }] : [];
      const { line, standing } = this.#device(device);
      return line?.isAsked === false && standing !== "retired" ? [{ kind: "ask", device, deadline, at }] : [];
    });
  }
  #acknowledgments(now) {
    return this.#deciding()
      .filter(({ dueAt }) => dueAt <= now)
      .map(({ agent, request }) => ({ kind: "note", device: agent, note: { kind: "received", question: request } }));
  }
  #outcomes({ outcome, decision }) {
    return this.#asked().flatMap(({ agent, line: { request }, notes }) => {
      if (request === undefined || notes.has("outcome")) return [];
      const note = { kind: "outcome", question: request, outcome, decision: decision?.hash ?? null };
      return [{ kind: "note", device: agent, note }];
    });
  }
}
