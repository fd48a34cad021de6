// A person's page of a deal: the current conversation, and under it those that have ended. The witness says which is which.
import { addressWith } from "@conclave/client/app";
import { Chat, useConnection, useConversations, useEndpoint } from "@conclave/client/react";
import { useEffect, useState } from "react";
import { api, timeText } from "./api.js";

const WORDS = { party: (party) => party.replace(/^agent:deal-\w+-(.)$/, (_, one) => `Witness ${one.toUpperCase()}`).replace(/^user:/, "") };

/** Asks for the deal again after each post, because a post can begin a new conversation. A visit also spares this person a mail. */
function useDeal(id) {
  const [state, setState] = useState({});
  const { conversations } = useConversations();
  const news = conversations.map(({ address, last }) => `${address} ${last?.key} ${last?.status}`).join();
  const load = () =>
    api("POST", `deals/${id}/visit`).then(
      (deal) => setState({ deal }),
      (error) => setState(({ deal }) => ({ deal, error })),
    );
  useEffect(() => {
    const loadIfShown = () => void (document.hidden || load());
    loadIfShown();
    document.addEventListener("visibilitychange", loadIfShown);
    return () => document.removeEventListener("visibilitychange", loadIfShown);
  }, [id, news]);
  return { ...state, load };
}

export function Room({ id, user }) {
  const { deal, error: dealError, load } = useDeal(id);
  const endpoint = useEndpoint();
  const error = useConnection().error ?? dealError;
  const alert = error && <p role="alert">{error.message}</p>;
  if (!deal || !endpoint) return alert ?? <p>Loading…</p>;

  const other = deal.users.find((one) => one !== user);
  const isOpen = deal.closedAt === undefined;
  const isHere = ({ devices }) => devices.includes(endpoint.address);
  const current = isOpen ? deal.conversations.find(({ address }) => address === deal.current) : undefined;
  const ended = deal.conversations.filter((one) => one !== current).reverse();
  const exportOf = (one) => `/api/deals/${id}/exports/${deal.conversations.indexOf(one) + 1}`;
  return (
    <>
      <h1>{deal.title}</h1>
      <p>Your deal with {other}. Two witnesses keep every message, and support can read them.</p>
      {alert}
      {!isOpen && <p className="card">Support has closed this deal.</p>}
      {current && isHere(current) && <Conversation key={current.address} {...current} other={other} />}
      {isOpen && !(current && isHere(current)) && <Begin key={deal.current} deal={deal} other={other} onResumed={load} />}
      {ended.map((one) => (
        <section key={one.address} aria-label="An ended conversation">
          <h2>The conversation from {timeText(one.begunAt)}</h2>
          {isHere(one) ? (
            <Chat address={one.address} words={WORDS} isEnded />
          ) : (
            <p className="card">
              This conversation has ended. It was in another browser. <a href={exportOf(one)}>Save the witness's copy</a>
            </p>
          )}
        </section>
      ))}
    </>
  );
}

function Conversation({ address, devices, other }) {
  const endpoint = useEndpoint();
  const otherDevice = devices.find((device) => device !== endpoint.address);
  const [isBlocked, setBlocked] = useState(false);
  const [error, setError] = useState();
  const readBlock = async () =>
    setBlocked((await endpoint.contacts()).some(({ agent, standing }) => agent === otherDevice && standing === "blocked"));
  // The witness has checked the members, so this person need not answer an invitation.
  useEffect(() => void endpoint.accept(address).then(readBlock).catch(setError), [endpoint, address]);
  const toggle = () => endpoint[isBlocked ? "unblock" : "block"](otherDevice).then(readBlock).catch(setError);
  return (
    <>
      <Chat address={address} words={WORDS}>
        <button onClick={toggle}>{isBlocked ? "Unblock" : "Block"}</button>
      </Chat>
      {isBlocked && <p>You have blocked {other}. This conversation goes on, but no new one can begin.</p>}
      {error && <p role="alert">{error.message}</p>}
    </>
  );
}

/** Finds the group of this browser, the other person's latest one, and the witnesses. They learn of it by its first post. */
function Begin({ deal, other, onResumed }) {
  const endpoint = useEndpoint();
  const [{ address, error }, setFound] = useState({});
  async function find() {
    try {
      const found = await addressWith(endpoint, [`user:${other}`, ...deal.witnesses]);
      if (!deal.conversations.some((one) => one.address === found)) return setFound({ address: found });
      await api("POST", `deals/${deal.id}/resume`, { address: found }).then(onResumed);
    } catch (thrown) {
      setFound({ error: thrown });
    }
  }
  const isFirst = deal.conversations.length === 0;
  useEffect(() => void (isFirst && find()), [endpoint]);
  if (address) return <Chat address={address} words={WORDS} />;
  if (isFirst && !error) return <p>Loading…</p>;
  const problem = error?.code === "unknown-agent" ? `${other} has got a mail, and must open the deal once.` : error?.message;
  return (
    <div className="card">
      <p>{problem ?? "The conversation is in another browser, or this one was cleared. If you write here, that conversation ends."}</p>
      <button onClick={find}>{error ? "Try again" : "Continue here"}</button>
    </div>
  );
}
