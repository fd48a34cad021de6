// The support page for a deal, which shows every conversation as the first witness recorded it. It needs no endpoint.
import { checkExport } from "@conclave/client/verify";
import { useCallback, useEffect, useState } from "react";
import { api, timeText } from "./api.js";
import { Posts } from "./posts.jsx";

/** Reads the conversations one at a time, because the witness holds each export in memory. */
async function readRecord(id) {
  const deal = await api("GET", `deals/${id}/record`);
  for (const [index, conversation] of deal.conversations.entries()) {
    try {
      // Read the notes first. A text is dropped from them once it is certified, so the file must be at least as new.
      Object.assign(conversation, await api("GET", `deals/${id}/notes/${index + 1}`));
      if (conversation.hasFile) conversation.report = await checkExport(await api("GET", `deals/${id}/files/${index + 1}`));
    } catch (error) {
      conversation.error = error;
    }
  }
  return deal;
}

export function Support({ id }) {
  const [{ deal, error }, setState] = useState({});
  const fail = useCallback((thrown) => setState({ error: thrown }), []);
  const load = useCallback(() => readRecord(id).then((record) => setState({ deal: record }), fail), [id, fail]);
  useEffect(() => void load(), [load]);
  if (!deal) return error ? <p role="alert">{error.message}</p> : <p>Loading…</p>;

  const close = () => confirm("Close the deal for both people?") && api("POST", `deals/${id}/close`).then(load, fail);
  const grant = (number) => api("POST", `deals/${id}/quotas/${number}`).then(load, fail);
  const erase = () => confirm("Permanently delete this record?") && api("DELETE", `deals/${id}`).then(load, fail);
  return (
    <>
      <h1>Record: {deal.title}</h1>
      <p>
        A deal between {deal.users.join(" and ")}. All times come from our servers, unless they are attributed to an author.
        {deal.closedAt && ` The deal was closed on ${timeText(deal.closedAt)}.`}
      </p>
      {deal.conversations.length === 0 && <p className="card">No one has written yet.</p>}
      {deal.conversations.map((one, index) => <Conversation key={one.address} deal={deal} index={index} grant={grant} />)}
      <p className="actions">
        {!deal.closedAt && <button onClick={close}>Close the deal</button>}
        <button onClick={erase}>Delete the deal</button>
      </p>
    </>
  );
}

function Conversation({ deal, index, grant }) {
  const { address, devices, changed, begunBy, begunAt, stops, hasFile, report, notes, awaited, error } = deal.conversations[index];
  const hasEnded = address !== deal.current || deal.closedAt !== undefined;
  const now = address === deal.current ? (deal.closedAt ?? Date.now()) : undefined;
  const userOf = (device) => deal.users[devices.indexOf(device)];
  return (
    <section aria-label={`Conversation ${index + 1}`}>
      <h2>Conversation {index + 1} of {deal.conversations.length}{hasFile === false ? ", nothing certified" : hasEnded && ", ended"}</h2>
      <p>
        {begunBy} started it on {timeText(begunAt)}.
        {/* Whoever starts a conversation can pick any of the other user's browsers, even one that is long gone. */}
        {changed.map((user) => (
          <mark key={user}>
            {user === begunBy
              ? `${user} switched to a different browser, or cleared the previous one.`
              : `${begunBy} wrote to ${user} on a different browser from the one previously used for this deal.`}
          </mark>
        ))}
      </p>
      {error ? (
        <p role="alert">This conversation could not be read. {error.message}</p>
      ) : (
        <Posts {...{ report, notes, awaited, devices, now }} users={deal.users} closedAt={deal.closedAt} />
      )}
      {stops.map(({ device, at, endedAt }) => (
        <mark key={at}>
          {userOf(device)} used up a quota on {timeText(at)}. The witness then stopped reading all posts in this conversation
          {endedAt && ` until ${timeText(endedAt)}`}.
        </mark>
      ))}
      <p className="actions">
        {hasFile && <a href={`/api/deals/${deal.id}/exports/${index + 1}`}>Save the signed file</a>}
        {stops.length > 0 && !deal.closedAt && <button onClick={() => grant(index + 1)}>Grant another quota</button>}
      </p>
    </section>
  );
}
