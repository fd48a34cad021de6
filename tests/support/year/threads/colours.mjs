// @ts-nocheck
// Counts the colours of the exports. For a life without a liar, it finds in the record why a file is yellow.

import { SECOND } from "../scheduler.mjs";

/**
 * In the first three, a device of each member is online. A device is *new* if it has registered or returned from idle since the life
 * began, and the members then share the history or do not.
 */
const COLUMNS = ["same devices", "new, shared", "new, unshared", "somebody away", "with a liar"];

function columnOf({ liar, consent }, { wereAllOnline, hasNewDevices }) {
  if (liar) return "with a liar";
  if (!wereAllOnline) return "somebody away";
  if (!hasNewDevices) return "same devices";
  return ["share", "members"].includes(consent) ? "new, shared" : "new, unshared";
}

/** Why the author of a message did not have one above it. */
function whyCrossed({ shop }, message, lacked) {
  if (message.device === shop || lacked.device === shop) return "a reply of the shop";
  if (message.wasOffline || lacked.wasOffline) return "written offline";
  if (message.calledAt - lacked.calledAt < 2 * SECOND) return "written at once";
  return lacked.audience?.includes(message.device) === false ? "written on a new device" : "a crash delayed one";
}

function* causesOf(world, { messages, doubts }) {
  for (const { warning, position } of doubts) {
    if (warning !== "crossed") {
      yield warning;
      continue;
    }
    const [message, above] = [messages[position], messages.slice(0, position)];
    const lacked = message.had ? above.filter(({ text }) => !message.had.has(text)) : above.slice(-1);
    for (const one of lacked) yield `crossed: ${whyCrossed(world, message, one)}`;
  }
}

/** Returns a name for each thing that is counted. A yellow export counts once for each of its causes. */
export function countsOf(world) {
  return world.files.flatMap((file) => {
    const rows = [file.doubts.length === 0 ? "green" : "yellow"];
    if (!world.liar && file.doubts.length > 0) {
      if (file.doubts.every(({ warning }) => warning === "crossed")) rows.push("yellow, but nothing is missing");
      rows.push(...new Set(causesOf(world, file)));
    }
    return rows.map((row) => `${columnOf(world, file)}/${row}`);
  });
}

export function tableOf(totals) {
  const causes = Object.keys(totals).map((name) => name.split("/")[1]);
  const rows = new Set(["green", "yellow", "yellow, but nothing is missing", ...causes.sort()]);
  const line = (name, cells) => name.padEnd(34) + cells.map((cell) => `${cell}`.padStart(15)).join("");
  const countsIn = (row) => COLUMNS.map((column) => totals[`${column}/${row}`] ?? "");
  return [line("Exports", COLUMNS), ...[...rows].map((row) => line(row, countsIn(row)))].join("\n");
}
