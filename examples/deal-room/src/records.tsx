// Shows one conversation from its stored records, which this browser verifies. It does not need to be a member.
import { type Endpoint, splitIntoBlocks } from "@conclave/client";
import { deviceOf } from "@conclave/client/app";
import { type AppStatement, checkExport, type Report, renderReport } from "@conclave/client/verify";
import { useState } from "react";
import { describeConversation, describeDevice, describePost, describeUnrecorded, warn } from "../rules/statements.ts";
import type { DealView, Facts, Notes } from "../rules/types.ts";
import { api, useLoaded } from "./api.ts";

type Props = { deal: DealView; address: string; index: number; endpoint: Endpoint; isSupport: boolean };

/** Asks the Registry, because a file cannot show what happened after its timestamp. Adds the times to `retiredAt`. */
async function* describeRetirements({ result }: Report, endpoint: Endpoint, retiredAt: Facts["retiredAt"]) {
  for (const { agent, user } of result?.members.filter((member) => member.user) ?? []) {
    const device = await deviceOf(endpoint, agent, { maxAgeMs: 0 }).catch((error: Error) => error);
    if (!(device instanceof Error)) retiredAt.set(agent, device?.retiredAt);
    yield* describeDevice(user!.slice("user:".length), device);
  }
}

function drawRecord(div: Element, deal: DealView, report: Report, retirements: AppStatement[], facts?: Facts) {
  const attachmentUrl = ({ sha256 }: { sha256: string }) =>
    deal.files.includes(sha256) ? `/api/deals/${deal.id}/files/${sha256}` : undefined;
  const statements = report.messages.flatMap(({ number }, index) => {
    const post = report.result!.posts[index];
    const own = facts ? [...describePost(facts, post.hash)] : [];
    if (post.hash === deal.agreement?.acceptance) own.push({ text: "We recorded this as the agreement." });
    for (const file of report.files.filter((one) => one.message === number && !attachmentUrl(one)))
      own.push(warn(`We have no copy of file ${file.number}.`));
    return own.map((statement) => ({ ...statement, message: number }));
  });
  void renderReport(div, report, { names: deal.names, statements: [...retirements, ...statements], attachmentUrl });
}

async function loadRecords({ deal, address, index, endpoint, isSupport }: Props) {
  const { id, live, users, closedAt } = deal;
  const load = (path: string) => api<Blob>("GET", `deals/${id}/${path}`);
  const key = await endpoint.registryKey();
  const retiredAt: Facts["retiredAt"] = new Map();
  const records = [];
  for (const { path } of deal.records.filter((one) => one.address === address)) {
    const file = await load(path);
    let report = await checkExport(file, { key });
    // Attachments can add up to 128 MiB, so only support checks more than four.
    const stored = deal.files.filter((hash) => report.files.some(({ sha256 }) => sha256 === hash));
    const files = await Promise.all(stored.slice(0, isSupport ? Infinity : 4).map((hash) => load(`files/${hash}`)));
    if (files.length > 0) report = await checkExport(file, { key, files });
    const retirements = await Array.fromAsync(describeRetirements(report, endpoint, retiredAt));
    records.push({ path, report, retirements });
  }
  // A conversation's records overlap.
  const posts = [...byHash(records.flatMap(({ report }) => report.result?.posts ?? [])).values()];
  const now = address === live?.current ? (closedAt ?? Date.now()) : undefined;
  const known = isSupport && live && (await api<Notes>("GET", `deals/${id}/notes/${index}`).catch(alert));
  const noted = known && { ...live.conversations[index], ...known, notes: byHash(known.notes) };
  const facts = noted ? { ...noted, users, posts, retiredAt, closedAt, now } : undefined;
  const drawn = records.map(({ path, report, retirements }, at, { length }) => (
    <div key={path}>
      {length > 1 && <h2>{`Record ${at + 1} of ${length}${at > 0 ? ", which may repeat earlier messages" : ""}`}</h2>}
      <div ref={(div) => void (div && drawRecord(div, deal, report, retirements, facts))} />
      <a href={`/api/deals/${id}/${path}`}>Save the signed file</a>
    </div>
  ));
  return [...drawn, facts && <WitnessNotes key="notes" {...facts} />];
}

const byHash = <T extends { hash: string }>(items: T[]) => new Map(items.map((item) => [item.hash, item]));

export function Records(props: Props) {
  const { deal, address, index, endpoint, isSupport } = props;
  const { devices, stops } = deal.live?.conversations[index] ?? {};
  const [isOpen, setIsOpen] = useState(!devices?.includes(endpoint.address));
  const key = JSON.stringify([isOpen, deal.records, deal.files, deal.agreement, deal.closedAt]);
  const { value, error } = useLoaded(key, async () => isOpen && loadRecords(props));
  const grant = () => api("POST", `deals/${deal.id}/quotas/${index}`).catch(alert);
  return (
    <details open={isOpen} onToggle={(event) => setIsOpen(event.currentTarget.open)} aria-busy={!value && !error}>
      <summary>{`Records of conversation ${index + 1}${address === deal.live?.current ? " (current)" : ""}`}</summary>
      {error && <p role="alert">This conversation could not be read. {error.message}</p>}
      {value}
      {isSupport && stops?.[0] && !deal.closedAt && <button onClick={grant}>Grant another quota</button>}
    </details>
  );
}

/** Lists the posts that are in no record by author, because a yes would seem to answer the other's text above it. */
function WitnessNotes(facts: Facts) {
  const recorded = byHash(facts.posts);
  const notes = [...facts.notes.values()].filter(({ hash }) => !recorded.has(hash));
  notes.sort((a, b) => a.author.localeCompare(b.author));
  const cards = notes.map((note) => {
    const { parts, statements } = describeUnrecorded(facts, note);
    // A malicious text could take seconds to lay out in a single element.
    const blocks = parts.flatMap(({ text }) => splitIntoBlocks(text)).map((text, at) => <p key={at}>{text}</p>);
    return (
      <article key={note.hash} className="card">
        <b>From {facts.users[facts.devices.indexOf(note.author)]}, in no record</b>
        <blockquote dir="auto">{blocks}</blockquote>
        <mark>{statements.join(" ")}</mark>
      </article>
    );
  });
  return [...Array.from(describeConversation(facts), (text) => <mark key={text}>{text}</mark>), ...cards];
}
