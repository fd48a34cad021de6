// Support's page of a deal: all its conversations as the first witness has them. It needs no endpoint.
import { contentText, readContent } from "@conclave/client";
import { useCallback, useEffect, useState } from "react";
import { api, timeText } from "./api.js";
import { GAP_MS_MAX, withFindings } from "./findings.js";

export function Support({ id }) {
  const [{ deal, error }, setState] = useState({});
  const fail = useCallback((thrown) => setState({ error: thrown }), []);
  const load = useCallback(() => api("GET", `deals/${id}/record`).then((record) => setState({ deal: record }), fail), [id, fail]);
  useEffect(() => void load(), [load]);
  if (!deal) return error ? <p role="alert">{error.message}</p> : <p>Loading…</p>;

  const close = () => confirm("Close the deal for both?") && api("POST", `deals/${id}/close`).then(load, fail);
  const grant = (number) => api("POST", `deals/${id}/quotas/${number}`).then(load, fail);
  const erase = () => confirm("Delete the record for ever?") && api("DELETE", `deals/${id}`).then(load, fail);
  return (
    <>
      <h1>Record: {deal.title}</h1>
      <p>
        A deal of {deal.users.join(" and ")}. All times are the witness's, unless an author is named.
        {deal.closedAt && ` It was closed on ${timeText(deal.closedAt)}.`}
      </p>
      {deal.conversations.length === 0 && <p className="card">Nobody has written yet.</p>}
      {deal.conversations.map((one, index) => <Conversation key={one.address} deal={deal} index={index} grant={grant} />)}
      <p className="actions">
        {!deal.closedAt && <button onClick={close}>Close the deal</button>}
        <button onClick={erase}>Delete the deal</button>
      </p>
    </>
  );
}

function Conversation({ deal, index, grant }) {
  const { address, devices, begunBy, begunAt, hasCertified, stops, posts } = deal.conversations[index];
  const before = deal.conversations[index - 1];
  const moved = deal.users.filter((_, side) => before && before.devices[side] !== devices[side]);
  const hasEnded = address !== deal.current || deal.closedAt !== undefined;
  const userOf = (device) => deal.users[devices.indexOf(device)];
  return (
    <section aria-label={`Conversation ${index + 1}`}>
      <h2>Conversation {index + 1} of {deal.conversations.length}{hasCertified ? hasEnded && ", ended" : ", nothing certified"}</h2>
      <p>
        {begunBy} began it on {timeText(begunAt)}.
        {/* The person who begins a conversation also chooses the other's browser, and may choose one that is long gone. */}
        {moved.map((user) => (
          <mark key={user}>
            {user === begunBy
              ? `${user} used another browser than in conversation ${index}, or a cleared one.`
              : `${begunBy} chose another browser of ${user} than in conversation ${index}.`}
          </mark>
        ))}
      </p>
      <ol>
        {withFindings(posts, devices, hasEnded ? 0 : Date.now()).map((post) => (
          <Post key={post.hash} post={post} userOf={userOf} closedAt={deal.closedAt} />
        ))}
      </ol>
      {stops.map(({ device, at, endedAt }) => (
        <mark key={at}>
          {userOf(device)} used up a quota on {timeText(at)}. The witness then read nobody's posts
          {endedAt && ` until ${timeText(endedAt)}`}.
        </mark>
      ))}
      <p className="actions">
        {hasCertified && <a href={`/api/deals/${deal.id}/exports/${index + 1}`}>Save the signed file</a>}
        {stops.length > 0 && !deal.closedAt && <button onClick={() => grant(index + 1)}>Grant another quota</button>}
      </p>
    </section>
  );
}

function Post({ post, userOf, closedAt }) {
  const { content, receivedAt, certifiedAt, readerHadItAt, silence } = post;
  const reader = userOf(post.reader);
  const claimedAt = readContent(content).context?.at;
  return (
    <li className="card">
      <header>
        <b>{userOf(post.author)}</b> <span>Received {timeText(receivedAt)}</span>
      </header>
      <p className="text">{contentText(content)}</p>
      {!certifiedAt && <mark>Not certified: it has only its author's word.</mark>}
      {receivedAt - claimedAt > GAP_MS_MAX && (
        <mark>Its author dates it earlier: {timeText(claimedAt)}. That date is false, or the author was offline.</mark>
      )}
      {post.isCertifiedLate && <mark>It was certified only on {timeText(certifiedAt)}. Until then it was not final.</mark>}
      {post.isReturn && <mark>With this post, its author returned to this conversation from another one.</mark>}
      {(certifiedAt ?? receivedAt) > closedAt && <mark>It came after the deal was closed.</mark>}
      {silence && (
        <mark>
          {silence.until
            ? `${reader} was silent here from this post until ${timeText(silence.until)}.`
            : `${reader} has been silent here since this post.`}
        </mark>
      )}
      {post.readerHasIt ? (
        <small>The browser of {reader} {readerHadItAt ? `had it by ${timeText(readerHadItAt)}` : "has it by now"}, as a signature shows.</small>
      ) : (
        <small className="open">Nothing shows yet that the browser of {reader} got it.</small>
      )}
    </li>
  );
}
