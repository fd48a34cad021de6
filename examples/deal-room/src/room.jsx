// A user's page for a deal, with the current conversation above the others. The witness decides which one is current.
import { addressWith, deviceOf } from "@conclave/client/app";
import { Chat, useConnection, useConversations, useEndpoint } from "@conclave/client/react";
import { useCallback, useEffect, useEffectEvent, useState } from "react";
import { api, timeText } from "./api.js";

const LABELS = {
  displayName: (party) => (party.startsWith("agent:deal-") ? `Witness ${party.at(-1).toUpperCase()}` : party.replace(/^\w+:/, "")),
};

const titleOf = ({ begunAt }) => `Conversation started on ${timeText(begunAt)}`;

/** The witness may certify a post a moment after this browser. */
const WITNESS_LAG_MS = 2_000;

/**
 * Loads the deal, and reloads it after each post because a post can start a new conversation. Each load also counts as
 * a visit, so that this user is not sent an email.
 */
function useDeal(id) {
  const [state, setState] = useState({});
  const { conversations } = useConversations();
  const news = conversations.map(({ address, last }) => `${address} ${last?.key} ${last?.status}`).join();
  useEffect(() => {
    const load = () =>
      api("POST", `deals/${id}/visit`).then(
        (deal) => setState({ deal }),
        (error) => setState(({ deal }) => ({ deal, error })),
      );
    const loadIfShown = () => void (document.hidden || load());
    loadIfShown();
    const timer = setTimeout(loadIfShown, WITNESS_LAG_MS);
    document.addEventListener("visibilitychange", loadIfShown);
    return () => {
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", loadIfShown);
    };
  }, [id, news]);
  return state;
}

export function Room({ id, user }) {
  const { deal, error: dealError } = useDeal(id);
  // The group that this user has chosen since the deal last moved. It becomes the current conversation when its next
  // post is certified.
  const [draft, setDraft] = useState();
  const endpoint = useEndpoint();
  const error = useConnection().error ?? dealError;
  const alert = error && <p role="alert">{error.message}</p>;
  if (!deal || !endpoint) return alert ?? <p>Loading…</p>;

  const other = deal.users.find((one) => one !== user);
  const isOpen = deal.closedAt === undefined;
  const includesThisDevice = ({ devices }) => devices.includes(endpoint.address);
  const current = deal.conversations.find(({ address }) => address === deal.current);
  const isElsewhere = isOpen && !(current && includesThisDevice(current));
  // Conversations whose first post is still waiting for a signature.
  const waiting = deal.conversations.filter((one) => one !== current && !one.hasCertified && one.begunAt > deal.movedAt);
  const isStartedHere = (one) => one.begunBy === user && includesThisDevice(one);
  const chosen = draft?.movedAt === deal.movedAt ? draft : undefined;
  const shown = isOpen ? (chosen ?? waiting.findLast(isStartedHere) ?? (isElsewhere ? undefined : current)) : undefined;
  // Keep the user's own posts visible, even in conversations where none was certified.
  const rest = deal.conversations.filter((one) => one.address !== shown?.address && (one === current || one.hasCertified || isStartedHere(one)));
  const hasEnded = (one) => one !== current || !isOpen;
  const choose = (address) => setDraft({ address, movedAt: deal.movedAt });

  /**
   * Continues the deal in this browser. The other user has not moved, so their device is kept if it can still sign.
   * Otherwise, the Registry supplies the one they used last.
   */
  async function moveHere() {
    const kept = deal.devices?.[deal.users.indexOf(other)];
    const device = kept && (await deviceOf(endpoint, kept, { maxAgeMs: 0 }));
    const partner = ["active", "idle"].includes(device?.state) ? kept : `user:${other}`;
    choose(await addressWith(endpoint, [partner, ...deal.witnesses]));
  }

  return (
    <>
      <h1>{deal.title}</h1>
      <p>Your deal with {other}. Two witnesses keep every message, and support can read them.</p>
      {alert}
      {!isOpen && <p className="card">Support has closed this deal.</p>}
      {isOpen && waiting.some(({ begunBy }) => begunBy === other) && (
        <p className="card">{other} has asked for a new conversation. It will start once you have both been online.</p>
      )}
      {shown && <Chat key={shown.address} address={shown.address} labels={LABELS} onSelect={choose} />}
      {shown?.devices && <Contact key={`contact ${shown.address}`} {...shown} other={other} />}
      {isElsewhere && !shown && <ContinueHerePrompt isFirst={!current} other={other} moveHere={moveHere} />}
      {rest.toReversed().map((one) => (
        <section key={one.address} aria-label={hasEnded(one) ? "An ended conversation" : "The conversation so far"}>
          {includesThisDevice(one) ? (
            <Chat address={one.address} title={titleOf(one)} labels={LABELS} isEnded={hasEnded(one)} />
          ) : (
            <div className="card">
              <h2>{titleOf(one)}</h2>
              <p>{hasEnded(one) ? "This conversation has ended. It took place in another browser." : "Its messages go to one of your other browsers."}</p>
              {isOpen && one.hasCertified && <a href={`/api/deals/${id}/exports/${deal.conversations.indexOf(one) + 1}`}>Save the witness's copy</a>}
            </div>
          )}
          {/* Posting here does not need the other user's signature, whereas they could refuse a new conversation. */}
          {isElsewhere && includesThisDevice(one) && <p className="actions"><button onClick={() => choose(one.address)}>Write here again</button></p>}
        </section>
      ))}
    </>
  );
}

/** Offers to continue in this browser, which ends the previous conversation. The first one starts without asking. */
function ContinueHerePrompt({ isFirst, other, moveHere }) {
  const [error, setError] = useState();
  const move = () => void moveHere().catch(setError);
  const moveUnasked = useEffectEvent(move);
  useEffect(() => (isFirst ? moveUnasked() : undefined), [isFirst]);
  if (isFirst && !error) return <p>Loading…</p>;
  const problem = error?.code === "unknown-agent" ? `${other} has been sent an email, and must open the deal once before you can write.` : error?.message;
  return (
    <div className="card">
      <p>{problem ?? "The conversation is in another browser, or this browser's data was cleared. If you write here, that conversation will end."}</p>
      <button onClick={move}>{error ? "Try again" : "Continue here"}</button>
    </div>
  );
}

/** Accepts a conversation whose members the witness has checked, and lets this user block the other. */
function Contact({ address, devices, other }) {
  const endpoint = useEndpoint();
  const otherDevice = devices.find((device) => device !== endpoint.address);
  const [isBlocked, setIsBlocked] = useState(false);
  const [error, setError] = useState();
  const read = useCallback(async () => {
    const contact = (await endpoint.contacts()).find(({ agent }) => agent === otherDevice);
    setIsBlocked(contact?.contactStatus === "blocked");
    setError(undefined);
  }, [endpoint, otherDevice]);
  useEffect(() => void endpoint.accept(address).then(read).catch(setError), [endpoint, address, read]);
  const toggle = () => (isBlocked ? endpoint.unblock(otherDevice) : endpoint.block(otherDevice)).then(read).catch(setError);
  return (
    <>
      <p className="actions">
        <button onClick={toggle}>{isBlocked ? "Unblock" : "Block"}</button>
        {isBlocked && <span>You have blocked {other}. This conversation continues, but a new one cannot be started.</span>}
      </p>
      {error && <p role="alert">{error.message}</p>}
    </>
  );
}
