// Runs approvals for a team of four while three members are away, and then measures their return.

import { approvals } from "../../../target/approvals-package/dist/index.js";
import { check, repeatNearGoal, reportTurns } from "../support/figures.mjs";
import { counted, eventually } from "./stage.mjs";

const DAY_MS = 86_400_000;

/** Fewer would not fill the absent device. */
const APPROVALS_MIN = 100;

export async function measure(stage, scaled) {
  const total = Math.max(scaled(300), APPROVALS_MIN);
  await stage.start();
  const { objects } = stage;
  // A return can be timed only once, so each of the three runs has its own users.
  const open = (name) => Promise.all([0, 1, 2].map((run) => stage.device(`${name}-${run}`)));
  const ann = await stage.device("ann");
  const bens = await open("ben");
  const cems = await open("cem");
  for (const device of [ann, ...bens, ...cems]) await stage.approval("shop", device);
  await Promise.all([...bens, ...cems].map((device) => device.settled().then(device.close)));
  const away = bens.map(({ user }) => user);
  await stage.asleep("shop");

  const work = async () => {
    for (let done = 0; done < total; done += 1) await stage.approval("shop", ann, away);
  };
  const { reports, openings } = await stage.cost("shop", work, { expects: "user:ben-" });
  if (reports === 0) throw new Error("no report names the member who is away");
  const { alarm, sweptAt } = await objects.call("shop", "stored");
  // The approvals follow each other without a pause, so they need one opening. The next one is that of the daily sweep.
  const extra = openings - 1 + Number(alarm < sweptAt + DAY_MS);
  const absence = `${counted(total)} approvals with three members away`;
  check(`calls of \`onError\` in ${absence}`, reports, "calls", away.length);
  check(`extra wakes, past or scheduled, for ${absence}`, extra, "wakes", 0);

  await ann.close();
  await repeatNearGoal(async (run) => {
    const times = {};
    for (const user of ["cem", "dana", "ben"]) times[user] = await timeReturn(stage, `${user}-${run}`);
    const what = "until a request shows after a long absence";
    reportTurns(`${what} (baseline: a new device)`, [[times.dana, times.ben]], "ms", 2);
    reportTurns(`${what} (baseline: a device that missed only that request)`, [[times.cem, times.ben]], "ms", 2);
  });
}

/** Asks a user who is away, or has no device yet. Returns the time from the opening of the user's device until its list has that request. */
async function timeReturn(stage, user) {
  const askedAt = Date.now();
  await stage.order("shop", { user: `user:${user}` });
  await stage.asleep("shop");
  const startMs = performance.now();
  const device = await stage.device(user);
  const list = approvals(device, { from: ["agent:shop"] });
  const unsubscribe = list.subscribe(() => undefined);
  // All earlier requests are older by the agent's ten quiet seconds.
  const isShown = () => list.get().requests.some((one) => one.status === "open" && one.askedAt > askedAt - 5_000);
  await eventually("the open request", isShown, 10);
  const tookMs = performance.now() - startMs;
  unsubscribe();
  await device.close();
  return tookMs;
}
