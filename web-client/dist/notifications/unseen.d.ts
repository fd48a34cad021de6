import type { Endpoint } from "../endpoint.js";
import type { PostEvent } from "../events.js";
import type { Message } from "../types.js";
/**
 * Passes the known agents' new posts to `show`, oldest first, and then remembers them. `hasOthers` tells of a request, or of a new
 * post of a stranger or a blocked agent. Their text is never passed on.
 */
export declare function unseenPosts(
  endpoint: Endpoint,
  show: (posts: (PostEvent | Message)[], hasOthers: boolean) => Promise<void>,
): Promise<void>;
