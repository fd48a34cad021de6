/**
 * A chat that can become evidence must show all that a post says, and sign only what its user has seen. Each app would get that wrong in
 * its own way. So `<Chat>` shows a conversation for the app. This file arranges its parts.
 */
import { createElement as h, type ReactNode, useId } from "react";
import type { Address, AgentAddress } from "../../rules/types.js";
import { isOwn, partiesOf, signersNeeded } from "../../conversations/rules/membership.js";
import type { Row } from "../../conversations/rules/types.js";
import { useConnection, useReadable, useSession } from "../provider.js";
import { useConversation } from "../use_conversations.js";
import { Composer } from "./composer.js";
import { useExport } from "./export.js";
import { Notices, useWarnings } from "./notices.js";
import { type ChatAppearance, type Presenter, usePresenter } from "./presenter.js";
import { withStyles } from "./styles.js";
import { noticesOf, offersBlock, writingOf } from "./rules/notices.js";
import { hasHistory } from "./rules/post.js";
import { alertOf, button, useTask } from "./task.js";
import { Timeline } from "./timeline.js";
import { useReading } from "./use_read_progress.js";

/** The props of {@link Chat}. */
export interface ChatProps extends ChatAppearance {
  /** `agent:NAME`, or the `group:` that {@link app!addressWith addressWith} returns. Without one, the chat asks to choose a conversation. */
  readonly address: Address | null | undefined;
  /** Shows the conversation as ended: its posts and its export stay, and the message field goes. It tells no other member. */
  readonly isEnded?: boolean | undefined;
  /** Focuses the message field when a conversation opens, except on a touch screen. */
  readonly autoFocus?: boolean | undefined;
  /** The page that checks a file, on this origin, such as `/conclave/verify/`. An export then links to it. */
  readonly verifyUrl?: string | undefined;
  /** Your own buttons, at the end of the header. */
  readonly children?: ReactNode;
  /** Stands between the posts and the message field. */
  readonly footer?: ReactNode;
  /** Returns what stands below a post whose line of signatures the person has opened. */
  readonly renderDetails?: ((row: Row) => ReactNode) | undefined;
  /** Returns a remark that follows a post, such as "The parcel was sent". It is no part of the history or the export. */
  readonly renderAfter?: ((row: Row) => ReactNode) | undefined;
}

/**
 * Shows one conversation, and lets the person write in it. It needs a {@link ConclaveProvider} above it, and brings its own styles.
 *
 * It fills its parent's height, or else takes about 32rem. It marks a post as read when that has been on the screen. A draft and an
 * upload go on while the person looks at another conversation.
 *
 * @example
 * ```tsx
 * <Chat address="agent:shop" />
 * ```
 */
export function Chat(props: ChatProps): ReactNode {
  const { address, className = "", children } = props;
  const show = usePresenter(props);
  const { words } = show;
  const [{ error }, { lastAddress: own }] = useSession((state) => state);
  // With this key, nothing passes from one conversation to the next.
  const content =
    address === undefined || address === null
      ? h("div", { className: "conclave-choose" }, error ? alertOf(words.error(error)) : words.choose, children)
      : h(Conversation, { ...props, address, own, show, key: `${own} ${address}` });
  return h("div", { ref: withStyles, className: `conclave-chat ${className}` }, content);
}

interface ConversationProps extends ChatProps {
  readonly address: Address;
  readonly own: AgentAddress | undefined;
  readonly show: Presenter;
}

function Conversation(props: ConversationProps): ReactNode {
  const { address, own, show, isEnded = false, autoFocus = false, verifyUrl, renderDetails, renderAfter } = props;
  const endpoint = useReadable();
  const connection = useConnection();
  const view = useConversation(address);
  const reading = useReading(view);
  const facts = { view, connection, warnings: useWarnings(address), isEndedByApp: isEnded };
  const others = partiesOf(view.members.filter((one) => endpoint && !isOwn(one, endpoint)));
  const keepFocus = (): void => reading.scroller?.focus();
  const exporting = useExport(view, { name: show.names(others), verifyUrl, onClose: keepFocus }, show);
  const blocking = useTask(show);
  const block = offersBlock(facts) && button(show.words.block, () => (keepFocus(), blocking.run(view.block)));
  const titleId = useId();

  const { length } = view.members;
  const title = h(
    "div",
    {},
    h("h2", { id: titleId }, others.length > 0 ? show.parties(others) : show.words.untitled),
    length > 0 && h("p", {}, show.words.quorum(signersNeeded(length, !hasHistory(view)), length)),
  );
  const composer =
    own !== undefined &&
    view.error?.code !== "invalid-address" &&
    h(Composer, {
      address,
      writing: writingOf(facts),
      seen: reading.seen,
      send: view.send,
      onSubmit: reading.onAnswer,
      autoFocus,
      show,
    });
  return h(
    "div",
    { role: "group", "aria-labelledby": titleId },
    h("div", { className: "conclave-bar" }, show.faces(others), title, block, exporting.button, props.children),
    blocking.alert,
    exporting.panel,
    h(Timeline, { address, own, view, reading, renderDetails, renderAfter, show }),
    h(Notices, { notices: noticesOf(facts), actions: view, onChoose: keepFocus, show }),
    props.footer,
    composer,
  );
}
