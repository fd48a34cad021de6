/** A post gets its row a moment after it is stored. Its text leaves the draft when its send resolves, and must not vanish in between. */
import { useRef } from "react";
import { sleep } from "../../../time/timer.js";
import type { Row } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../conversations/types.js";
import { useLayoutEffect } from "../../use_layout_effect.js";
import { useStableCallback } from "../../use_stable_callback.js";

/** No row comes if the view fails to read. */
const WAIT_MS_MAX = 10_000;

type Send = ConversationActions["send"];

/** Returns a `send` that resolves when its post is among the drawn `rows`, or when the component has gone. */
export function useSendUntilDrawn(send: Send, rows: readonly Row[]): Send {
  /** Ends each wait, by the hash of its post. `undefined` once the component has gone. */
  const waits = useRef<Map<string, AbortController> | undefined>(undefined);
  const hasRow = useStableCallback((hash: string) => rows.some((row) => row.hash === hash));
  useLayoutEffect(() => {
    const all = (waits.current = new Map<string, AbortController>());
    return () => {
      waits.current = undefined;
      for (const wait of all.values()) wait.abort();
    };
  }, []);
  useLayoutEffect(() => {
    for (const [hash, wait] of waits.current ?? []) if (hasRow(hash)) wait.abort();
  });
  return useStableCallback(async (content, options) => {
    const post = await send(content, options);
    if (waits.current === undefined || hasRow(post.hash)) return post;
    const wait = new AbortController();
    waits.current.set(post.hash, wait);
    await sleep(WAIT_MS_MAX, wait.signal);
    waits.current?.delete(post.hash);
    return post;
  });
}
