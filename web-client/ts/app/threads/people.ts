/**
 * The interface through which threads look up users and their devices. It wraps `../users/` in a `LookupCache`, so that rendering
 * never waits long for the Registry.
 */
import { isUser, looksLikeDevice } from "../../rules/addresses.js";
import { userKey } from "../../rules/users/principal.js";
import type { Endpoint } from "../../endpoint/index.js";
import type { Address, AgentAddress, Post, UserAddress } from "../../rules/types.js";
import { acceptDevice, listDevices, userOf, watchDevices } from "../users/devices.js";
import type { Device } from "../../rules/users/device_list.js";
import { checkOf, type DeviceCheck } from "../../rules/users/judgement.js";
import { Directory } from "../users/directory.js";
import { judgePost } from "../users/judge.js";
import { LookupCache } from "./lookup_cache.js";
import type { Party } from "../../rules/threads/types.js";

export interface People {
  readonly own: UserAddress | undefined;
  /** An agent's user, or the agent if it has none. `undefined` while that is not known. */
  partyOf(agent: AgentAddress): Promise<Party | undefined>;
  /** The stored list; `undefined` while there is none. */
  devicesOf(user: UserAddress): Promise<readonly Device[] | undefined>;
  /** Asks the Registry in the background, unless that was done within a minute. */
  lookUp(user: UserAddress): void;
  /** Tells whether a received post counts. */
  judge(conversation: Address, post: Post & { readonly position?: number }): Promise<DeviceCheck>;
  accept(device: AgentAddress): Promise<void>;
}

/** Calls `onChange` when an answer may have changed. */
export function peopleOf(endpoint: Endpoint, onChange: () => void): People {
  const cache = new LookupCache(endpoint, onChange);
  const keyOf = (user: UserAddress, ...lookup: unknown[]): string => [JSON.stringify(user), ...lookup].join(" ");
  watchDevices(endpoint, (user) => {
    cache.forget(keyOf(user));
    onChange();
  });
  void endpoint.closed.then(() => cache.close());
  const devicesOf = (user: UserAddress) =>
    cache.get(keyOf(user), () => listDevices(endpoint, user, { maxAgeMs: Infinity }));
  // One read for all devices, however many threads there are.
  let stored: Promise<Map<string, UserAddress>> | undefined;
  const readStored = () =>
    endpoint.values.list<UserAddress>(userKey("")).catch(endpoint.log.onFailure("reading the stored devices"));
  const partyOf = async (agent: AgentAddress) => {
    if (!looksLikeDevice(agent)) return agent;
    const user = (await (stored ??= readStored().then((all) => new Map(all)))).get(userKey(agent));
    return user ?? cache.get(agent, async () => (await userOf(endpoint, agent)) ?? agent);
  };

  return {
    own: endpoint.user,
    devicesOf,
    partyOf,
    // A failure leaves the stored list as it is.
    lookUp: (user) => void listDevices(endpoint, user).catch(endpoint.log.onFailure("looking up devices", { user })),
    accept: (device) => acceptDevice(endpoint, device),

    async judge(conversation, post) {
      const { author, hash, position } = post;
      const user = await partyOf(author);
      if (user !== undefined && !isUser(user)) return checkOf({ kind: "program" });
      const lookup = user === undefined ? `judge ${author}` : keyOf(user, hash, position);
      const judgement = await cache.get(lookup, () => judgePost(endpoint, conversation, post));
      if (judgement !== undefined) return judgement.device;
      // Until the Registry has answered, the stored list decides.
      if (user === undefined) return checkOf({ kind: "unknown", asks: Directory.of(endpoint).asks });
      return checkOf({ kind: "device", user, device: (await devicesOf(user))?.find(({ agent }) => agent === author) });
    },
  };
}
