/**
 * Lets the app render a data part as an *app card*, with buttons that reply to its post (decision 0087). Start at
 * `DataPart`.
 *
 * A card depends on rows other than its own, namely the replies. It gets them through props, because React searches
 * every row for consumers when a context changes.
 */
import { createContext, memo, type ReactNode, useContext, useMemo, useRef } from "react";
import {
  excerptWithDescriptions,
  quotationWithDescriptions,
  textWithDescriptions,
  renderableData,
} from "../../../rules/display/app_rendered_parts.js";
import type { Quotation } from "../../../rules/display/types.js";
import type { Content, JsonValue, Party } from "../../../rules/types.js";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import { useEndpoint } from "../../provider.js";
import { useStableCallback } from "../../use_stable_callback.js";
import { AppErrorBoundary, useGuardedCallback, useGuardedText } from "../callback_guards.js";
import type { DraftStore } from "../composer/draft_store.js";
import type { ChatPresenter } from "../presenter.js";
import {
  awaitsOwnReply,
  repliesToShow,
  INPUT_DELAY_MS,
  isSameThread,
  acceptsCardReplies,
  type Thread,
} from "../rules/card_replies.js";
import { type DraftSendProps, useDraftStore, useHasReplied } from "../composer/use_draft.js";
import { useIsUnchangedFor } from "../use_is_unchanged_for.js";
import { internalsOf } from "../../../endpoint/internals.js";

/** The argument of {@link ChatProps.renderData}, which describes one data part of a post. */
export interface DataCard {
  /**
   * The part's JSON value. Any member can send any JSON, so validate its exact shape: the user's reply also covers
   * fields that you do not render.
   */
  readonly data: JsonValue;
  /** The post that contains the data. Check its `from` before rendering a card that only your agent should send. */
  readonly row: Row;
  /** The replies to the post, from any member and with any `status`. The user's own reply has `mine` set. */
  readonly replies: readonly Row[];
  /**
   * Whether the user can reply now. Disable your buttons while it is `false`: once the user has replied, while writing
   * is unavailable, while the chat warns of changed posts, and for the first half second after the card appears.
   */
  readonly canReply: boolean;
  /**
   * Sends a reply to the card's post, with `replyTo` set. Does nothing unless `canReply` is true. If sending fails, the
   * chat shows the error and offers a retry.
   */
  readonly reply: (content: string | Content) => void;
}

/**
 * Returns a short description of a post's data part, or `undefined` to show the JSON. `from` is the author, who may be
 * a stranger.
 */
export type DescribeData = (data: JsonValue, from: Party) => string | undefined;

/** The state and callbacks shared by all app cards in a chat. It does not change when a post arrives. */
interface CardsContextValue {
  readonly render: (card: DataCard) => ReactNode;
  readonly isOpen: boolean;
  readonly drafts: DraftStore;
  readonly send: (to: Row, body: string | Content) => void;
  /** Starts the check of the login that a reply waits for, so that it may be over by the time of the click. */
  readonly expectReply: () => void;
}

const CardsContext = /* @__PURE__ */ createContext<CardsContextValue | undefined>(undefined);

/**
 * Provides the app's `describeData`. Every row reads it, so it is separate from `CardsContext`, which changes when the
 * user can no longer reply.
 */
const DescribeContext = /* @__PURE__ */ createContext<DescribeData>(() => undefined);

interface CardsProviderProps extends DraftSendProps {
  readonly view: ConversationSnapshot;
  readonly renderData: CardsContextValue["render"] | undefined;
  readonly describeData: DescribeData | undefined;
  readonly children: ReactNode;
}

export function CardsProvider(props: CardsProviderProps): ReactNode {
  const { view, getShown, renderData, describeData } = props;
  const endpoint = useEndpoint();
  const drafts = useDraftStore(props.address);
  const render = useGuardedCallback("renderData", renderData);
  const describe = useGuardedText("describeData", describeData);
  const expectReply = useStableCallback(() => endpoint && internalsOf(endpoint).login?.expectCardReply());
  const send = useStableCallback((to: Row, body: string | Content) => {
    const describeOwn = (data: JsonValue) => endpoint && describe(data, endpoint.user ?? endpoint.address);
    const text = typeof body === "string" ? body : excerptWithDescriptions({ content: body }, describeOwn);
    expectReply();
    drafts.reply({ to, body }, text, props.send, getShown() ?? []);
  });
  const isOpen = acceptsCardReplies(props.writing, view);
  const host = useMemo(
    () => ({ render, isOpen, drafts, send, expectReply }),
    [render, isOpen, drafts, send, expectReply],
  );
  return (
    <CardsContext.Provider value={host}>
      <DescribeContext.Provider value={describe}>{props.children}</DescribeContext.Provider>
    </CardsContext.Provider>
  );
}

interface DataPartProps {
  /** The post that contains the part, and its replies. Without it, the part is shown as JSON. */
  readonly thread: Thread | undefined;
  /** The part's index within the post. */
  readonly index: number;
  readonly presenter: ChatPresenter;
  /** The part rendered as JSON. */
  readonly children: ReactNode;
}

/** Renders the app's card for a data part, falling back to its JSON. */
export function DataPart({ thread, index, presenter, children }: DataPartProps): ReactNode {
  const host = useContext(CardsContext);
  const data = thread && renderableData(thread.row, index);
  if (host === undefined || thread === undefined || data === undefined) return children;
  return <Card data={data} thread={thread} host={host} json={children} presenter={presenter} />;
}

interface CardProps {
  readonly data: JsonValue;
  readonly thread: Thread;
  readonly host: CardsContextValue;
  readonly json: ReactNode;
  readonly presenter: ChatPresenter;
}

/** Compares a card's props for `memo`. It skips `data` and `json`, which are derived from the thread's row. */
const isSameCard = (one: CardProps, other: CardProps): boolean =>
  isSameThread(one.thread, other.thread) && one.host === other.host && one.presenter === other.presenter;

const Card = /* @__PURE__ */ memo(function Card({ data, thread, host, json, presenter }: CardProps): ReactNode {
  const { row } = thread;
  const replies = repliesToShow(thread);
  const isNew = !useIsUnchangedFor(row.hash, INPUT_DELAY_MS);
  const hasReplied = useHasReplied(host.drafts, row);
  const canReply = host.isOpen && !isNew && !hasReplied && awaitsOwnReply(thread);

  const summary = useRef<HTMLElement>(null);
  const reply = useStableCallback((body: string | Content) => {
    // An app may call `reply` late, for example after a confirmation dialog, by which time the card may have been
    // replaced.
    if (!canReply || summary.current === null) return;
    // The pressed button is about to be removed or disabled, so move the focus.
    summary.current.focus({ preventScroll: true });
    host.send(row, body);
  });

  const drawn = host.render({ data, row, replies, canReply, reply });
  if (!drawn) return json;
  const onReach = canReply ? host.expectReply : undefined;
  return (
    <AppErrorBoundary prop="renderData" resetKey={row} fallback={json}>
      <div className="conclave-card" onPointerEnter={onReach} onFocus={onReach}>
        <div>{drawn}</div>
        <details>
          <summary ref={summary}>{presenter.labels.signedData}</summary>
          {json}
        </details>
      </div>
    </AppErrorBoundary>
  );
}, isSameCard);

/** Returns a row's `text`, with each data part replaced by the app's description of it. */
export function useTextWithDescriptions(row: Row): string {
  const describe = useContext(DescribeContext);
  return useMemo(() => textWithDescriptions(row, (data) => describe(data, row.from)), [row, describe]);
}

/** Renders the text of a quotation. Given the quoted `row`, it replaces the data parts by the app's descriptions. */
export function QuotedText({
  quotation,
  row,
  presenter,
}: {
  readonly quotation: Quotation;
  readonly row: Row | undefined;
  readonly presenter: ChatPresenter;
}): ReactNode {
  const describe = useContext(DescribeContext);
  const { text, isShortened } = useMemo(
    () => (row ? quotationWithDescriptions(row, (data) => describe(data, row.from)) : quotation),
    [row, describe, quotation],
  );
  return (
    <>
      <div dir="auto">{text}</div>
      {isShortened && <strong>{presenter.labels.quoteShortened}</strong>}
    </>
  );
}
