/**
 * A push carries no content. So the handler first shows a generic notification, the *plain* one. It then opens the endpoint, fetches
 * the new posts, and replaces that notification by one for each post. Start at `visit`.
 */
import { openExisting } from "../endpoint/open_in.js";
import type { Endpoint, OpenOptions } from "../endpoint/endpoint.js";
import { markHidden } from "../rules/content/hidden.js";
import { excerptText } from "../rules/display/excerpt.js";
import { ConclaveError } from "../rules/errors.js";
import type { PostEvent } from "../rules/events.js";
import { abortable } from "../rules/util/abort.js";
import { type InboxParts, unseenPosts } from "./unseen.js";
import { scope } from "./scope.js";
import { Tray } from "./tray.js";
import type { AgentAddress, Message, UserAddress } from "../rules/types.js";
import type { DescribePost, PostDescription, PushMessageEvent } from "./types.js";

/** How long opening may take, and then fetching the posts. Firefox ends a push event after 60 seconds. */
const PHASE_MS = 20_000;

/** How long a silent conversation is given to certify a post. Its other members may have left. */
const UNFINISHED_QUIET_MS = 5_000;

/** Handles one push. */
export async function visit(
  event: PushMessageEvent,
  given: OpenOptions | Promise<OpenOptions>,
  partsOf: (endpoint: Endpoint) => InboxParts,
  describe: DescribePost = authorAndText,
): Promise<void> {
  // Nothing that can fail comes before the notification: browsers punish a push that shows none.
  const [shown, loaded] = await Promise.allSettled([Tray.open(event), given]);
  if (loaded.status === "rejected") throw loaded.reason;
  if (shown.status === "rejected") throw shown.reason;
  const tray = shown.value;
  const options = loaded.value;
  const endpoint = await openExisting(options, AbortSignal.timeout(PHASE_MS));
  if (endpoint === undefined) {
    await tray.unsubscribe();
    throw new ConclaveError("not-found", "this browser has no such agent any more, so its subscription has been ended");
  }
  try {
    const signal = AbortSignal.timeout(PHASE_MS);
    const fetchAndShow = async (quiet: { quietMs?: number }): Promise<void> => {
      await endpoint.untilQuiet({ ...quiet, signal }).catch((thrown: unknown) => {
        if (!signal.aborted) throw thrown;
      });
      await unseenPosts(partsOf(endpoint), (unseen) => tray.update(unseen, describe, endpoint.address));
    };
    await fetchAndShow({});
    if (endpoint.state.connection.isRetired) {
      await tray.unsubscribe();
      throw new ConclaveError("not-found", "this device is retired, so its subscription has been ended");
    }
    if (endpoint.state.posts.length > 0) await fetchAndShow({ quietMs: UNFINISHED_QUIET_MS });
    await tray.tidy();
    // The push may have been for the user who was logged in before. After a failure, the next push tries again.
    await abortable(endpoint.followSubscription(scope.registration, true), signal).catch(
      endpoint.log.onFailure("renewing the push subscription"),
    );
  } finally {
    await endpoint.close();
  }
}

/** Opens the agent, if it still exists, and gives the deployment the present subscription. */
export async function resubscribe(options: OpenOptions | Promise<OpenOptions>): Promise<void> {
  const endpoint = await openExisting(await options, AbortSignal.timeout(PHASE_MS));
  try {
    await endpoint?.followSubscription(scope.registration, true);
  } finally {
    await endpoint?.close();
  }
}

/** The default words of a notification: its author's name, and the start of its text. */
function authorAndText(post: PostEvent | Message, from: AgentAddress | UserAddress): PostDescription {
  return { title: markHidden(from.slice(from.indexOf(":") + 1)), body: excerptText(post.content) };
}
