// A Node bot that uses only the backend client. It follows topics and writes one journal line per envelope.
//
//     node node-bot/bot.ts http://127.0.0.1:8787 journal.jsonl TOPIC...
//
// `topics.groupMessages(groupId)` returns a TOPIC, and web-client/README.md shows how to publish to it.
// After a restart it resumes from the end of the journal, so no envelope is missed or written twice.

import { appendFile, readFile } from "node:fs/promises";
import { argv, exit, stderr } from "node:process";
import { Backend, ConclaveError, type TopicCursor } from "@conclave/client/backend";

const [url, journal, ...topics] = argv.slice(2);
if (url === undefined || journal === undefined || topics.length === 0) {
  stderr.write("usage: node node-bot/bot.ts URL JOURNAL TOPIC...\n");
  exit(2);
}

/** A journal line. Sequence ids are strings, because JSON numbers could lose precision. */
interface JournalLine {
  readonly topic: string;
  readonly sequenceId: string;
  readonly kind: string;
  readonly storedAt: string;
}

/** Returns the last sequence id that the journal records for each topic. */
async function readPositions(path: string): Promise<Map<string, bigint>> {
  const text = await readFile(path, "utf8").catch((error) => {
    if (error.code !== "ENOENT") stderr.write(`cannot read the journal: ${error.message}\n`);
    return "";
  });
  const lines = text
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as JournalLine);
  return new Map(lines.map(({ topic, sequenceId }) => [topic, BigInt(sequenceId)]));
}

const stop = new AbortController();
process.once("SIGINT", () => stop.abort());
process.once("SIGTERM", () => stop.abort());

try {
  const known = await readPositions(journal);
  const backend = await Backend.connect({ url });
  const cursors: TopicCursor[] = topics.map((topic) => ({ topic, after: known.get(topic) ?? 0n }));
  console.log(`following ${topics.length} topics of ${backend.configuration.identifier}`);
  for await (const { meta, envelope } of backend.subscribe(cursors, { signal: stop.signal })) {
    const line: JournalLine = {
      topic: meta.topic,
      sequenceId: String(meta.sequenceId),
      kind: envelope?.kind ?? "unknown",
      storedAt: new Date(Number(meta.serverNs / 1_000_000n)).toISOString(),
    };
    await appendFile(journal, `${JSON.stringify(line)}\n`);
    console.log(`${line.kind} ${line.sequenceId}`);
  }
  console.log(backend.statisticsSummary());
} catch (error) {
  if (!(error instanceof ConclaveError)) throw error;
  console.error(`${error.code}: ${error.message}`);
  exit(1);
}
