/**
 * Delays the completion of a send until its post is rendered. A post's text leaves the draft when the send resolves,
 * but its row appears only a moment after it is stored, so the text would otherwise vanish briefly.
 */
import { useRef } from "react";
import { sleep } from "../../../time/timer.js";
import type { Row } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../views/types.js";
import { useLayoutEffect } from "../../use_layout_effect.js";
import { useStableCallback } from "../../use_stable_callback.js";

/** The timeout for a sent post's row to appear. The row never appears if the view fails to read the store. */
const WAIT_MS_MAX = 10_000;

type SendPostFn = ConversationActions["send"];

/**
 * Wraps `send` so that it resolves only once the post is among the rendered `rows`, the component has unmounted, or the
 * wait has timed out.
 */
export function useSendUntilRendered(send: SendPostFn, rows: readonly Row[]): SendPostFn {
  /** The controller that ends each pending wait, by post id. `undefined` once the component has unmounted. */
  const waits = useRef<Map<string, AbortController> | undefined>(undefined);
  const hasRow = useStableCallback((postId: string) => rows.some((row) => row.mine && row.postId === postId));
  useLayoutEffect(() => {
    const all = (waits.current = new Map<string, AbortController>());
    return () => {
      waits.current = undefined;
      for (const wait of all.values()) wait.abort();
    };
  }, []);
  useLayoutEffect(() => {
    for (const [postId, wait] of waits.current ?? []) if (hasRow(postId)) wait.abort();
  });
  return useStableCallback(async (content, options) => {
    const post = await send(content, options);
    if (waits.current === undefined || hasRow(post.postId)) return post;
    const wait = new AbortController();
    waits.current.set(post.postId, wait);
    await sleep(WAIT_MS_MAX, wait.signal);
    waits.current?.delete(post.postId);
    return post;
  });
}
