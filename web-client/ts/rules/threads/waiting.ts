/** Decides for whom a thread waits. It goes by the age of the rows, so that a short visit learns it too. Does no I/O. */
import { isUser } from "../addresses.js";
import type { Device } from "../users/device_list.js";
import { isGroup, othersIn } from "./address.js";
import type { Overview } from "./overview.js";
import { isPlainRow } from "./rows.js";
import type { Party, Row, ThreadAddress } from "./types.js";

/** A member that is online certifies a post within this time. */
const PATIENCE_MS = 5_000;

interface Facts {
  readonly rows: readonly Row[];
  readonly devices: readonly Device[];
  /** By a row's key: the members that have not certified this device's message. */
  readonly lacking: ReadonlyMap<string, readonly Party[]>;
}

/** `changesInMs` says when the next row is old enough to count. */
export function waitingFor(thread: ThreadAddress, { rows, devices, lacking }: Facts, overview: Overview, now: number) {
  const hasNoDevice = (member: Party) =>
    isUser(member) && !devices.some(({ user, state }) => user === member && state === "active");
  // A user's device that is never opened again stalls its conversation for ever. That matters only if no other one has signed.
  const members = new Set(devices.length === 0 ? overview.absentFrom(thread) : []);
  let changesInMs = Infinity;
  for (const row of rows) {
    if (row.status !== "waiting" && row.status !== "sent") continue;
    const dueInMs = row.status === "sent" ? (row.at ?? Infinity) + PATIENCE_MS - now : Infinity;
    const absent = lacking.get(row.key) ?? absentFrom(row, thread, overview);
    for (const member of absent) if (dueInMs <= 0 || (!isGroup(thread) && hasNoDevice(member))) members.add(member);
    if (dueInMs > 0 && absent.length > 0) changesInMs = Math.min(changesInMs, dueInMs);
  }
  return { members: [...members], changesInMs };
}

/** Who must still sign or store a plain post. */
function absentFrom(row: Row, thread: ThreadAddress, overview: Overview): Party[] {
  const { mine, progress } = row;
  if (!isPlainRow(row)) return [];
  if (!isGroup(thread)) return mine ? overview.membersOf(thread) : [];
  const done = progress?.stage === "stored" ? progress.storedBy : (progress?.signedBy ?? []);
  const absent = othersIn(thread, overview.agent).filter((agent) => !done.includes(agent));
  return absent.map((agent) => overview.partyOf(agent));
}
