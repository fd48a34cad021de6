import { Endpoint } from "../endpoint.js";
import { threads } from "../threads/index.js";
import { following } from "../util/abort.js";
/** `latest` returns the props of the last render, so that an endpoint never keeps an old `credential`. */
export function openerOf(first, latest) {
  const credential = async () => {
    const current = latest().credential ?? "";
    return typeof current === "function" ? current() : current;
  };
  const optionsOf = ({ children: _, ...options }) => ({
    ...options,
    ...(options.credential !== undefined && { credential }),
  });
  let options = optionsOf(first);
  return {
    async open(stopped) {
      options = optionsOf(latest());
      return withThreads(await Endpoint.open({ ...options, signal: following(stopped, options.signal).signal }));
    },
    // The props and the login may have changed since the opening, and must not select another agent's store.
    reset: (closed) => Endpoint.reset({ ...options, ...(closed?.user && { user: closed.user }) }),
  };
}
/** Resumes the waiting messages, even if no component shows a thread. */
export function withThreads(endpoint) {
  threads(endpoint);
  return endpoint;
}
