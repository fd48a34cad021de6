/** The commands that ask for approvals, and those that decide them. */
import process from "node:process";
import type { ApprovalOptions, AskedApproval } from "@conclave/approvals";
import { type Command, Option } from "commander";
import {
  type AskedView,
  askedView,
  askForApproval,
  EXPIRY_SECONDS,
  findAsked,
  listAsked,
  type ListFilter,
  STATUSES,
  withdrawAsked,
} from "./approvals.js";
import { each, integer, once, parseJson, parseObject, time } from "./arguments.js";
import { type Context, EXIT, SECONDS_MAX } from "./context.js";
import { decide, openRequests, requestView, saveRequest } from "./decisions.js";
import { AgentError } from "./errors.js";
import { Folder } from "./folder.js";
import { postText } from "./output.js";

/** Only an approval without an edit gives 0, so that `request-approval … && pay` is safe. */
const EXIT_BY_STATUS = {
  approved: 0,
  edited: EXIT.edited,
  rejected: EXIT.otherOutcome,
  withdrawn: EXIT.otherOutcome,
  expired: EXIT.otherOutcome,
  open: EXIT.timeout,
  // Only an `AgentObject` has such a request.
  lost: EXIT.failure,
};

const RECEIPT = "save the receipt into --files or this folder, under a name made from its hash";

interface RequestOptions {
  readonly key: string;
  readonly also?: string[];
  readonly need?: number;
  readonly causedBy?: string;
  readonly input?: string;
  readonly editable?: string;
  readonly file?: string[];
  readonly expiresIn: number;
  readonly timeout?: number;
  readonly receipt?: true;
}

/** Other agents' words are quoted, so that they cannot pose as a line of their own. */
function askedLines({
  status,
  key,
  askedAt,
  warning,
  input,
  addressees,
  decisions,
  note,
  wasStored,
  receipt,
}: AskedView): string[] {
  const details = [
    warning && `${warning} It is: ${JSON.stringify(input)}`,
    ...addressees.map(
      (one) => `to ${JSON.stringify(one.address)}: ${one.state}${"reason" in one ? ` (${one.reason})` : ""}`,
    ),
    ...decisions.map(({ by, verdict, note }) => `${verdict} by ${JSON.stringify(by)} ${JSON.stringify(note) ?? ""}`),
    note && `note: ${JSON.stringify(note)}`,
    receipt && `receipt: ${receipt}`,
  ];
  return [
    `${status}${wasStored ? " earlier" : ""}: ${JSON.stringify(key)}, asked at ${askedAt}`,
    ...details.flatMap((line) => (line ? [`  ${line.trimEnd()}`] : [])),
  ];
}

export function addAsking(program: Command, { signal, options, allowlist, print, withAgent }: Context): void {
  const folder = () => Folder.forCommand(options().files);
  const printAsked = async (asked: AskedApproval, savesReceipt = false): Promise<void> => {
    const view = await askedView(asked, savesReceipt ? folder() : undefined);
    await print(view, ...askedLines(view));
  };

  program
    .command("request-approval <to> <text>")
    .description("ask user:ID, on every device, or an agent to approve; the same command resumes the same request")
    .requiredOption("--key <key>", "names this request for ever: your id of the order, never of a tool call", once)
    // A user's id may have a comma, so a list in one word would let it add an approver.
    .option("--also <to>", "another addressee; repeatable", each)
    .option("--need <approvals>", "how many addressees must approve; by default 1", integer(1, 6))
    .option("--caused-by <who>", "the user:ID or agent whose limits the request counts against", once)
    .option("--input <json>", "the data that is approved", once)
    .option("--editable <json>", "the keys of --input that the approver may change, each with a JSON Schema", once)
    .option("--file <path>", "a file to show, of up to 25 MiB; repeatable", each)
    .option(
      "--expires-in <seconds>",
      "nothing is approved after this time",
      integer(1, EXPIRY_SECONDS.max),
      EXPIRY_SECONDS.initial,
    )
    .option("--timeout <seconds>", "stop waiting after this time; the request stays open", integer(0, SECONDS_MAX))
    .option("--receipt", RECEIPT)
    .action(
      withAgent(async (endpoint, to: string, text: string, given: RequestOptions) => {
        const asking = {
          to: [to, ...(given.also ?? [])],
          key: given.key,
          text,
          need: given.need,
          causedBy: given.causedBy,
          input: parseJson("--input", given.input),
          editable: parseObject("--editable", given.editable) as ApprovalOptions["editable"],
          files: given.file ?? [],
          expiresInMs: given.expiresIn * 1000,
          waitMs: given.timeout === undefined ? undefined : given.timeout * 1000,
        };
        const asked = await askForApproval(endpoint, allowlist(), folder(), asking, signal);
        process.exitCode = EXIT_BY_STATUS[asked.status];
        await printAsked(asked, given.receipt);
      }),
    );

  program
    .command("withdraw-approval <key>")
    .description("end an open request; an earlier outcome stands")
    .option("--note <text>", "tell the addressees why", once)
    .action(
      withAgent(async (endpoint, key: string, { note }: { note?: string }) => {
        const asked = await withdrawAsked(endpoint, allowlist(), key, note);
        if (asked.status !== "withdrawn") process.exitCode = EXIT.otherOutcome;
        await printAsked(asked);
      }),
    );

  program
    .command("find-approval <key>")
    .description("print a request and how far it has come for each addressee, with the exit status of request-approval")
    .option("--receipt", RECEIPT)
    .action(
      withAgent(async (endpoint, key: string, { receipt }: { receipt?: true }) => {
        const asked = await findAsked(endpoint, allowlist(), key);
        process.exitCode = EXIT_BY_STATUS[asked.status];
        await printAsked(asked, receipt);
      }),
    );

  program
    .command("list-approvals")
    .description("print the requests that this agent has made, oldest first")
    .addOption(new Option("--status <status>", "only these").choices(STATUSES))
    .option("--to <to>", "only those to this user:ID or agent", once)
    .option("--since <time>", "only those asked at or after this time, such as 2026-11-01", time)
    .option("--until <time>", "only those asked before this time", time)
    .option("--receipt", `for each that has ended, ${RECEIPT}`)
    .action(
      withAgent(async (endpoint, { receipt, ...filter }: ListFilter & { receipt?: true }) => {
        for await (const asked of listAsked(endpoint, allowlist(), filter)) await printAsked(asked, receipt);
      }),
    );
}

export function addDeciding(program: Command, { signal, options, allowlist, print, withAgent }: Context): void {
  program
    .command("wait-approval")
    .description("print the oldest open request to this agent, known askers first, or wait for one")
    .option("--from <name>", "only from this asker")
    .option("--timeout <seconds>", "give up after this time", integer(0, SECONDS_MAX))
    .action(
      withAgent(async (endpoint, { from, timeout }: { from?: string; timeout?: number }) => {
        const [request] = await openRequests(endpoint, allowlist(), from, timeout && timeout * 1000, signal);
        if (request === undefined) throw new AgentError("timeout", "no request arrived in time");
        const view = requestView(request);
        const { asker, known, text, id, status: _, ...rest } = view;
        const heading = `${asker}${known ? "" : " (stranger)"} asks`;
        await print(view, postText(heading, { text }), JSON.stringify(rest), `id: ${id}`);
      }),
    );

  for (const verdict of ["approve", "reject"] as const) {
    const command = program
      .command(`${verdict} <id>`)
      .description(`${verdict} a request that wait-approval has printed`);
    if (verdict === "approve") command.option("--edit <json>", "new values for the request's editable keys", once);
    command
      .option("--note <text>", "your words, for the asker and the receipt", once)
      .option("--timeout <seconds>", "how long to wait until the decision has left", integer(0, SECONDS_MAX), 30)
      .action(
        withAgent(async (endpoint, id: string, given: { edit?: string; note?: string; timeout: number }) => {
          const choice = { verdict, edit: parseObject("--edit", given.edit), note: given.note };
          const decided = await decide(endpoint, allowlist(), id, choice, given.timeout * 1000, signal);
          if (decided.status === "sending") process.exitCode = EXIT.timeout;
          await print(decided, `${decided.status}: ${id}`);
        }),
      );
  }

  program
    .command("save-approval <id>")
    .description("save the files of a request to this agent, and its receipt if it has ended")
    .action(
      withAgent(async (endpoint, id: string) => {
        const saved = await saveRequest(endpoint, allowlist(), Folder.forCommand(options().files), id, signal);
        const receipt = saved.receipt ? [`receipt: ${saved.receipt}`] : [];
        await print(saved, `${saved.status}: ${id}`, ...saved.files.map((file) => `file: ${file}`), ...receipt);
      }),
    );
}
