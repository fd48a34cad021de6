/** Draws what `rules/notices.ts` has decided to tell the person, each with the buttons that answer it. */
import { type ReactNode, useMemo } from "react";
import type { Endpoint } from "../../endpoint/endpoint.js";
import type { Address } from "../../rules/types.js";
import { addressesOf } from "../../conversations/rules/address.js";
import type { ConversationActions } from "../../conversations/types.js";
import { LiveValue } from "../../conversations/live.js";
import type { LoadState } from "../../conversations/rules/load_state.js";
import { useConnection, useEndpoint } from "../provider.js";
import { useLive } from "../use_live.js";
import type { Presenter } from "./presenter.js";
import { type Notice, type Warnings, warningsOf } from "./rules/notices.js";
import { Alert, Button, useTask } from "./task.js";
import type { ReadProgressState } from "./use_read_progress.js";

const NO_WARNINGS: Warnings & LoadState = {
  isLoading: false,
  error: undefined,
  changedKeys: [],
  fullMembers: [],
  isPaused: false,
  isReadOnly: false,
};

function liveWarnings(endpoint: Endpoint, written: Address): LiveValue<typeof NO_WARNINGS> {
  return new LiveValue(endpoint, {
    initial: NO_WARNINGS,
    async read() {
      const { address } = addressesOf(written, endpoint.address);
      return { ...NO_WARNINGS, ...warningsOf(endpoint.state, address, endpoint.address) };
    },
    watch(refresh) {
      const stopping = new AbortController();
      const follow = async (): Promise<void> => {
        for await (const { kind } of endpoint.events({ signal: stopping.signal })) if (kind !== "post") refresh();
      };
      follow().catch(endpoint.log.onFailure("following the warnings of a chat"));
      return () => stopping.abort();
    },
  });
}

export function useWarnings(address: Address): Warnings {
  const endpoint = useEndpoint();
  return useLive(
    useMemo(() => endpoint && liveWarnings(endpoint, address), [endpoint, address]),
    NO_WARNINGS,
  );
}

function textOf(notice: Notice, show: Presenter): string {
  const { words } = show;
  switch (notice.kind) {
    case "error":
      return words.error(notice.error);
    case "invitation":
    case "newDevice":
      return words[notice.kind](show.name(notice.from));
    case "awaited":
      return words.awaited(
        show.someNames(notice.members),
        notice.since === undefined ? undefined : show.time(notice.since),
        notice.enough,
      );
    case "comeBack":
      return words.comeBack(notice.posts);
    case "changedKey":
    case "memberFull":
    case "membersRetired":
    case "stopped":
    case "moved":
    case "unregistered":
      return words[notice.kind](show.names(notice.members));
    default:
      return words[notice.kind];
  }
}

interface NoticeActions extends ConversationActions, Pick<ReadProgressState, "goToMissed" | "dismissMissed"> {
  /** `undefined` if the chat cannot lead to a new conversation. */
  readonly beginAgain: ((signal: AbortSignal) => Promise<void>) | undefined;
}

type Choice = readonly [label: string, act: (signal: AbortSignal) => Promise<void>];

function choicesOf(notice: Notice, actions: NoticeActions, retry: () => void, { words }: Presenter): Choice[] {
  switch (notice.kind) {
    case "error":
      return notice.canRetry ? [[words.retry, async () => retry()]] : [];
    case "invitation":
      return [
        [words.accept, actions.accept],
        [words.block, actions.block],
      ];
    case "newDevice":
      return [[words.accept, () => actions.acceptDevice(notice.device)]];
    case "moved":
    case "membersRetired":
    case "stopped":
      return actions.beginAgain ? [[words.beginAgain, actions.beginAgain]] : [];
    case "blocked":
      return [[words.unblock, actions.accept]];
    case "full":
      return [[words.allow, actions.accept]];
    case "buried":
      return [[words.showBuried, actions.loadOlder]];
    case "missed": {
      const goTo: Choice = [words.showBuried, actions.goToMissed];
      return notice.canDismiss ? [goTo, [words.markRead, actions.dismissMissed]] : [goTo];
    }
    case "newer":
      return [[words.showNewest, () => actions.openAt()]];
    default:
      return [];
  }
}

interface NoticesProps {
  readonly notices: readonly Notice[];
  readonly actions: NoticeActions;
  /** The pressed button will go, so the keyboard's focus must move. */
  readonly onChoose: () => void;
  readonly show: Presenter;
}

export function Notices({ notices, actions, onChoose, show }: NoticesProps): ReactNode {
  const { retry } = useConnection();
  const { isBusy, failure, run } = useTask(show);
  // It stays on the page while it is empty, so that screen readers announce its next text.
  return (
    <div className="conclave-notices" aria-live="polite">
      {notices.map((notice) => {
        const { kind } = notice;
        const choices = choicesOf(notice, actions, retry, show);
        return (
          <div key={kind === "newDevice" ? notice.device : kind} className="conclave-notice" data-kind={kind}>
            <p role={kind === "error" ? "alert" : undefined}>{textOf(notice, show)}</p>
            {kind === "invitation" && notice.preview !== undefined && (
              <p>
                {show.words.preview} <bdi>{notice.preview}</bdi>
              </p>
            )}
            {choices.length > 0 && (
              <div className="conclave-buttons">
                {choices.map(([label, act]) => (
                  <Button key={label} label={label} onPress={() => (onChoose(), run(act))} isDisabled={isBusy} />
                ))}
              </div>
            )}
          </div>
        );
      })}
      <Alert text={failure} />
    </div>
  );
}
