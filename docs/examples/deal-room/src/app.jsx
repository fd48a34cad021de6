import { markHidden, safeFileName } from "@conclave/client";
import { listDevices } from "@conclave/client/app";
import { ConclaveProvider, useConnection, useEndpoint, useThread, useThreads } from "@conclave/client/react";
import { useEffect, useState, useTransition } from "react";
import { createRoot } from "react-dom/client";

// A real app has these in its database, because a new browser knows no thread.
const MEMBERS = ["user:ann@example.org", "user:ben@example.org", "user:cem@example.org"];
const DEALS = ["Harbour Street", "Mill Lane"];

const nameOf = (user) => markHidden(user.slice("user:".length));
const report = (error) => alert(error.message);
const save = (blob, download) => Object.assign(document.createElement("a"), { href: URL.createObjectURL(blob), download }).click();
const signIn = (form) => cookieStore.set("user", form.get("user")).then(() => location.reload());

function Room() {
  const { status, error, user } = useConnection();
  const [open, setOpen] = useState(DEALS[0]);
  const threads = useThreads();
  if (error?.code === "unauthenticated")
    return <form action={signIn}><label>Email <input name="user" required /></label><button>Sign in</button></form>;
  if (user && !MEMBERS.includes(user)) return <p role="alert">This room is for {MEMBERS.map(nameOf).join(", ")}.</p>;
  const unread = (deal) => threads?.find(({ subject }) => subject === deal)?.unread ?? 0;
  return (
    <>
      <p role="status">{user && nameOf(user)} {error?.message ?? status}</p>
      <nav>{DEALS.map((deal) => <button key={deal} onClick={() => setOpen(deal)}>{deal} ({unread(deal)})</button>)}</nav>
      {user && <Deal key={open} subject={open} />}
    </>
  );
}

function Deal({ subject }) {
  const deal = useThread({ with: MEMBERS, subject }, { markRead: true });
  const endpoint = useEndpoint();
  const [devices, setDevices] = useState([]);
  const [isExporting, startExport] = useTransition();
  const download = async (file) => save(await endpoint.download(file), safeFileName(file.name));
  const send = (form) => deal.send(form.get("text"), { files: form.getAll("file").filter(({ name }) => name) }).catch(report);
  const findDevices = async () => setDevices((await Promise.all(MEMBERS.map((user) => listDevices(endpoint, user)))).flat());
  async function exportDeal() {
    const file = await deal.export({ within: 30_000 });
    save(file, `${subject}.jsonl`);
    if (file.missing.length > 0) alert(`The file is not confirmed by ${file.missing.map(nameOf).join(" and ")}.`);
  }
  return (
    <>
      <h1>{subject}</h1>
      {deal.error && <p role="alert">{deal.error.message}</p>}
      {(deal.invitation || deal.isFull) && <button onClick={() => deal.accept().catch(report)}>Take part in this deal</button>}
      {deal.historyRequests.map(({ device, from, progress }) => (
        <fieldset key={device}>
          <legend>A new browser of {nameOf(from)} asks for the old messages</legend>
          <p>Share them only if its owner reads this number to you: <SafetyNumber device={device} /></p>
          {progress ? <progress value={progress.done} max={progress.total} /> : <>
            <button onClick={() => deal.shareHistory(device).catch(report)}>Share</button>
            <button onClick={() => deal.declineHistory(device).catch(report)}>Decline</button>
          </>}
        </fieldset>
      ))}
      {deal.historyProgress && <progress value={deal.historyProgress.done} max={deal.historyProgress.total} />}
      {(deal.hasGaps || deal.rows.length === 0) && <p>If this browser lacks old messages, a member can share them.</p>}
      {deal.hasOlder && <button onClick={() => deal.loadOlder().catch(report)}>Older messages</button>}
      <ul aria-label="Messages">
        {deal.rows.map(({ key, kind, from, text, files, status, error, isRetired }) => (
          <li key={key}>
            <small>{nameOf(from)} {kind === "post" && `· ${error ?? status}`} {isRetired && "· retired device"}</small>
            <p>{text}</p>
            {files.map((file, at) => <button key={at} onClick={() => download(file).catch(report)}>{markHidden(file.name)}</button>)}
          </li>
        ))}
      </ul>
      {deal.waitingFor.length > 0 && <p>Waiting for {deal.waitingFor.map(nameOf).join(" and ")}.</p>}
      <form action={send}>
        <input name="text" aria-label="Message" required autoComplete="off" />
        <input name="file" aria-label="Files" type="file" multiple />
        <button>Send</button>
      </form>
      <button disabled={isExporting} onClick={() => startExport(() => exportDeal().catch(report))}>Export</button>
      {isExporting ? "Asking the members to confirm…" : <a href="/conclave/verify/" target="_blank">Check a file</a>}
      <details onToggle={() => findDevices().catch(report)}>
        <summary>Safety numbers</summary>
        {devices.filter(({ agent, state }) => agent !== endpoint.address && state === "active").map(({ agent, user }) => (
          <p key={agent}>With a browser of {nameOf(user)}: <SafetyNumber device={agent} /></p>
        ))}
      </details>
    </>
  );
}

/** Two browsers show the same number for each other, unless one of them has an impostor's key. */
function SafetyNumber({ device }) {
  const endpoint = useEndpoint();
  const [number, setNumber] = useState();
  useEffect(() => void endpoint.safetyNumber(device).then(setNumber, report), [endpoint, device]);
  return <code>{number}</code>;
}

createRoot(document.querySelector("main")).render(<ConclaveProvider url="/conclave"><Room /></ConclaveProvider>);
