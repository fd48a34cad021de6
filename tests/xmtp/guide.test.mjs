// Runs the commands in docs/xmtp.md as written, changing only the ports.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { Deployment } from "../support/deployment.mjs";
import { root, tool } from "../support/project.mjs";
import { waitForExit, UserMachine } from "../support/release.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { addressesOf, copyExamples } from "./examples.mjs";

const read = (file) => fs.readFileSync(path.join(root, file), "utf8");
const guide = read("docs/xmtp.md");

/**
 * The guide's code blocks, keyed by the name after the language in the opening fence, such as `bridge` in `sh bridge`.
 */
const blocks = Object.fromEntries(
  Array.from(guide.matchAll(/^```\w+ (\S+)\n(.*?)\n```$/gms), ([, name, text]) => [name, text]),
);

const user = new UserMachine();
let deployment;

before(async () => {
  copyExamples(user.folder);
  // The SDK is a large download, so reuse npm's regular cache, which was filled when this test layer's packages were
  // installed.
  Object.assign(user.env, { npm_config_cache: process.env.npm_config_cache, npm_config_prefer_offline: "true" });
  deployment = await Deployment.start({ shards: 1 });
});
after(async () => {
  await user.stop();
  await deployment?.stop();
});

test("the guide's commands start the bridge and exchange a message between two SDK clients", async () => {
  const bridge = user.shell(
    `${blocks.bridge.replace("http://127.0.0.1:8787", deployment.url)} --grpc-port 0 --web-port 0`,
  );
  await until(
    "npm to install",
    () => bridge.lines.length > 0 || bridge.process.exitCode !== null,
    4 * DEFAULT_DEADLINE_MS,
  );
  const { grpc } = await addressesOf(bridge);
  const output = await waitForExit(user.shell(blocks.hello.replace("http://127.0.0.1:5556", grpc)));
  assert.ok(output.split("\n").includes(blocks.output), output);
});

test("both examples type-check against the packages that the guide's commands installed", async () => {
  fs.mkdirSync(user.file("node_modules"));
  fs.symlinkSync(path.join(root, "node_modules/@types"), user.file("node_modules/@types"));
  for (const example of ["xmtp-bridge", "xmtp-hello"])
    await waitForExit(user.spawn([tool("tsc"), "--project", example]));
});

test("the examples and the guide pin the same dependency versions as the XMTP tests", () => {
  const packageIn = (folder) => JSON.parse(read(`${folder}/package.json`));
  const tested = packageIn("tests/xmtp").devDependencies;
  assert.equal(packageIn("examples/xmtp-bridge").dependencies.protobufjs, tested.protobufjs);
  assert.equal(packageIn("examples/xmtp-hello").dependencies["@xmtp/node-sdk"], tested["@xmtp/node-sdk"]);
  assert.ok(guide.includes(tested["@xmtp/node-sdk"]));
});
