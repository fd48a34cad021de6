/**
 * Lets the app draw a data part as a *card*, with buttons that reply to its post (decision 0094). Start at `DataPart`.
 *
 * A card depends on other rows than its own. It gets them from a context, so a new reply renders no row again.
 */
import { createContext, memo, type ReactNode, useContext, useMemo, useRef } from "react";
import { describedExcerpt, describedQuotation, describedText, drawableData } from "../../../rules/display/app_data.js";
import type { Quotation } from "../../../rules/display/types.js";
import type { Content, JsonValue, Party } from "../../../rules/types.js";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import { useEndpoint } from "../../provider.js";
import { useStableCallback } from "../../use_stable_callback.js";
import { Guarded, useGuarded, useGuardedText } from "../app_code.js";
import type { DraftStore } from "../composer/draft_store.js";
import type { Presenter } from "../presenter.js";
import { awaitsOwnReply, INPUT_DELAY_MS, isSameThread, takesReplies, type Thread, threadsOf } from "../rules/cards.js";
import { type SenderProps, useDraftStore, useHasReplied } from "../composer/use_draft.js";
import { useHasLasted } from "../use_has_lasted.js";

/** What {@link ChatProps.renderData} gets for one data part. */
export interface DataCard {
  /** Any member can send any JSON. Check its exact form: she would also answer a field that you do not draw. */
  readonly data: JsonValue;
  /** The post. Check its `from` before you draw a card that only your agent should send. */
  readonly row: Row;
  /** The rows that reply to the post, of any member and at any `status`. Her own answer is the one with `mine`. */
  readonly replies: readonly Row[];
  /**
   * Disable your buttons unless it is set. It is `false` once she has replied, while she cannot write, while the chat warns of changed
   * posts, and for the card's first half second.
   */
  readonly canReply: boolean;
  /** Sends a post whose `replyTo` is this one, if `canReply`. The chat shows a failure, and lets her try again. */
  readonly reply: (content: string | Content) => void;
}

/** Puts a data part into a few words. `from` is its author, who may be a stranger. Return `undefined` to show the JSON. */
export type DescribeData = (data: JsonValue, from: Party) => string | undefined;

/** What all cards of a chat share. A new post does not change it. */
interface CardHost {
  readonly render: (card: DataCard) => ReactNode;
  readonly isOpen: boolean;
  readonly drafts: DraftStore;
  readonly send: (to: Row, body: string | Content) => void;
}

const CardsContext = /* @__PURE__ */ createContext<
  { readonly host: CardHost; readonly threads: ReadonlyMap<string, Thread> } | undefined
>(undefined);

/** Every row reads this, so it is apart from what changes with each post. */
const DescribeContext = /* @__PURE__ */ createContext<DescribeData>(() => undefined);

interface CardsProviderProps extends SenderProps {
  readonly view: ConversationSnapshot;
  readonly renderData: CardHost["render"] | undefined;
  readonly describeData: DescribeData | undefined;
  readonly children: ReactNode;
}

export function CardsProvider(props: CardsProviderProps): ReactNode {
  const { view, getShown, renderData, describeData } = props;
  const endpoint = useEndpoint();
  const drafts = useDraftStore(props.address);
  const render = useGuarded("renderData", renderData);
  const describe = useGuardedText("describeData", describeData);
  const send = useStableCallback((to: Row, body: string | Content) => {
    const describeOwn = (data: JsonValue) => endpoint && describe(data, endpoint.user ?? endpoint.address);
    const text = typeof body === "string" ? body : describedExcerpt({ content: body }, describeOwn);
    drafts.reply({ to, body }, text, props.send, getShown() ?? []);
  });
  const isOpen = takesReplies(props.writing, view);
  const host = useMemo(() => ({ render, isOpen, drafts, send }), [render, isOpen, drafts, send]);
  const rows = (renderData ?? describeData) && view.rows;
  const cards = useMemo(() => rows && { host, threads: threadsOf(rows) }, [host, rows]);
  return (
    <CardsContext.Provider value={cards}>
      <DescribeContext.Provider value={describe}>{props.children}</DescribeContext.Provider>
    </CardsContext.Provider>
  );
}

interface DataPartProps {
  /** That of the post. */
  readonly hash: string;
  /** Among the post's parts. */
  readonly index: number;
  readonly show: Presenter;
  /** The part as JSON. */
  readonly children: ReactNode;
}

/** Draws the app's card for a part, or else its JSON. */
export function DataPart({ hash, index, show, children }: DataPartProps): ReactNode {
  const cards = useContext(CardsContext);
  const thread = cards?.threads.get(hash);
  const data = thread && drawableData(thread.row, index);
  if (cards === undefined || thread === undefined || data === undefined) return children;
  return <Card data={data} thread={thread} host={cards.host} json={children} show={show} />;
}

interface CardProps {
  readonly data: JsonValue;
  readonly thread: Thread;
  readonly host: CardHost;
  readonly json: ReactNode;
  readonly show: Presenter;
}

/** `data` and `json` follow from the thread's row. */
const isSameCard = (one: CardProps, other: CardProps): boolean =>
  isSameThread(one.thread, other.thread) && one.host === other.host && one.show === other.show;

const Card = /* @__PURE__ */ memo(function Card({ data, thread, host, json, show }: CardProps): ReactNode {
  const { row, replies } = thread;
  const isNew = !useHasLasted(row.hash, INPUT_DELAY_MS);
  const hasReplied = useHasReplied(host.drafts, row);
  const canReply = host.isOpen && !isNew && !hasReplied && awaitsOwnReply(thread);

  const summary = useRef<HTMLElement>(null);
  const reply = useStableCallback((body: string | Content) => {
    // An app may call this after a dialog, when the card has been replaced.
    if (!canReply || summary.current === null) return;
    // The pressed button will go, or be disabled.
    summary.current.focus({ preventScroll: true });
    host.send(row, body);
  });

  const drawn = host.render({ data, row, replies, canReply, reply });
  if (!drawn) return json;
  return (
    <Guarded prop="renderData" resetKey={row} fallback={json}>
      <div className="conclave-card">
        <div>{drawn}</div>
        <details>
          <summary ref={summary}>{show.words.signedData}</summary>
          {json}
        </details>
      </div>
    </Guarded>
  );
}, isSameCard);

/** A row's `text`, with the app's words for its cards. */
export function useDescribedText(row: Row): string {
  const describe = useContext(DescribeContext);
  return useMemo(() => describedText(row, (data) => describe(data, row.from)), [row, describe]);
}

/** The text of a quotation. It has the app's words for a card if the quoted post is loaded. */
export function QuotedText({
  quotation,
  show,
}: {
  readonly quotation: Quotation;
  readonly show: Presenter;
}): ReactNode {
  const cards = useContext(CardsContext);
  const row = cards?.threads.get(quotation.hash)?.row;
  const describe = useContext(DescribeContext);
  const { text, isShortened } = useMemo(
    () => (row ? describedQuotation(row, (data) => describe(data, row.from)) : quotation),
    [row, describe, quotation],
  );
  return (
    <>
      <div dir="auto">{text}</div>
      {isShortened && <strong>{show.words.shortened}</strong>}
    </>
  );
}
