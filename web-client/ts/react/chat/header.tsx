/**
 * The chat's header: the members' names, the buttons that act on the whole conversation, and the results of those
 * actions.
 */
import type { ReactNode } from "react";
import { isOwn, partiesOf } from "../../conversations/rules/membership.js";
import type { ConversationSnapshot } from "../../conversations/rules/types.js";
import type { ConversationActions } from "../../conversations/types.js";
import { useReadable } from "../provider.js";
import { ExportPanel, useExport } from "./export.js";
import { Faces, Names, Title } from "./names.js";
import type { Presenter } from "./presenter.js";
import { Alert, Button, useTask } from "./task.js";

interface HeaderProps {
  readonly view: ConversationSnapshot & ConversationActions;
  readonly title: string | undefined;
  readonly titleId: string;
  readonly canBlock: boolean;
  readonly verifyUrl: string | undefined;
  /** Moves the keyboard focus away from a button that is about to disappear. */
  readonly keepFocus: () => void;
  /** The app's own buttons. */
  readonly children: ReactNode;
  readonly show: Presenter;
}

export function Header(props: HeaderProps): ReactNode {
  const { view, title, titleId, canBlock, verifyUrl, keepFocus, show } = props;
  const { labels } = show;
  const endpoint = useReadable();
  const others = partiesOf(view.members.filter((one) => endpoint && !isOwn(one, endpoint)));
  const exporting = useExport(view, show);
  const blocking = useTask(show);
  return (
    <>
      <div className="conclave-bar">
        <Faces parties={others} show={show} />
        <div>
          <h2 id={titleId}>
            {title && <Title text={title} />}
            {others.length > 0 ? <Names parties={others} show={show} /> : !title && labels.untitled}
          </h2>
        </div>
        {canBlock && <Button label={labels.block} onPress={() => (keepFocus(), blocking.run(view.block))} />}
        <Button label={labels.export} onPress={exporting.start} isDisabled={!exporting.canStart} />
        {props.children}
      </div>
      <Alert text={blocking.failure} />
      <div className="conclave-export" aria-live="polite">
        <ExportPanel
          state={exporting}
          others={others}
          verifyUrl={verifyUrl}
          onClose={() => (keepFocus(), exporting.close())}
          show={show}
        />
      </div>
    </>
  );
}
