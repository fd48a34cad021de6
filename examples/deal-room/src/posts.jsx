// Renders one conversation for support staff. The messages and their marks come from the report on the witness's
// export, so the page cannot disagree with the signed file. The witness's notes add the times, the texts that were
// announced but not certified, and the members that the conversation is waiting for.
import { splitIntoBlocks } from "@conclave/client";
import { withDisplay } from "@conclave/client/app";
import { severityOf } from "@conclave/client/verify";
import { timeText } from "./api.js";
import { analyzePostTimes, GAP_MS_MAX, uncertifiedNotes } from "./findings.js";

/**
 * Returns whether to show a finding as a warning. The file comes straight from our own witness, so the server is not in
 * doubt. `Receipt` deals with the file's unconfirmed end.
 */
const shouldWarn = ({ topic, concerns = [] }) => topic !== "server" && severityOf(concerns) === "warning";

const PENDING_LABELS = { proposal: "to finish an announced post", signatures: "to sign a post", votes: "to store a post" };

const SPOOFING_LABELS = { kind: "spoofing", isWarning: true, text: "Contains characters or data that could be misleading. Other apps may have displayed it differently." };

/**
 * Renders a conversation's posts. `report` is `undefined` until a post is certified. `devices` lists the device of each
 * of `users`, and `now` is set only for the current conversation.
 */
export function Posts({ report, notes = [], awaited, devices, users, closedAt, now }) {
  if (report?.verdict === "failed") return <p role="alert">{report.headline}. {report.summary}</p>;
  const userOf = (device) => users[devices.indexOf(device)] ?? "a witness";
  const posts = report ? analyzePostTimes(report.result, notes, devices, now) : [];
  const uncertified = uncertifiedNotes(posts, notes);
  const replacing = new Set(uncertified.map(({ replacedBy }) => replacedBy));
  return (
    <>
      {report?.findings.filter(shouldWarn).map(({ topic, question, answer }) => <mark key={topic}><b>{question}</b> {answer}.</mark>)}
      <ol>
        {report?.messages.map((message, index) => (
          <Card key={message.number} title={`${message.number}. ${userOf(posts[index].author)}`} post={posts[index]}>
            <Message {...message} />
            {replacing.has(message.number) && <mark>The author first announced a different text in its place. That text is listed below.</mark>}
            <Times post={posts[index]} closedAt={closedAt} />
            <Receipt {...posts[index]} reader={userOf(posts[index].reader)} />
          </Card>
        ))}
      </ol>
      {awaited && <PendingMembers awaited={awaited} states={report?.result.states} userOf={userOf} />}
      {/* One list per author, because in a shared list a yes would seem to answer the other's text above it. */}
      {[...Map.groupBy(uncertified, ({ author }) => author)].map(([author, own]) => (
        <section key={author}>
          <h3>Only announced by {userOf(author)}</h3>
          <ul>{own.map((note) => <UncertifiedPost key={note.hash} note={note} user={userOf(author)} closedAt={closedAt} />)}</ul>
        </section>
      ))}
    </>
  );
}

/**
 * Says who the witness is waiting for. A retired device never returns, so if only retired devices are missing, it names
 * them without suggesting that the wait will end.
 */
function PendingMembers({ awaited, states = [], userOf }) {
  const inUse = awaited.members.filter((one) => !states.some(({ agent, state }) => agent === one && state === "retired"));
  const step = PENDING_LABELS[awaited.for] ?? "to respond";
  const since = awaited.since && ` since ${timeText(awaited.since)}`;
  const reason = awaited.for === "proposal" && " Only the author's browser can do that, once it is back online.";
  if (inUse.length > 0) return <mark>The witness has been waiting for {inUse.map(userOf).join(" and ")} {step}{since}.{reason}</mark>;
  return <mark>The device of {awaited.members.map(userOf).join(" and ")} was retired, and has failed {step}{since}. This is final.</mark>;
}

function Card({ title, post: { receivedAt, seenAt, device = "ok" }, children }) {
  const time = receivedAt ? timeText(receivedAt) : seenAt ? `by ${timeText(seenAt)}` : "at a time that has not been recorded yet. Reload the page to see it.";
  return (
    <li className="card">
      <header><b>{device === "ok" ? title : `${title}'s ${device} device`}</b> <span>Received {time}</span></header>
      {device !== "ok" && <mark>The device was already {device}, so someone else may have written this.</mark>}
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
      {isRetired && <mark data-kind="retired">The author's device is now retired or suspended.</mark>}
    </>
  );
}

/** Splits text into blocks, because a malicious text could take seconds to lay out in a single element. */
function Text({ kind, text }) {
  const dir = kind === "text" ? "auto" : "ltr";
  return <p className="text" data-kind={kind} dir={dir}>{splitIntoBlocks(text).map((block, index) => <span key={index}>{block}</span>)}</p>;
}

/** Prepares a post for display without the posts around it, so only its `spoofing` marks are meaningful. */
const displayWithoutContext = (post) => withDisplay([post], new Set())[0];

function UncertifiedPost({ note, user, closedAt }) {
  const post = { ...note, content: JSON.parse(note.json ?? "[]") };
  const { parts, marks } = displayWithoutContext(post);
  return (
    <Card title={user} post={post}>
      <Message parts={parts} marks={marks.some(({ kind }) => kind === SPOOFING_LABELS.kind) ? [SPOOFING_LABELS] : []} />
      {!note.json && <mark>The witness did not keep this text, because {user} had already replaced too many texts.</mark>}
      {note.replacedBy && <mark>The author replaced this with message {note.replacedBy}.</mark>}
      <mark>Not certified: this has no place in the order of posts, so do not read it as an answer to anything above.</mark>
      <Times post={post} closedAt={closedAt} />
    </Card>
  );
}

function Times({ post, closedAt }) {
  const { receivedAt, certifiedAt, isCertifiedLate, isReturn } = post;
  const claimedAt = displayWithoutContext(post).at;
  return (
    <>
      {receivedAt - claimedAt > GAP_MS_MAX && (
        <mark>The author claims an earlier date: {timeText(claimedAt)}. Either that date is false, or the author was offline.</mark>
      )}
      {isCertifiedLate && <mark>This was not certified until {timeText(certifiedAt)}. Either person can cause such a delay.</mark>}
      {isReturn && <mark>With this post, the author returned to this conversation from another one.</mark>}
      {(certifiedAt ?? receivedAt) > closedAt && <mark>This {receivedAt > closedAt ? "arrived" : "was certified"} after the deal was closed.</mark>}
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
        <small>A signature shows that {reader}'s browser {readerHadItAt ? `had this by ${timeText(readerHadItAt)}` : "has received this"}.</small>
      ) : (
        <small className="open">There is no evidence yet that {reader}'s browser received this.</small>
      )}
    </>
  );
}
