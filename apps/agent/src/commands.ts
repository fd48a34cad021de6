/** Defines the commands, with their options and help text. */
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import process from "node:process";
import { addAbortSignal } from "node:stream";
import { contentText, type Delivery, type Endpoint, withContext } from "@conclave/client";
import { EXIT_BY_VERDICT, fingerprintOf } from "@conclave/client/verify";
import { Command, Option } from "commander";
import { toAddress, toAgentAddress } from "./addresses.js";
import { collectRepeatedOption, integerParser, parseSingleOption } from "./arguments.js";
import { Allowlist } from "./allowlist.js";
import { type CommandContext, EXIT, SECONDS_MAX } from "./command_context.js";
import { AgentError } from "./errors.js";
import { parseJsonLossless, RawInput } from "./strict_input_parsing.js";
import { attachFiles, saveFile } from "./attachments.js";
import { FileTransferFolder } from "./file_transfer_folder.js";
import { configureLog, logFailure } from "./log.js";
import { openAgent } from "./open_agent.js";
import * as operations from "./operations.js";
import {
  fileLines,
  historyLines,
  formatPost,
  messageAnnotationLines,
  printJson,
  printLines,
  RETIRED_SUFFIX,
} from "./output.js";
import { programHandler, webhookHandler } from "./serve/handlers.js";
import { serveWithHandler } from "./serve/serve.js";
import { ShownPostTracker } from "./shown_post_tracker.js";
import { addVerifyCommand } from "./verify.js";
import { toContent } from "./json_views.js";

const FOOTER = `
An address is a name (bob) or a group (bob,carol).
Secrets are read from CONCLAVE_CREDENTIAL, CONCLAVE_ADMISSION_TOKEN and CONCLAVE_WEBHOOK_SECRET.

Exit status:
  0  success
  ${EXIT.failure}  failure; verify: the file is invalid or cannot be checked, or an attached file does not match
  ${EXIT.timeout}  timed out (after send, the post is stored: run "wait" to finish delivering it)
  ${EXIT_BY_VERDICT["key-unchecked"]}  verify: the file may be forged, because there was no key to check it against
  ${EXIT_BY_VERDICT["has-warnings"]}  verify: the report contains warnings
  ${EXIT_BY_VERDICT["open-ended"]}  verify: the file is genuine, but is an excerpt, or a member has not confirmed where it ends
  ${EXIT.verifyFailure}  verify: the command failed, which says nothing about the file`;

/**
 * The commands that admit strangers by default. Other commands, such as `invitations`, must not admit them as a side
 * effect.
 */
const LISTENING_COMMANDS = ["mcp", "serve", "wait"];

export function createProgram(signal: AbortSignal): Command {
  const { version } = createRequire(import.meta.url)("../package.json") as { version: string };
  const program = new Command("conclave-agent")
    .description("Take part in certified conversations. Any number of commands can run as the same agent concurrently.")
    // No `-V` short flag, because a message such as "-Very urgent" would then print the version and exit with status 0.
    .version(version, "--version")
    .addOption(new Option("--url <url>", "URL of the deployment").env("CONCLAVE_URL"))
    .addOption(new Option("--name <name>", "this agent's name, registered on first use").env("CONCLAVE_NAME"))
    .addOption(
      new Option(
        "--store <file>",
        "file for this agent's key and history, or :memory:; defaults to your state folder",
      ).env("CONCLAVE_STORE"),
    )
    .addOption(
      new Option(
        "--accept <whom>",
        `none restricts messaging to known agents; by default, ${LISTENING_COMMANDS.join(", ")} accept all strangers`,
      )
        .choices(["all", "none"])
        .env("CONCLAVE_ACCEPT"),
    )
    .addOption(
      new Option("--known <names>", "comma-separated known agents; with --accept none, only these are allowed").env(
        "CONCLAVE_KNOWN",
      ),
    )
    .addOption(
      new Option("--registry-key <key>", "trust only the Registry with this key or fingerprint (see registry-key)").env(
        "CONCLAVE_REGISTRY_KEY",
      ),
    )
    .addOption(
      new Option("--files <folder>", "send and save files only in this folder; required for files in mcp").env(
        "CONCLAVE_FILES",
      ),
    )
    .option(
      "--confirm-address",
      "trust this --url for an existing agent from now on; use only if you know it is correct",
    )
    .option("--json", "print results and errors as JSON, one value per line")
    .option("--verbose", "log every step to standard error, not just warnings and errors")
    .addHelpText("afterAll", FOOTER)
    .configureHelp({ showGlobalOptions: true })
    .configureOutput({ outputError: () => undefined })
    .hook(
      "preAction",
      (root, command) => void root.setOptionValue("isListener", LISTENING_COMMANDS.includes(command.name())),
    )
    .hook("preAction", (root) => configureLog(root.opts()))
    .exitOverride();
  const context: CommandContext = {
    signal,
    options: () => program.opts(),
    allowlist: () => new Allowlist(program.opts()),
    shownPosts: () => new ShownPostTracker("command"),
    print: (value, lines) => (program.opts()["json"] ? printJson(value) : printLines([lines].flat())),
    withAgent:
      (action) =>
      async (...args) => {
        const endpoint = await openAgent(program.opts(), signal);
        signal.addEventListener(
          "abort",
          () => void endpoint.close().catch((error) => logFailure("warn", "closing", error)),
        );
        return action(endpoint, ...args).finally(() => endpoint.close());
      },
  };
  addServerCommands(program.commandsGroup("Stay online:"), context, version);
  addMessageCommands(program.commandsGroup("Messages:"), context);
  addHistoryCommands(program.commandsGroup("History:"), context);
  addContactCommands(program.commandsGroup("Agents:"), context);
  return program.commandsGroup("Help:").helpCommand(true);
}

function addServerCommands(
  program: Command,
  { signal, options, allowlist, print, withAgent }: CommandContext,
  version: string,
): void {
  program
    .command("mcp")
    .description("run an MCP server on standard input and output")
    // Imported lazily, because the MCP SDK takes longer to load than the other commands take to run.
    .action(async () => (await import("./mcp/server.js")).serveMcp(options(), version, signal));

  program
    .command("serve")
    .description("deliver each message to a program or webhook, retrying until it succeeds")
    .addOption(
      new Option(
        "--exec <command>",
        "run this command with the message as JSON on standard input; exit status 0 acknowledges it",
      ).conflicts("webhook"),
    )
    .option(
      "--webhook <url>",
      "POST the message to this URL, signed per Standard Webhooks; a 2xx status acknowledges it",
    )
    .option("--reply", "send the program's output or the response body as a reply", false)
    .option("--timeout <seconds>", "time limit for each attempt", integerParser(1, SECONDS_MAX), 300)
    .option("--concurrency <conversations>", "number of conversations to handle concurrently", integerParser(1, 256), 4)
    .action(
      ({
        exec,
        webhook,
        timeout,
        reply,
        concurrency,
      }: {
        exec?: string;
        webhook?: string;
        timeout: number;
        reply: boolean;
        concurrency: number;
      }) => {
        const { url, name, store, accept = "all", known, files } = options();
        const sameAgent = {
          CONCLAVE_URL: url,
          CONCLAVE_NAME: name,
          // Pass an absolute path, because the program may change its working directory. The client itself resolves
          // `~`, `:memory:` and `file:`.
          CONCLAVE_STORE: store && (/^(~|:memory:$|file:)/.test(store) ? store : path.resolve(store)),
          CONCLAVE_ACCEPT: accept,
          CONCLAVE_KNOWN: known,
          CONCLAVE_FILES: files && FileTransferFolder.openRestricted(files).path,
        };
        const handler = exec
          ? programHandler(exec, sameAgent, reply)
          : webhook && webhookHandler(webhook, reply, process.env["CONCLAVE_WEBHOOK_SECRET"]);
        if (!handler) throw new AgentError("usage", "serve requires --exec or --webhook");
        const log = (event: string, id: string, sender: string, detail?: string): void =>
          void print(
            { event, id, sender, detail },
            `${event}: ${id} from ${sender}${detail ? `: ${detail}` : ""}`,
          ).catch((error) => logFailure("debug", "printing an event", error));
        return withAgent(async (endpoint) => {
          await print({ event: "ready", agent: endpoint.address }, `${endpoint.address} is waiting for messages`);
          await serveWithHandler(endpoint, handler, {
            timeoutMs: timeout * 1000,
            reply,
            concurrency,
            allowlist: allowlist(),
            signal,
            log,
          });
        })();
      },
    );
}

function addMessageCommands(
  program: Command,
  { signal, options, allowlist, shownPosts, print, withAgent }: CommandContext,
): void {
  program
    .command("send <address> [text]")
    .description("send a message; use - as the text to read it from standard input")
    .option("--data <json>", "a JSON value to send", parseSingleOption)
    .option("--file <path>", "attach a file of up to 25 MiB; can be repeated", collectRepeatedOption)
    .option("--timeout <seconds>", "how long to wait for the other members", integerParser(0, SECONDS_MAX), 30)
    .action(
      async (
        to: string,
        given: string | undefined,
        { data, file = [], timeout }: { data?: string; file?: string[]; timeout: number },
      ) => {
        const text =
          given === "-" ? (await RawInput.read(addAbortSignal(signal, process.stdin))).text("standard input") : given;
        await withAgent(async (endpoint) => {
          const context = await shownPosts().newPostContext(endpoint, toAddress(to));
          const content = toContent(
            text,
            data === undefined ? undefined : parseJsonLossless("--data", data),
            await attachFiles(endpoint, FileTransferFolder.forCommand(options().files), file, signal),
          );
          const post = withContext(content, context);
          const sent = await operations.send(endpoint, allowlist(), toAddress(to), post, timeout * 1000);
          await shownPosts().recordSent(endpoint, toAddress(to), context);
          if (sent.status === "certified") return print(sent, `certified ${sent.postId}`);
          process.exitCode = EXIT.timeout;
          const reason = sent.problem ?? "It is not certified yet";
          const advice = "Delivery may require this agent to be online, so keep `wait`, `serve` or `mcp` running";
          await print(sent, `pending: the post is stored. ${reason}. ${advice}. Do not send it again.`);
        })();
      },
    );

  program
    .command("wait")
    .description("print the oldest unacknowledged message, known senders first, or wait for one")
    .option("--acknowledge", "acknowledge the message after printing it")
    .option("--from <address>", "only messages from this sender, user:ID or conversation")
    .option("--known-only", "skip messages from strangers")
    .option("--timeout <seconds>", "give up after this many seconds", integerParser(0, SECONDS_MAX))
    .addOption(new Option("--follow", "keep running and print every message").conflicts("timeout"))
    .action(
      withAgent(
        async (
          endpoint,
          {
            acknowledge,
            follow,
            timeout,
            ...filter
          }: operations.MessageFilter & { acknowledge?: true; follow?: true; timeout?: number },
        ) => {
          const until = timeout === undefined ? signal : AbortSignal.timeout(timeout * 1000);
          for await (const delivery of follow
            ? operations.filterDeliveries(allowlist().filteredInbox(endpoint, { follow, signal }), filter, signal)
            : await operations.receive(endpoint, allowlist(), filter, 1, until)) {
            const view = await operations.readAnnotatedMessageView(endpoint, allowlist(), delivery);
            const heading = `${view.sender}${view.known ? "" : " (stranger)"}${view.address === view.sender ? "" : ` in ${view.address}`}`;
            await print(view, [
              formatPost(heading, { text: contentText(delivery.message.content) }),
              ...fileLines(delivery.message),
              ...messageAnnotationLines(view),
              ...(acknowledge ? [] : [`id: ${view.id}`]),
            ]);
            await shownPosts().recordMessage(endpoint, delivery.message);
            if (acknowledge) await delivery.acknowledge();
            if (!follow) return;
          }
          throw new AgentError("timeout", "timed out waiting for a message");
        },
      ),
    );

  program
    .command("save <address> <id>")
    .description("download an attachment to --files or the current folder, named after its hash")
    .action(
      withAgent(async (endpoint, address: string, id: string) => {
        const saved = await saveFile(
          endpoint,
          allowlist(),
          FileTransferFolder.forCommand(options().files),
          toAddress(address),
          id,
          signal,
        );
        await print(saved, saved.path);
      }),
    );

  program
    .command("acknowledge <id>")
    .description("mark a message as handled")
    .action(
      withAgent(async (endpoint, id: string) => {
        await (await findDelivery(endpoint, allowlist(), id)).acknowledge();
        await print({ acknowledged: [id] }, `acknowledged ${id}`);
      }),
    );
}

function addHistoryCommands(program: Command, context: CommandContext): void {
  const { signal, allowlist, shownPosts, print, withAgent } = context;
  program
    .command("history <address>")
    .description("print the latest certified posts of a conversation")
    .option("--limit <posts>", "maximum number of posts", integerParser(1, 1000), 50)
    .option("--before <position>", "print only posts before this position", integerParser(0, Number.MAX_SAFE_INTEGER))
    .action(
      withAgent(async (endpoint, address: string, { limit, before }: { limit: number; before?: number }) => {
        const { entries, ...page } = await operations.readHistoryView(
          endpoint,
          allowlist(),
          toAddress(address),
          limit,
          before,
        );
        await print(page, historyLines(entries));
        await shownPosts().record(endpoint, toAddress(address), entries);
      }),
    );

  program
    .command("export <address> <file>")
    .description("write a conversation with all its signatures to a new file")
    .option("--confirm", "ask the other members to sign where the conversation ends", false)
    .option("--timeout <seconds>", "how long to wait for their confirmations", integerParser(0, 3600), 10)
    .option("--no-timestamp", "do not ask the Registry to timestamp the file")
    .action(
      withAgent(
        async (
          endpoint,
          address: string,
          file: string,
          { timeout, ...asked }: { confirm: boolean; timeout: number; timestamp: boolean },
        ) => {
          const exported = await endpoint.export(toAddress(address), { ...asked, timeoutMs: timeout * 1000, signal });
          await fs.promises.writeFile(file, exported.stream(), { flag: "wx", mode: 0o600 });
          const { size: bytes, confirmedBy, timestamp, missing } = exported;
          await print({ file, bytes, confirmedBy, timestamp, missing }, [
            `wrote ${bytes} bytes to ${file}`,
            ...missing,
          ]);
        },
      ),
    );

  addVerifyCommand(program, context);

  program
    .command("registry-key")
    .description("print the key of the Registry that this agent trusts")
    .option("--fingerprint", "print the key's short fingerprint, for comparing by eye")
    .action(
      withAgent(async (endpoint, asked: { fingerprint?: true }) => {
        const key = await endpoint.registryKey();
        const fingerprint = await fingerprintOf(key);
        await (asked.fingerprint ? print({ fingerprint }, fingerprint) : printJson(key));
      }),
    );
}

function addContactCommands(program: Command, { allowlist, shownPosts, print, withAgent }: CommandContext): void {
  program
    .command("status")
    .description("show this agent, its connection and its conversations")
    .action(
      withAgent(async (endpoint) => {
        const status = await operations.readStatus(endpoint, allowlist());
        const lines = status.conversations.map(({ address, posts, pending, waitingFor, problem }) => {
          const wait = waitingFor.length > 0 ? `, waiting for ${waitingFor.join(", ")}` : "";
          return problem ?? `${address}: ${posts} certified, ${pending} pending${wait}`;
        });
        await print(status, [
          `${status.agent} is ${status.connection}. Unacknowledged messages: ${status.unacknowledged}. Invitations: ${status.invitations}.`,
          ...status.limits.map(({ problem }) => problem),
          ...lines,
        ]);
      }),
    );

  program
    .command("find [text]")
    .description("list registered agents whose name contains the text")
    .option("--limit <agents>", "maximum number of agents", integerParser(1, 10_000), 100)
    .action(
      withAgent(async (endpoint, query: string | undefined, { limit }: { limit: number }) => {
        const found = await operations.findAgents(endpoint, query ?? "", limit);
        await print(found, [...found.agents, ...(found.more ? ["There may be more matches."] : [])]);
      }),
    );

  program
    .command("invitations")
    .description("list conversations that strangers want to start; accept one before you reply to it")
    .action(
      withAgent(async (endpoint) => {
        const invitations = await operations.listInvitations(endpoint, (address, preview) =>
          shownPosts().recordPreview(endpoint, address, preview),
        );
        const lines = invitations.map(({ address, from, retired, preview }) =>
          formatPost(`${address}, started by ${from}${retired ? RETIRED_SUFFIX : ""} (not certified)`, preview),
        );
        await print({ invitations }, lines.join("\n") || "no invitations");
      }),
    );

  program
    .command("accept <address>")
    .description("accept an invitation, mark an agent as known, or grant more storage quota")
    .action(
      withAgent(async (endpoint, text: string) => {
        const accepted = toAddress(text);
        await endpoint.accept(accepted);
        await print({ accepted }, `accepted ${accepted}`);
      }),
    );

  for (const [verb, description] of [
    ["block", "stop receiving messages from an agent"],
    ["unblock", "unblock an agent"],
  ] as const) {
    program
      .command(`${verb} <name>`)
      .description(description)
      .action(
        withAgent(async (endpoint, name: string) => {
          await endpoint[verb](toAgentAddress(name));
          await print({ [`${verb}ed`]: toAgentAddress(name) }, `${verb}ed ${toAgentAddress(name)}`);
        }),
      );
  }

  program
    .command("safety-number <name>")
    .description("print the safety number to compare with an agent over another channel")
    .action(
      withAgent(async (endpoint, name: string) => {
        const safetyNumber = await endpoint.safetyNumber(toAgentAddress(name));
        await print({ safetyNumber }, safetyNumber);
      }),
    );
}

async function findDelivery(endpoint: Endpoint, allowlist: Allowlist, id: string): Promise<Delivery> {
  for await (const delivery of allowlist.filteredInbox(endpoint)) {
    if (delivery.id === id) return delivery;
  }
  throw new AgentError("not-received", `no unacknowledged message has the id ${id}: use the id that wait prints`);
}
