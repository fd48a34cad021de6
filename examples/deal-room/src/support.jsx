// Support's page of a deal: all its conversations as the first witness has them. It needs no endpoint.
import { contentText, readContent } from "@conclave/client";
import { useEffect, useState } from "react";
import { api, timeText } from "./api.js";

/** Honest clocks differ by less. */
const CLOCK_GAP_MS_MAX = 300_000;

export function Support({ id }) {
  const [{ deal, error }, setState] = useState({});
  const fail = (thrown) => setState({ error: thrown });
  const load = () => api("GET", `deals/${id}/record`).then((record) => setState({ deal: record }), fail);
  useEffect(() => void load(), [id]);
  if (!deal) return error ? <p role="alert">{error.message}</p> : <p>Loading…</p>;

  const close = () => confirm("Close the deal for both?") && api("POST", `deals/${id}/close`).then(load, fail);
  const erase = () => confirm("Delete the record for ever?") && api("DELETE", `deals/${id}`).then(load, fail);
  return (
    <>
      <h1>Record: {deal.title}</h1>
      <p>
        A deal of {deal.users.join(" and ")}. All times are the witness's, unless an author is named.
        {deal.closedAt && ` It was closed on ${timeText(deal.closedAt)}.`}
      </p>
      {deal.conversations.length === 0 && <p className="card">Nobody has written yet.</p>}
      {deal.conversations.map((one, index) => <Conversation key={one.address} deal={deal} index={index} />)}
      <p className="actions">
        {!deal.closedAt && <button onClick={close}>Close the deal</button>}
        <button onClick={erase}>Delete the deal</button>
      </p>
    </>
  );
}

function Conversation({ deal, index }) {
  const { address, devices, begunBy, begunAt, posts } = deal.conversations[index];
  const before = deal.conversations[index - 1];
  const moved = deal.users.filter((_, side) => before && before.devices[side] !== devices[side]);
  const hasEnded = address !== deal.current || deal.closedAt !== undefined;
  // A signature covers all earlier posts too, so each device has the history up to the last post that it has signed.
  const people = deal.users.map((user, side) => ({
    user,
    device: devices[side],
    hasUpTo: posts.findLastIndex(({ signers }) => signers?.includes(devices[side])),
  }));
  return (
    <section aria-label={`Conversation ${index + 1}`}>
      <h2>Conversation {index + 1} of {deal.conversations.length}{hasEnded && ", ended"}</h2>
      <p>
        {begunBy} began it on {timeText(begunAt)}.{" "}
        {moved.map((user) => <mark key={user}>{user} is in a new or cleared browser, which lacks conversation {index}.</mark>)}
      </p>
      <ol>
        {posts.map((post, position) => <Post key={position} post={post} position={position} people={people} />)}
      </ol>
      {posts[0]?.signers && <a href={`/api/deals/${deal.id}/exports/${index + 1}`}>Save the signed file</a>}
    </section>
  );
}

function Post({ post: { author, content, receivedAt, signers, isLate }, position, people }) {
  const writer = people.find(({ device }) => device === author)?.user ?? author;
  const reader = people.find(({ device }) => device !== author);
  const claimedAt = readContent(content).context?.at;
  return (
    <li className="card">
      <header>
        <b>{writer}</b> <span>{receivedAt ? `Received ${timeText(receivedAt)}` : "Just received"}</span>
      </header>
      <p className="text">{contentText(content)}</p>
      {!signers && <mark>Not certified: it has only its author's word.</mark>}
      {receivedAt - claimedAt > CLOCK_GAP_MS_MAX && (
        <mark>Its author dates it earlier: {timeText(claimedAt)}. That date is false, or the author was offline.</mark>
      )}
      {isLate && <mark>It came after this conversation had ended.</mark>}
      {position <= reader.hasUpTo ? (
        <small>The browser of {reader.user} has it by now, as a signature shows.</small>
      ) : (
        <small className="open">Nothing shows yet that the browser of {reader.user} got it.</small>
      )}
    </li>
  );
}
