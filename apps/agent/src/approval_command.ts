/** The command `request-approval`. */
import process from "node:process";
import type { Command } from "commander";
import { type ApprovalView, askForApproval, EXPIRY_SECONDS } from "./approvals.js";
import { each, integer, once, parseJson } from "./arguments.js";
import { type Context, EXIT, SECONDS_MAX } from "./context.js";
import { Folder } from "./folder.js";

/** Only an approval gives 0, so that `request-approval … && pay` is safe. */
const EXIT_BY_STATUS = {
  approved: 0,
  edited: EXIT.notApproved,
  rejected: EXIT.notApproved,
  withdrawn: EXIT.notApproved,
  expired: EXIT.notApproved,
  open: EXIT.timeout,
};

interface Options {
  readonly key: string;
  readonly input?: string;
  readonly file?: string[];
  readonly expiresIn: number;
  readonly timeout?: number;
  readonly receipt: boolean;
}

function statusText({ status, by, reason }: ApprovalView): string {
  if (status === "open") return "open: nobody has decided yet. Run the same command again before the request expires.";
  return [by ? `${status} by ${by}` : status, JSON.stringify(reason)].filter(Boolean).join(": ");
}

export function addApprovalCommand(program: Command, { signal, options, circle, print, withAgent }: Context): void {
  program
    .command("request-approval <to> <text>")
    .description("ask user:ID, on every device, or an agent to approve; the same command resumes the same request")
    .requiredOption("--key <key>", "names this request for ever, such as the id of an order", once)
    .option("--input <json>", "the data that is approved", once)
    .option("--file <path>", "a file to show, of up to 25 MiB; repeatable", each)
    .option(
      "--expires-in <seconds>",
      "nothing is approved after this time",
      integer(1, EXPIRY_SECONDS.max),
      EXPIRY_SECONDS.initial,
    )
    .option("--timeout <seconds>", "stop waiting after this time; the request stays open", integer(0, SECONDS_MAX))
    .option("--receipt", "save the receipt into --files or this folder, under a name made from its hash", false)
    .action(
      withAgent(async (endpoint, to: string, text: string, given: Options) => {
        const asking = {
          to,
          key: given.key,
          text,
          input: parseJson("--input", given.input),
          files: given.file ?? [],
          expiresInMs: given.expiresIn * 1000,
          waitMs: given.timeout === undefined ? undefined : given.timeout * 1000,
          savesReceipt: given.receipt,
        };
        const view = await askForApproval(endpoint, circle(), Folder.forCommand(options().files), asking, signal);
        process.exitCode = EXIT_BY_STATUS[view.status];
        await print(view, statusText(view), ...(view.receipt ? [`receipt: ${view.receipt}`] : []));
      }),
    );
}
