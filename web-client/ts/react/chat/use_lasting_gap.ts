/**
 * After an absence, a view shows the newest posts first, and those above them mostly follow within a second. A warning of that gap would
 * be gone before anybody has read it. So the chat debounces the warning. The line among the posts shows at once.
 */
import { useEffect, useState } from "react";
import type { ConversationSnapshot } from "../../conversations/rules/types.js";
import { startTimer } from "../../time/timer.js";

const DELAY_MS = 1_500;

/** Returns the gap to warn of. */
export function useLastingGap({ gap }: Pick<ConversationSnapshot, "gap">): ConversationSnapshot["gap"] {
  const isLoading = gap === "loading";
  const [hasLasted, setHasLasted] = useState(false);
  useEffect(() => {
    if (!isLoading) return undefined;
    const cancelTimer = startTimer(() => setHasLasted(true), DELAY_MS);
    return () => {
      cancelTimer();
      setHasLasted(false);
    };
  }, [isLoading]);
  return isLoading && !hasLasted ? undefined : gap;
}
