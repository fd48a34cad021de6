/**
 * Handles a push in the service worker. A push carries no post content, so the handler first shows a generic
 * placeholder, the *plain* notification. It then opens the endpoint, fetches the new posts, and replaces the
 * placeholder with one notification per post. Start reading at `processPush`.
 */
import { openExisting } from "../endpoint/open_variants.js";
import type { OpenOptions } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { syncPushSubscription } from "../endpoint/push/browser_subscription.js";
import { waitUntilIdle } from "../endpoint/posts/wait_until_idle.js";
import { markHidden } from "../rules/content/hidden_text.js";
import { excerptText } from "../rules/display/excerpt.js";
import { ConclaveError } from "../rules/errors.js";
import type { PostEvent } from "../rules/events.js";
import { abortable } from "../rules/util/abort.js";
import { showUnseenPosts } from "./unseen_posts.js";
import { scope } from "./service_worker_scope.js";
import { Tray } from "./tray.js";
import type { AgentAddress, Message, UserAddress } from "../rules/types.js";
import type { DescribePost, PostDescription, PushMessageEvent } from "./types.js";

/**
 * The timeout for each of the two phases of handling a push: opening the endpoint and fetching posts. Firefox
 * terminates a push event after 60 seconds.
 */
const PHASE_TIMEOUT_MS = 20_000;

/**
 * How long to wait for a pending post to be certified once its conversation has gone quiet. The other members may have
 * gone offline.
 */
const UNFINISHED_QUIET_MS = 5_000;

/** Handles one push: shows a placeholder notification, fetches the new posts and shows a notification for each. */
export async function processPush(
  event: PushMessageEvent,
  given: OpenOptions | Promise<OpenOptions>,
  describe: DescribePost = defaultPostDescription,
): Promise<void> {
  // Show the notification before anything else can fail, because browsers penalise a push that shows none.
  const [shown, loaded] = await Promise.allSettled([Tray.open(event), given]);
  if (loaded.status === "rejected") throw loaded.reason;
  if (shown.status === "rejected") throw shown.reason;
  const tray = shown.value;
  const options = loaded.value;
  const endpoint = await openExisting(options, AbortSignal.timeout(PHASE_TIMEOUT_MS));
  if (endpoint === undefined) {
    await tray.unsubscribe();
    throw new ConclaveError(
      "not-found",
      "the agent no longer exists in this browser, so its push subscription was cancelled",
    );
  }
  try {
    const signal = AbortSignal.timeout(PHASE_TIMEOUT_MS);
    const fetchAndShow = async (quiet: { quietMs?: number }): Promise<void> => {
      await waitUntilIdle(internalsOf(endpoint), { ...quiet, signal }).catch((thrown: unknown) => {
        if (!signal.aborted) throw thrown;
      });
      await showUnseenPosts(endpoint, (unseen) => tray.update(unseen, describe, endpoint.address));
    };
    await fetchAndShow({});
    if (endpoint.state.connection.reason === "retired") {
      await tray.unsubscribe();
      throw new ConclaveError("not-found", "this device is retired, so its push subscription was cancelled");
    }
    if (endpoint.state.posts.length > 0) await fetchAndShow({ quietMs: UNFINISHED_QUIET_MS });
    await tray.closeRedundantPlaceholder();
    // The push may have been for the previously logged-in user, so make the subscription match this agent. If that
    // fails, the next push retries.
    await abortable(syncPushSubscription(internalsOf(endpoint), scope.registration, true), signal).catch(
      internalsOf(endpoint).log.failureHandler("renewing the push subscription"),
    );
  } finally {
    await endpoint.close();
  }
}

/**
 * Opens the agent, if it still exists, and brings its push subscription at the deployment into line with the browser's
 * current one.
 */
export async function resubscribe(options: OpenOptions | Promise<OpenOptions>): Promise<void> {
  const endpoint = await openExisting(await options, AbortSignal.timeout(PHASE_TIMEOUT_MS));
  try {
    if (endpoint) await syncPushSubscription(internalsOf(endpoint), scope.registration, true);
  } finally {
    await endpoint?.close();
  }
}

/**
 * Returns the default notification for a post: the author's name as the title, and an excerpt of the text as the body.
 */
function defaultPostDescription(post: PostEvent | Message, from: AgentAddress | UserAddress): PostDescription {
  return { title: markHidden(from.slice(from.indexOf(":") + 1)), body: excerptText(post.content) };
}
