import { acceptDevice, checkAuthor, listDevices, recipientsOf, userOf, watchDevices } from "../users.js";
import { looksLikeDevice } from "../users/registry.js";
import { Answers } from "./answers.js";
/** Calls `onChange` when an answer may have changed. */
export function peopleOf(endpoint, onChange) {
  const answers = new Answers(onChange);
  const about = (user, ...question) => [JSON.stringify(user), ...question].join(" ");
  watchDevices(endpoint, (user) => {
    answers.forget(about(user));
    onChange();
  });
  void endpoint.closed.then(() => answers.close());
  const devicesOf = (user) => answers.get(about(user), () => listDevices(endpoint, user, { maxAgeMs: Infinity }));
  return {
    own: endpoint.user,
    devicesOf,
    partyOf: async (agent) =>
      looksLikeDevice(agent) ? answers.get(agent, async () => (await userOf(endpoint, agent)) ?? agent) : agent,
    // A failure leaves the stored list as it is.
    lookUp: (user) => void listDevices(endpoint, user).catch(() => undefined),
    recipientsOf: (user, maxAgeMs) => recipientsOf(endpoint, user, maxAgeMs === undefined ? {} : { maxAgeMs }),
    accept: (device) => acceptDevice(endpoint, device),
    async judge(user, conversation, { author, hash, position }) {
      const check = () => checkAuthor(endpoint, conversation, { author, position });
      const verdict = await answers.get(about(user, hash, position), check);
      if (verdict !== undefined) return verdict;
      // Until the Registry has answered, the stored list decides.
      const device = (await devicesOf(user))?.find(({ agent }) => agent === author);
      return device?.state === "retired" ? "retired" : device?.isAccepted ? "ok" : "unaccepted";
    },
  };
}
