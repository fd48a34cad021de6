// Parses the command line, runs one command and prints its result.

import { parseArgs } from "node:util";
import { COMMANDS, COMMON_OPTIONS, OPTIONS } from "./commands.mjs";
import { Deployment } from "./deployment.mjs";
import { Failure, UsageFailure, messageOf } from "./failure.mjs";
import { confirm, endProgress, table } from "./terminal.mjs";

const EXIT = { done: 0, failed: 1, usage: 2, warnings: 3 };

/** Runs the command in `words` and returns the exit code. `program` is how the help names this program. */
export async function main(/** @type {string} */ program, /** @type {string[]} */ words) {
  try {
    return await run(program, words);
  } catch (error) {
    endProgress();
    // Errors of the file system have a readable message too. Anything else is a bug, and needs its stack trace.
    if (!(error instanceof Failure || (error instanceof Error && "syscall" in error))) throw error;
    if (words.includes("--json")) console.log(JSON.stringify({ error: error.message }));
    console.error(`error: ${error.message}`);
    if (!(error instanceof UsageFailure)) return EXIT.failed;
    console.error(`Run \`${program} --help\` for help.`);
    return EXIT.usage;
  }
}

async function run(/** @type {string} */ program, /** @type {string[]} */ words) {
  const { values, positionals: [name, ...rest] } = parse(words);
  if (name !== undefined && !Object.hasOwn(COMMANDS, name)) throw new UsageFailure(`there is no command "${name}"`);
  if (name === undefined || values.help) {
    console.log(name === undefined ? overview(program) : helpFor(program, name));
    return values.help ? EXIT.done : EXIT.usage;
  }
  const command = COMMANDS[name];
  const foreign = Object.keys(values).find((given) => !optionsOf(name).some((option) => option === given));
  if (foreign) throw new UsageFailure(`${name} has no option --${foreign}`);
  const count = command.argument?.endsWith("...") ? Math.min(rest.length, 1) : rest.length;
  if (count !== (command.argument ? 1 : 0) || rest.includes("")) {
    throw new UsageFailure(`${name} takes ${command.argument ? `one ${command.argument}` : "no argument"}`);
  }
  const result = await command.run({
    deployment: new Deployment(values.url ?? process.env.CONCLAVE_URL ?? "http://127.0.0.1:8787", process.env.CONCLAVE_OPERATOR_TOKEN),
    argument: rest[0],
    allArguments: rest,
    keepRegistry: values["keep-registry"] ?? false,
    limit: wholeNumber("--limit", values.limit ?? "20", 1_000),
    days: wholeNumber("--days", values.days ?? "7", 365),
    now: values.now ?? false,
    confirm: values.yes ? async () => {} : confirm,
  });
  endProgress();
  console.log(values.json ? JSON.stringify(result.json, null, 2) : result.text);
  return result.hasWarnings ? EXIT.warnings : EXIT.done;
}

function parse(/** @type {string[]} */ args) {
  try {
    return parseArgs({ args, options: OPTIONS, allowPositionals: true });
  } catch (error) {
    throw new UsageFailure(messageOf(error).split(". ")[0]);
  }
}

function wholeNumber(/** @type {string} */ option, /** @type {string} */ text, /** @type {number} */ max) {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= max) return Number(text);
  throw new UsageFailure(`${option} must be a whole number from 1 to ${max}`);
}

const optionsOf = (/** @type {string} */ name) => [...(COMMANDS[name].options ?? []), ...COMMON_OPTIONS];
const usageOf = (/** @type {string} */ name) => `${name} ${COMMANDS[name].argument ?? ""}`.trimEnd();

function describeOptions(/** @type {readonly (keyof typeof OPTIONS)[]} */ names) {
  return `Options:\n${table(names.map((name) => ["", OPTIONS[name].usage, OPTIONS[name].help]), 3)}`;
}

function overview(/** @type {string} */ program) {
  return [
    "Inspects, repairs, backs up and restores a running deployment.",
    `Usage: ${program} COMMAND [OPTIONS]`,
    `Commands:\n${table(Object.entries(COMMANDS).map(([name, { summary }]) => ["", usageOf(name), summary]), 3)}`,
    describeOptions(COMMON_OPTIONS),
    "Set the environment variable CONCLAVE_OPERATOR_TOKEN to the deployment's secret of that name.",
    `Examples:\n  ${program} status --url https://conclave.example.workers.dev\n  ${program} backup backups/monday`,
  ].join("\n\n");
}

function helpFor(/** @type {string} */ program, /** @type {string} */ name) {
  const { summary, details } = COMMANDS[name];
  const parts = [`${summary}.`, `Usage: ${program} ${usageOf(name)} [OPTIONS]`, details, describeOptions(optionsOf(name))];
  return parts.filter(Boolean).join("\n\n");
}
