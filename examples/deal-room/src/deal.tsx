// A deal's page. Its users and support see the same records, below the users' chat or support's buttons.
import { useConversations, useEndpoint } from "@conclave/client/react";
import { useEffect, useReducer } from "react";
import { timeText } from "../rules/statements.ts";
import type { DealView } from "../rules/types.ts";
import { api, useLoaded } from "./api.ts";
import { Records } from "./records.tsx";
import { Room } from "./room.tsx";

/** When to reload the deal: shortly after a post, which the witness may see later, and otherwise regularly. */
const RELOAD_MS = { afterPost: 2_000, otherwise: 10_000 };

export function DealPage({ id, user, isSupport }: { id: string; user: string; isSupport: boolean }) {
  const endpoint = useEndpoint();
  const news = String(useConversations().conversations.map(({ last }) => `${last?.key} ${last?.status}`));
  const url = `deals/${encodeURIComponent(id)}`;
  const [reloads, reload] = useReducer((count) => count + 1, 0);
  useEffect(() => {
    const timers = [setTimeout(reload, RELOAD_MS.afterPost), setInterval(reload, RELOAD_MS.otherwise)];
    return () => timers.forEach(clearTimeout);
  }, [news]);
  // Each load counts as a visit, which prevents an email, so a hidden page waits.
  const { value: deal, error } = useLoaded(`${news} ${reloads}`, async () => {
    if (document.hidden) await new Promise((go) => document.addEventListener("visibilitychange", go, { once: true }));
    return api<DealView>("POST", `${url}/visit`);
  });
  if (!deal || !endpoint) return error ? <p role="alert">{error.message}</p> : <p>Loading…</p>;

  const { users, agreement, live, closedAt } = deal;
  const addresses = new Set([...(live?.conversations ?? []), ...deal.records].map(({ address }) => address));
  const close = () => confirm("Close the deal for both users?") && api("POST", `${url}/close`).then(reload, alert);
  const erase = () => confirm("Delete all of its evidence?") && api("DELETE", url).then(() => history.go(), alert);
  return (
    <>
      <h1>{deal.title}</h1>
      <p>
        A deal between {users.join(" and ")}. {agreement ? "They have agreed. " : "No agreement is on record. "}
        {closedAt ? `Support closed it on ${timeText(closedAt)}.` : !live && "It is read-only without its witnesses."}
      </p>
      {error && <p role="alert">{error.message}</p>}
      {live && !isSupport && <Room deal={live} agreement={agreement} user={user} endpoint={endpoint} />}
      {isSupport && !closedAt && <button onClick={close}>Close the deal</button>}
      {isSupport && <button onClick={erase}>Delete the deal</button>}
      {[...addresses].map((address, index) => (
        <Records key={address} {...{ deal, address, index, endpoint, isSupport }} />
      ))}
    </>
  );
}
