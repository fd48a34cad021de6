/**
 * The chat's header: the people's names, who else can read their posts, the buttons that act on the whole conversation,
 * and the results of those actions.
 */
import type { ReactNode } from "react";
import { otherParties } from "../../conversations/rules/membership.js";
import type { ConversationSnapshot } from "../../conversations/rules/types.js";
import type { ConversationActions } from "../../views/types.js";
import { useReadableEndpoint } from "../provider.js";
import { ExportPanel, useExport } from "./export.js";
import { Avatars, PartyNames, ConversationTitle } from "./party_names.js";
import type { ChatPresenter } from "./presenter.js";
import { withoutWitnesses } from "./rules/witnesses.js";
import { Alert, Button, useAsyncAction } from "./async_action.js";

interface HeaderProps {
  readonly view: ConversationSnapshot & ConversationActions;
  readonly title: string | undefined;
  readonly titleId: string;
  readonly canBlock: boolean;
  readonly canHide: boolean;
  readonly verifyUrl: string | undefined;
  /** Moves the keyboard focus away from a button that is about to disappear. */
  readonly keepFocus: () => void;
  /** The app's own buttons. */
  readonly children: ReactNode;
  readonly presenter: ChatPresenter;
}

export function Header(props: HeaderProps): ReactNode {
  const { view, title, titleId, canBlock, canHide, verifyUrl, keepFocus, presenter } = props;
  const { labels, witnesses } = presenter;
  const endpoint = useReadableEndpoint();
  const others = endpoint ? withoutWitnesses(otherParties(view.members, endpoint), witnesses) : [];
  const exporting = useExport(view, presenter);
  const dismissal = useAsyncAction(presenter);
  return (
    <>
      <div className="conclave-bar">
        <Avatars parties={others} presenter={presenter} />
        <div>
          <h2 id={titleId}>
            {title && <ConversationTitle text={title} />}
            {others.length > 0 ? <PartyNames parties={others} presenter={presenter} /> : !title && labels.untitled}
          </h2>
        </div>
        {canBlock && <Button label={labels.block} onPress={() => (keepFocus(), dismissal.run(view.block))} />}
        {canHide && <Button label={labels.hide} onPress={() => (keepFocus(), dismissal.run(view.hide))} />}
        <Button label={labels.export} onPress={exporting.start} isDisabled={!exporting.canStart} />
        {props.children}
      </div>
      {witnesses.length > 0 && (
        <details className="conclave-witnesses">
          <summary>{labels.whoElseCanRead}</summary>
          {labels.witnessesCanRead(presenter.formatNames(witnesses))}
        </details>
      )}
      <Alert text={dismissal.failure} />
      <div className="conclave-export" aria-live="polite">
        <ExportPanel
          state={exporting}
          others={others}
          verifyUrl={verifyUrl}
          removeFiles={view.removeFiles}
          keepFocus={keepFocus}
          onClose={() => (keepFocus(), exporting.close())}
          presenter={presenter}
        />
      </div>
    </>
  );
}
