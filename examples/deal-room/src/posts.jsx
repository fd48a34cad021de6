// Draws one conversation for support. The messages and their marks are those of the report on the witness's export, so the page and the
// signed file cannot disagree. The witness's notes add the times, the texts that were only announced, and who is awaited.
import { textBlocks } from "@conclave/client";
import { withDisplay } from "@conclave/client/app";
import { severityOf } from "@conclave/client/verify";
import { timeText } from "./api.js";
import { findingsOf, GAP_MS_MAX, uncertifiedOf } from "./findings.js";

/** The file comes straight from our own witness, so the server is not in doubt. `Receipt` covers its open end. */
const warns = ({ topic, doubts = [] }) => topic !== "server" && severityOf(doubts) === "warning";

const AWAITED = { proposal: "to finish an announced post", signatures: "to sign a post", votes: "to store a post" };

const DISGUISE = { kind: "disguise", isWarning: true, text: "Has characters or parts that could mislead. Other programs may have shown it differently." };

/** `report` is `undefined` while nothing is certified. `devices` are those of `users`, and only the current conversation has `now`. */
export function Posts({ report, notes = [], awaited, devices, users, closedAt, now }) {
  if (report?.verdict === "failed") return <p role="alert">{report.headline}. {report.summary}</p>;
  const userOf = (device) => users[devices.indexOf(device)] ?? "a witness";
  const posts = report ? findingsOf(report.result, notes, devices, now) : [];
  const uncertified = uncertifiedOf(posts, notes);
  const replacing = new Set(uncertified.map(({ replacedBy }) => replacedBy));
  return (
    <>
      {report?.findings.filter(warns).map(({ topic, question, answer }) => <mark key={topic}><b>{question}</b> {answer}.</mark>)}
      <ol>
        {report?.messages.map((message, index) => (
          <Card key={message.number} title={`${message.number}. ${userOf(posts[index].author)}`} post={posts[index]}>
            <Message {...message} />
            {replacing.has(message.number) && <mark>Its author first announced another text in its place. That text is listed below.</mark>}
            <Times post={posts[index]} closedAt={closedAt} />
            <Receipt {...posts[index]} reader={userOf(posts[index].reader)} />
          </Card>
        ))}
      </ol>
      {awaited && <Awaited awaited={awaited} states={report?.result.states} userOf={userOf} />}
      {/* Each author has a list of her own. In one list, a yes would seem to answer the other's text above it. */}
      {[...Map.groupBy(uncertified, ({ author }) => author)].map(([author, own]) => (
        <section key={author}>
          <h3>Only announced by {userOf(author)}</h3>
          <ul>{own.map((note) => <Announced key={note.hash} note={note} user={userOf(author)} closedAt={closedAt} />)}</ul>
        </section>
      ))}
    </>
  );
}

/** A retired device does not come back. If only such devices are missing, the page names them, but not as a wait. */
function Awaited({ awaited, states = [], userOf }) {
  const inUse = awaited.members.filter((one) => !states.some(({ agent, state }) => agent === one && state === "retired"));
  const step = AWAITED[awaited.for] ?? "to answer";
  const since = awaited.since && `, since ${timeText(awaited.since)}`;
  const reason = awaited.for === "proposal" && " Only its author's browser can do that, when it is online again.";
  if (inUse.length > 0) return <mark>The witness waits for {inUse.map(userOf).join(" and ")} {step}{since}.{reason}</mark>;
  return <mark>The device of {awaited.members.map(userOf).join(" and ")} was retired, and has failed {step}{since}. That is final.</mark>;
}

function Card({ title, post: { receivedAt, seenAt, device = "ok" }, children }) {
  const time = receivedAt ? timeText(receivedAt) : seenAt ? `by ${timeText(seenAt)}` : "at a time that is not noted yet. Reload to see all notes.";
  return (
    <li className="card">
      <header><b>{device === "ok" ? title : `${title}'s ${device} device`}</b> <span>Received {time}</span></header>
      {device !== "ok" && <mark>The device was already {device}, so somebody else may have written this.</mark>}
      {children}
    </li>
  );
}

function Message({ repliesTo, parts, marks, isRetired }) {
  return (
    <>
      {repliesTo && <blockquote><small>{repliesTo.title}</small><p dir="auto">{repliesTo.text}</p></blockquote>}
      {parts.map(({ kind, text }, index) => <Text key={index} kind={kind} text={text} />)}
      {marks.map(({ kind, isWarning, text }) =>
        isWarning ? <mark key={text} data-kind={kind}>{text}</mark> : <p key={text} className="note" data-kind={kind}>Note: {text}</p>,
      )}
      {isRetired && <mark data-kind="retired">Its device is retired or suspended now.</mark>}
    </>
  );
}

/** In one element, a hostile text can cost the browser seconds of layout. */
function Text({ kind, text }) {
  const dir = kind === "text" ? "auto" : "ltr";
  return <p className="text" data-kind={kind} dir={dir}>{textBlocks(text).map((block, index) => <span key={index}>{block}</span>)}</p>;
}

/** What a post shows without the posts around it. So of its marks, only the disguises count. */
const displayAlone = (post) => withDisplay([post], new Set())[0];

function Announced({ note, user, closedAt }) {
  const post = { ...note, content: JSON.parse(note.json ?? "[]") };
  const { parts, marks } = displayAlone(post);
  return (
    <Card title={user} post={post}>
      <Message parts={parts} marks={marks.some(({ kind }) => kind === DISGUISE.kind) ? [DISGUISE] : []} />
      {!note.json && <mark>The witness has not kept this text, because {user} had replaced too many.</mark>}
      {note.replacedBy && <mark>Its author replaced it with message {note.replacedBy}.</mark>}
      <mark>Not certified: it has no place in the order, so do not read it as an answer to anything above.</mark>
      <Times post={post} closedAt={closedAt} />
    </Card>
  );
}

function Times({ post, closedAt }) {
  const { receivedAt, certifiedAt, isCertifiedLate, isReturn } = post;
  const claimedAt = displayAlone(post).at;
  return (
    <>
      {receivedAt - claimedAt > GAP_MS_MAX && (
        <mark>Its author dates it earlier: {timeText(claimedAt)}. That date is false, or the author was offline.</mark>
      )}
      {isCertifiedLate && <mark>It was certified only on {timeText(certifiedAt)}. Either person can cause such a delay.</mark>}
      {isReturn && <mark>With this post, its author returned to this conversation from another one.</mark>}
      {(certifiedAt ?? receivedAt) > closedAt && <mark>It {receivedAt > closedAt ? "came" : "was certified"} after the deal was closed.</mark>}
    </>
  );
}

function Receipt({ reader, readerHasIt, readerHadItAt, silence }) {
  return (
    <>
      {silence && (
        <mark>
          {silence.until
            ? `${reader} was silent here from this post until ${timeText(silence.until)}.`
            : `${reader} has been silent here since this post.`}
        </mark>
      )}
      {readerHasIt ? (
        <small>The browser of {reader} {readerHadItAt ? `had it by ${timeText(readerHadItAt)}` : "has it by now"}, as a signature shows.</small>
      ) : (
        <small className="open">Nothing shows yet that the browser of {reader} got it.</small>
      )}
    </>
  );
}
