// The command line of `conclave init`, and the checks that come before any work. This file must load without the
// package's dependencies, because an installation from a git URL runs these checks before it builds the release.

import fs from "node:fs";
import path from "node:path";
import { defineCommand } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";

/**
 * The folders in `templates/` that make up each template. Files in a later folder overwrite those in an earlier one,
 * except that the `dependencies` in `package.json` are merged.
 */
export const LAYERS = {
  chat: ["common", "chat"],
  assistant: ["common", "chat", "assistant"],
  plain: ["common", "plain"],
};

/** @typedef {keyof typeof LAYERS} Template */

/**
 * @typedef {object} Request The checked arguments of `init`.
 * @property {string} folder The app's folder, which is new or empty.
 * @property {Template} template
 * @property {string | undefined} from The release folder given by `--from`.
 * @property {boolean} shouldInstall
 */

/** Creates a `main` function that checks the arguments of `init`, and then calls `run`. */
export function defineInit(/** @type {(request: Request) => Promise<number | void>} */ run) {
  return defineCommand(
    {
      about: "Creates a chat app with its backend, and installs its packages.",
      argument: "FOLDER",
      options: {
        template: {
          type: "string",
          usage: "--template NAME",
          help: "chat, assistant or plain [default: chat]",
        },
        from: {
          type: "string",
          usage: "--from DIR",
          help: "Install the packages from this release folder [default: the source of this command]",
        },
        "no-install": { type: "boolean", usage: "--no-install", help: "Do not install the packages" },
      },
      details: `FOLDER must be new or empty.

Templates:
  chat       A React app in which people sign in and talk to each other and to the app's agent.
  assistant  The chat app, with a language model behind its agent.
  plain      The backend and a small page, without a framework or a login.`,
    },
    async ({ template = "chat", from, "no-install": skipsInstall }, folder) => {
      if (!isTemplate(template))
        throw new UsageFailure(`unknown template "${template}"; choose one of ${Object.keys(LAYERS).join(", ")}`);
      if (fs.existsSync(path.resolve(folder)) && fs.readdirSync(path.resolve(folder)).some((name) => name !== ".git"))
        throw new Failure(`${folder} is not empty; choose another name`);
      return run({ folder, template, from, shouldInstall: !skipsInstall });
    },
  );
}

/** @param {string} name @returns {name is Template} */
function isTemplate(name) {
  return Object.hasOwn(LAYERS, name);
}
