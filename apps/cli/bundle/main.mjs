// `conclave bundle`: writes a folder containing everything that a server needs to run a deployment. See
// docs/self-hosting.md.

import fs from "node:fs";
import path from "node:path";
import { parseAssignments, defineCommand } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";
import { copy } from "../shared/files.mjs";
import { GATEWAY_PROGRAM, NOTICES, PACKAGE, distPath, copySite, workerConfig } from "../shared/package_contents.mjs";
import { GATEWAY_PACKAGE, findGateway, findWorkerd } from "../shared/native_binaries.mjs";
import { writeWorkerdFiles } from "../shared/runtime_config.mjs";
import { checkVariables } from "../shared/variable_check.mjs";
import { SECRET_NAME, servesPublicAddress } from "../shared/variables.mjs";

/**
 * Matches the top-level entries of a bundle. A folder that contains anything else may hold the user's own files or
 * data.
 */
const BUNDLE_ENTRY = /^(bin|site|systemd|config\.capnp|assets\.js|worker|LICENSE|THIRD_PARTY_NOTICES\.txt)$/;

/** The licence notice for workerd, whose npm package has no licence file that we could copy. */
const WORKERD_NOTICE = `==> workerd

bin/workerd is Cloudflare's program, under the Apache License 2.0, whose text is in LICENSE. It contains V8 and other
software under their own licences. They are listed in its source: https://github.com/cloudflare/workerd
`;

export const main = defineCommand(
  {
    about:
      "Packages workerd, the gateway, the backend, the site and the `app` folder into a single folder for your own Linux server.",
    argument: "[FOLDER]",
    options: {
      var: {
        type: "string",
        multiple: true,
        usage: "--var NAME=VALUE",
        help: "Set a backend variable. CONCLAVE_IDENTIFIER is required. Can be repeated",
      },
      secret: {
        type: "string",
        multiple: true,
        usage: "--secret NAME",
        help: "Read this variable from the server's environment, where it must be set. Can be repeated",
      },
      "installed-at": {
        type: "string",
        usage: "--installed-at DIR",
        help: "Path of the bundle on the server [default: /opt/conclave]",
      },
      state: {
        type: "string",
        usage: "--state DIR",
        help: "Path of the data folder on the server [default: /var/lib/conclave]",
      },
    },
    details:
      "FOLDER defaults to `self-hosted`. Any earlier bundle in it is replaced. The server must have the same architecture as this machine.",
  },
  async (options, folder = "self-hosted") => {
    const prefix = validateServerPath("--installed-at", options["installed-at"] ?? "/opt/conclave");
    const state = validateServerPath("--state", options.state ?? "/var/lib/conclave");
    const variables = parseAssignments(options.var);
    const secrets = [...new Set(options.secret)];
    checkVariableNames(Object.keys(variables), secrets);
    if (process.platform !== "linux")
      throw new Failure("a bundle contains this machine's binaries, so build it on Linux, for example in a container");
    const workerd = findWorkerd();
    const gateway = findGateway();
    if (!gateway)
      throw new Failure(
        `a bundle needs the package ${GATEWAY_PACKAGE}; install it from the same release as this command`,
      );
    await checkVariables(
      variables,
      secrets.some((name) => name.startsWith("CONCLAVE_AUTH_")),
    );
    for (const name of secrets.filter((secret) => !SECRET_NAME.test(secret))) {
      console.error(
        `warning: ${name} is not one of the usual secrets; if it is misspelt, the backend will refuse every call`,
      );
    }
    if (!servesPublicAddress(variables)) {
      console.error(
        "warning: the backend will refuse calls to a public address; set CONCLAVE_AUTH_ENABLED or CONCLAVE_ALLOW_ANONYMOUS to true",
      );
    }

    prepareEmptyFolder(folder);
    writeSystemdUnits(path.join(folder, "systemd"), prefix, state);
    writeWorkerdFiles(folder, workerConfig(), {
      variables,
      secrets,
      site: path.join(prefix, "site"),
      state: path.join(state, "objects"),
    });
    copySite(path.join(folder, "site"));
    copy(fs.realpathSync(workerd), path.join(folder, "bin/workerd"));
    copy(new URL("check_secrets.sh", import.meta.url), path.join(folder, "bin/check-secrets"));
    copy(gateway, path.join(folder, GATEWAY_PROGRAM));
    writeLicences(folder, gateway);
    console.log(
      `${folder} is ready. Copy it to ${prefix} on the server, and follow "Host it yourself" in the documentation.`,
    );
  },
);

/**
 * Validates an absolute path for use in the systemd units. They contain it unquoted, and systemd treats spaces, `%` and
 * `$` specially.
 */
function validateServerPath(/** @type {string} */ option, /** @type {string} */ text) {
  if (/^\/[\w./+-]+$/.test(text)) return text;
  throw new UsageFailure(`${option} must be an absolute path with only letters, digits and . _ + - /`);
}

function checkVariableNames(/** @type {string[]} */ variables, /** @type {string[]} */ secrets) {
  const names = [...variables, ...secrets];
  // The error does not quote the name, in case a secret's value was passed by mistake.
  if (!names.every((name) => /^CONCLAVE_[\w-]+$/.test(name)))
    throw new UsageFailure("each name must start with CONCLAVE_, and --secret takes no value");
  const unreadable = secrets.find((name) => name.includes("-"));
  if (unreadable)
    throw new UsageFailure(`systemd ignores the variable ${unreadable}; use only letters, digits and _ in its name`);
  const exposed = variables.find((name) => SECRET_NAME.test(name) || secrets.includes(name));
  if (exposed)
    throw new UsageFailure(`any user on the server could read the value of ${exposed}; use only --secret ${exposed}`);
  if (!names.includes("CONCLAVE_IDENTIFIER")) {
    throw new UsageFailure(
      "an identifier is required, such as --var CONCLAVE_IDENTIFIER=chat.example.org; when upgrading, use the server's existing one",
    );
  }
}

/** Creates the folder, or empties it if it contains only an earlier bundle. */
function prepareEmptyFolder(/** @type {string} */ folder) {
  fs.mkdirSync(folder, { recursive: true });
  const names = fs.readdirSync(folder);
  const isBundle =
    fs.existsSync(path.join(folder, "systemd/conclave-workerd.service")) &&
    names.every((name) => BUNDLE_ENTRY.test(name));
  if (names.length > 0 && !isBundle)
    throw new Failure(`${folder} contains files that are not from an earlier bundle; choose another folder`);
  for (const name of names) fs.rmSync(path.join(folder, name), { recursive: true });
}

function writeLicences(/** @type {string} */ folder, /** @type {string} */ gateway) {
  const packages = [PACKAGE, path.join(gateway, "../..")];
  const notices = packages.map((source) => fs.readFileSync(path.join(source, NOTICES), "utf8"));
  fs.writeFileSync(path.join(folder, NOTICES), [...notices, WORKERD_NOTICE].join("\n"));
  copy(path.join(PACKAGE, "LICENSE"), path.join(folder, "LICENSE"));
}

function writeSystemdUnits(/** @type {string} */ folder, /** @type {string} */ prefix, /** @type {string} */ state) {
  copy(distPath("systemd"), folder);
  for (const file of fs.readdirSync(folder).map((name) => path.join(folder, name))) {
    fs.writeFileSync(file, fs.readFileSync(file, "utf8").replaceAll("@PREFIX@", prefix).replaceAll("@STATE@", state));
  }
}
