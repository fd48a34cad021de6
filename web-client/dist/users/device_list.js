/** Returns the list after an answer to a question that was sent at `askedAt`. */
export function withAnswer(before, answer, askedAt, now) {
  // A slow answer must not replace a later one. A time in the future means that the clock was set back.
  const isOutdated = before !== undefined && askedAt < before.askedAt && before.askedAt <= now;
  const known = new Map(before?.devices.map((device) => [device.agent, device]));
  const devices = new Map(isOutdated ? known : []);
  for (const listed of answer) {
    const old = known.get(listed.agent);
    // Retiring is final, even if the Registry is restored from an older backup.
    const keepsOld = old !== undefined && (old.state === "retired" || (isOutdated && listed.state !== "retired"));
    const standing = old?.standing ?? (before?.hasBegun ? "new" : "first");
    devices.set(listed.agent, keepsOld ? old : { ...listed, standing });
  }
  return {
    askedAt: isOutdated ? before.askedAt : askedAt,
    hasBegun: before?.hasBegun === true || answer.length > 0,
    devices: [...devices.values()].sort((a, b) => a.registeredAt - b.registeredAt || (a.agent < b.agent ? -1 : 1)),
  };
}
/** Returns the list after the app has accepted a device. */
export function withAccepted(list, agent) {
  const devices = list.devices.map((device) =>
    device.agent === agent && device.standing === "new" ? { ...device, standing: "accepted" } : device,
  );
  return { ...list, devices };
}
/** The devices as the app sees them. `asks` stands for `newDevices: "ask"`. */
export function devicesOf(list, user, asks) {
  return list.devices.map(({ standing, ...listed }) => ({
    ...listed,
    user,
    isNew: standing !== "first",
    isAccepted: !asks || standing !== "new",
  }));
}
