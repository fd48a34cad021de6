"use client";

import type { Endpoint } from "@conclave/client";
import { deviceOf } from "@conclave/client/app";
import { useConnection, useEndpoint } from "@conclave/client/react";
import { type AppStatement, checkExport, type Report, renderReport } from "@conclave/client/verify";
import { type ReactNode, useEffect, useState } from "react";
import { type EvidenceList, witnessNames } from "@/lib/conclave/protocol";

type Evidence = EvidenceList & { names: Record<string, string> };

const DATE = new Intl.DateTimeFormat("en-GB", { dateStyle: "long", timeStyle: "long", timeZone: "UTC" });
const PRINT_STYLE =
  "@media print { .deal-record + .deal-record { break-before: page } .deal-record > a { display: none } }";

async function get(url: string): Promise<Response> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`the server responded with ${response.status}`);
  return response;
}

/** Asks the Registry about the record's devices, because a file cannot show what happened after its timestamp. */
async function describeRetirements(endpoint: Endpoint, dealId: string, { result }: Report): Promise<AppStatement[]> {
  const witnesses = (await witnessNames(dealId)).map((name) => `agent:${name}`);
  const statements: AppStatement[] = [];
  for (const { agent, user } of result?.members ?? []) {
    if (witnesses.includes(agent)) continue;
    // A record lacks a device's user if the witness could not look it up.
    const subject = user ? `The device of ${user.slice("user:".length)}` : `The device ${agent.slice("agent:".length)}`;
    // Expected: the Registry is unreachable, which the warning covers. It also forgets an erased user's devices.
    const device = await deviceOf(endpoint, agent, { maxAgeMs: 0 }).catch(() => undefined);
    if (!device) statements.push({ text: `${subject} could not be looked up, and may be retired.`, isWarning: true });
    else if (device.retiredAt) statements.push({ text: `${subject} was retired on ${DATE.format(device.retiredAt)}.` });
  }
  return statements;
}

/** Checks each of a deal's records and its attachments in this browser, and returns their reports. */
async function loadRecords(endpoint: Endpoint, dealId: string): Promise<ReactNode[]> {
  const route = `/api/conclave/evidence?${new URLSearchParams({ dealId })}`;
  const urlOf = (name: string) => `${route}&${new URLSearchParams({ name })}`;
  const download = async (name: string) => (await get(urlOf(name))).blob();
  const { records, files: stored, names } = (await (await get(route)).json()) as Evidence;
  const attachmentUrl = ({ sha256 }: { sha256: string }) => (stored.includes(sha256) ? urlOf(sha256) : undefined);
  const key = await endpoint.registryKey();

  const sections: ReactNode[] = [];
  for (const [index, name] of records.entries()) {
    const file = await download(name);
    const { files: attached } = await checkExport(file, { key });
    const files = await Promise.all(stored.filter((hash) => attached.some((one) => one.sha256 === hash)).map(download));
    const report = await checkExport(file, { key, files });
    const statements = await describeRetirements(endpoint, dealId, report);
    for (const { message, number } of attached.filter((one) => !attachmentUrl(one)))
      statements.push({ message, text: `We have no copy of file ${number}.`, isWarning: true });

    const fileName = `${dealId}-${index + 1}-of-${records.length}.jsonl`;
    // Draw the report before showing any, so that a failure cannot leave a gap among the records.
    const drawn = document.createElement("div");
    await renderReport(drawn, report, { names, statements, attachmentUrl, files, fileName });
    sections.push(
      <section key={name} className="deal-record">
        <a href={urlOf(name)} download={fileName}>
          Save record {index + 1} of {records.length}
        </a>
        <div ref={(div) => div?.replaceChildren(drawn)} />
      </section>,
    );
  }
  return sections;
}

/** Shows all of a deal's records, or none if one cannot be loaded. This device does not have to be a member. */
export function DealRecords({ dealId }: { dealId: string }): ReactNode {
  const endpoint = useEndpoint();
  const { error } = useConnection();
  const [loaded, setLoaded] = useState<ReactNode[] | Error>();
  useEffect(() => {
    let isCurrent = true;
    const show = (result: ReactNode[] | Error) => isCurrent && setLoaded(result);
    if (endpoint) loadRecords(endpoint, dealId).then(show, show);
    return () => {
      isCurrent = false;
      setLoaded(undefined);
    };
  }, [endpoint, dealId]);

  const state = loaded ?? error;
  if (state instanceof Error) return <p role="alert">The records could not be loaded: {state.message}</p>;
  if (!state) return <p role="status">Loading…</p>;
  return (
    <div>
      <style>{PRINT_STYLE}</style>
      {state.length > 0 ? state : <p>This deal has no records.</p>}
    </div>
  );
}
