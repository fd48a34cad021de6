/**
 * Turns a push into a visit: the service worker opens the agent, signs and votes, and shows what is new. `docs/push.md` is the guide.
 *
 * @module service-worker
 */
import { checkOptions } from "./api/options.js";
import { markHidden } from "./content/hidden.js";
import { contentText } from "./content/text.js";
import { Endpoint } from "./endpoint.js";
import { PushError } from "./errors.js";
import { unseenPosts } from "./notifications/unseen.js";
import { Tray } from "./notifications/tray.js";
import { checkAuthor, userOf } from "./users.js";
export { ConclaveError, OpenError, PushError, StoreError } from "./errors.js";
/** How long opening may take, and then the visit. Firefox ends a push event after 60 seconds. */
const PHASE_MS = 20_000;
/** How long a silent conversation is given to certify a post. Its other members may have left. */
const UNFINISHED_QUIET_MS = 5_000;
/**
 * Handles a push of `Endpoint.enablePush`. Shows a plain notification at once, opens the agent, lets it sign and vote, and replaces that
 * notification by one for each new post of a known agent. It acknowledges nothing. Outside Safari, it shows nothing while a page is visible.
 *
 * Pass the options that the page opens with. No page may be open, so a `credential` function must get its token by itself.
 *
 * @example
 * ```ts
 * self.addEventListener("push", (event) => handlePush(event, { url: "https://conclave.example", name: "alice" }));
 * ```
 *
 * @param options - the options of `Endpoint.open`, without `backend`, or a promise of them.
 * @throws {@link PushError} `no-agent`, or the errors of `Endpoint.open`. The plain notification stays.
 */
export function handlePush(event, options, describe = authorAndText) {
  const handled = handle(event, options, describe);
  event.waitUntil(handled);
  return handled;
}
/** Closes a notification of {@link handlePush}, and focuses or opens its page. It ignores the app's other notifications. */
export function handleNotificationClick(event) {
  event.waitUntil(Tray.follow(event.notification));
}
async function handle(event, given, describe) {
  // Nothing that can fail comes before the notification: browsers punish a push that shows none.
  const [shown, loaded] = await Promise.allSettled([Tray.open(event), given]);
  if (loaded.status === "rejected") throw loaded.reason;
  if (shown.status === "rejected") throw shown.reason;
  const [tray, options] = [shown.value, loaded.value];
  checkOptions.open(options);
  // Opening would create a new agent.
  if (["create", "moved", "store-evicted"].includes(await Endpoint.inspect(options))) {
    await tray.unsubscribe();
    throw new PushError("no-agent", "this browser has no such agent any more, so its subscription has been ended");
  }
  const endpoint = await Endpoint.open({ signal: AbortSignal.timeout(PHASE_MS), ...options });
  try {
    const signal = AbortSignal.timeout(PHASE_MS);
    const visit = async (quiet) => {
      await endpoint.settled({ ...quiet, signal }).catch((thrown) => {
        if (!signal.aborted) throw thrown;
      });
      await unseenPosts(endpoint, async (posts, hasOthers) => {
        const names = new Map();
        for (const { author } of posts) {
          if (names.has(author)) continue;
          // A retired device must not speak as its user.
          const check = await checkAuthor(endpoint, author, { author });
          if (check === "ok") names.set(author, (await userOf(endpoint, author).catch(() => undefined)) ?? author);
        }
        const shown = posts.filter(({ author }) => names.has(author));
        const words = (post) => describe(post, names.get(post.author) ?? post.author);
        await tray.add(shown, words, hasOthers || shown.length < posts.length);
      });
    };
    await visit({});
    if (endpoint.state.connection.isRetired) {
      await tray.unsubscribe();
      throw new PushError("no-agent", "this device is retired, so its subscription has been ended");
    }
    if (endpoint.state.posts.length > 0) await visit({ quietMs: UNFINISHED_QUIET_MS });
    await tray.tidy();
  } finally {
    await endpoint.close();
  }
}
function authorAndText(post, from) {
  const name = markHidden(from.slice(from.indexOf(":") + 1));
  return { title: post.kind === "post" ? `${name} (not certified yet)` : name, body: contentText(post.content) };
}
