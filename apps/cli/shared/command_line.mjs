// Option parsing, help text and exit codes shared by all subcommands. Start at `defineCommand`.

import os from "node:os";
import { parseArgs } from "node:util";
import { escapeControls } from "./escape.mjs";
import { Failure, UsageFailure, errorMessage } from "./failure.mjs";
import { endProgress, formatTable } from "./terminal.mjs";

/** @typedef {import("node:util").ParseArgsOptionDescriptor & { usage: string, help: string }} Option */

export const EXIT = { done: 0, failed: 1, usage: 2, warnings: 3 };

/** Returns whether a subcommand should print its help instead of running. Words after `--` are not options. */
export function asksForHelp(/** @type {string[]} */ argv) {
  const options = argv.includes("--") ? argv.slice(0, argv.indexOf("--")) : argv;
  return options.includes("--help") || options.includes("-h");
}

/**
 * Creates the `main` function of a subcommand. `argument` is the name of its positional argument, if any, in brackets
 * if optional. `more` is the name of any further arguments. `run` may return an exit code. If it fails, `main` returns
 * `failureStatus`, which defaults to 1.
 * @template {Record<string, Option>} const Options
 * @param {{ about: string, argument?: string, more?: string, options: Options, details: string }} description
 * @param {(
 *   values: ReturnType<typeof parse<Options>>["values"], argument: string, more: string[],
 * ) => Promise<number | void>} run
 * @returns {(program: string, argv: string[], failureStatus?: number) => Promise<number>}
 */
export function defineCommand({ about, argument, more, options, details }, run) {
  return (program, argv, failureStatus) => {
    const parseAndRun = async () => {
      if (asksForHelp(argv)) {
        const usage = ["Usage:", program, argument, more, "[OPTIONS]"].filter(Boolean).join(" ");
        console.log([about, usage, describeOptions(Object.values(options)), details].join("\n\n"));
        return EXIT.done;
      }
      const { values, positionals } = parse(argv, options);
      const counts = !argument ? [0] : argument.startsWith("[") ? [0, 1] : [1];
      if (!counts.includes(more ? Math.min(positionals.length, 1) : positionals.length))
        throw new UsageFailure(`${program} takes ${argument ? `one ${argument}` : "no arguments"}`);
      return (await run(values, positionals[0], positionals.slice(1))) ?? EXIT.done;
    };
    return reportFailures(program, argv, parseAndRun, failureStatus);
  };
}

/**
 * Calls `run` and returns its exit code. If it throws an expected failure, prints the message without a stack trace and
 * returns the matching exit code.
 * @param {string} program @param {string[]} argv @param {() => Promise<number>} run
 */
export async function reportFailures(program, argv, run, failureStatus = EXIT.failed) {
  try {
    return await run();
  } catch (error) {
    endProgress();
    // File system errors also have a readable message. Anything else is a bug, so rethrow it to show its stack trace.
    if (!(error instanceof Failure || "syscall" in Object(error))) throw error;
    const message = error instanceof Failure ? error.message : singleLineMessage(error);
    if (argv.includes("--json")) console.log(escapeControls(JSON.stringify({ error: message })));
    console.error(`error: ${escapeControls(message)}`);
    if (!(error instanceof UsageFailure)) return failureStatus;
    console.error(`Run \`${program} --help\` for help.`);
    return EXIT.usage;
  }
}

/** Describes an error from Node on one line, so that a file name in it cannot pose as a line of the output. */
export const singleLineMessage = (/** @type {unknown} */ error) => errorMessage(error).replaceAll("\n", "\\n");

/**
 * Splits a command line into options and arguments.
 * @template {Record<string, Option>} Options @param {string[]} args @param {Options} options
 */
export function parse(args, options) {
  try {
    return parseArgs({ args: args.map(expandHome), options, allowPositionals: true });
  } catch (error) {
    throw new UsageFailure(singleLineMessage(error).split(". ")[0]);
  }
}

/**
 * Expands a leading `~` in an argument or option value. Shells do not expand it in `--state=~/data`, and nothing
 * expands it on a service's command line, so secrets would otherwise end up in a new folder named `~`.
 */
function expandHome(/** @type {string} */ word) {
  return word.replace(/(?<=^|^--[\w-]+=)~(?=$|[/\\])/, () => os.homedir());
}

/** Parses the value of a numeric option. */
export function parseWholeNumber(
  /** @type {string} */ option,
  /** @type {string} */ text,
  /** @type {number} */ max,
  min = 1,
) {
  if (/^(0|[1-9]\d*)$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new UsageFailure(`${option} must be a whole number from ${min} to ${max}`);
}

/**
 * Parses the `NAME=VALUE` arguments of `--var` into an object. The error message omits the values, because they may be
 * secrets.
 */
export function parseAssignments(/** @type {string[]} */ lines = []) {
  return Object.fromEntries(
    lines.map((line) => {
      const match = /^([\w-]+)=(.*)$/s.exec(line);
      if (!match) throw new UsageFailure("--var must have the form NAME=VALUE");
      return [match[1], match[2]];
    }),
  );
}

/** Formats the "Options" section of a help text. */
export function describeOptions(/** @type {Option[]} */ options) {
  return `Options:\n${formatTable(
    options.map(({ usage, help }) => ["", usage, help]),
    3,
  )}`;
}
