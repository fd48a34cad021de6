/** Finds out from the stored device lists whether a thread has ended. It needs no network. */
import type { Endpoint } from "../../endpoint/index.js";
import { isUser, looksLikeDevice } from "../../rules/addresses.js";
import { othersIn } from "../../rules/threads/address.js";
import { lacksQuorum, continuationOf } from "../../rules/threads/ending.js";
import type { ThreadAddress, ThreadState } from "../../rules/threads/types.js";
import { listDevices } from "../users/devices.js";
import { Directory } from "../users/directory.js";

type Ending = Pick<ThreadState, "isEnded" | "continuesAt">;

const NOT_ENDED: Ending = { isEnded: false, continuesAt: undefined };

export async function endingOf(endpoint: Endpoint, thread: ThreadAddress): Promise<Ending> {
  if (isUser(thread) || thread.startsWith("thread:")) return NOT_ENDED;
  const others = othersIn(thread, endpoint.address);
  const found = others.filter(looksLikeDevice).map((agent) => Directory.of(endpoint).findRetired(agent));
  const retired = (await Promise.all(found)).flatMap((device) => device ?? []);
  if (retired.length === 0) return NOT_ENDED;
  const posts = (await endpoint.conversations()).find(({ address }) => address === thread)?.posts ?? 0;
  if (!lacksQuorum(others.length + 1, retired.length, posts)) return NOT_ENDED;
  const lists = await Promise.all(retired.map(({ user }) => listDevices(endpoint, user, { maxAgeMs: Infinity })));
  return { isEnded: true, continuesAt: continuationOf(endpoint.address, others, retired, lists.flat()) };
}
