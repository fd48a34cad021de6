// Creates a bundle from the packed release, and starts its gateway and workerd the same way as the systemd units do.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { isServing } from "../../apps/cli/dev/health.mjs";
import { GATEWAY_PACKAGE } from "../../apps/cli/shared/native_binaries.mjs";
import { connect } from "../support/clients.mjs";
import { OLDEST_NODE } from "../support/project.mjs";
import { UserMachine, waitForExit, waitUntilReady } from "../support/release.mjs";

const NAMED = "--var=CONCLAVE_IDENTIFIER=chat.example.org";

describe("conclave bundle", () => {
  let user;

  beforeEach(() => {
    user = new UserMachine().unpack("conclave");
  });
  afterEach(() => user.stop());

  test("a relocated bundle serves the app with its variables and secret, without node_modules", async () => {
    const [prefix, state] = ["opt", "data"].map((name) => path.join(user.env.TMPDIR, name));
    const identifier = 'a"),\\n$&';
    const token = "t".repeat(32);
    user.write("app/index.html", "mine");
    user.write("app/.env", "private");
    user.env.CONCLAVE_OPERATOR_TOKEN = token;
    const variables = [
      `--var=CONCLAVE_IDENTIFIER=${identifier}`,
      "--var=CONCLAVE_AUTH_ENABLED=false",
      "--var=CONCLAVE_AUTH_KEYS=[\n\t\x01é]",
    ];
    const words = [
      "bundle",
      `--installed-at=${prefix}`,
      `--state=${state}`,
      ...variables,
      "--secret=CONCLAVE_OPERATOR_TOKEN",
    ];
    await waitForExit(user.unpack(GATEWAY_PACKAGE).start(words, [OLDEST_NODE]));
    assert.ok(!user.read("self-hosted/config.capnp").includes(token));
    assert.deepEqual(fs.readdirSync(user.file("self-hosted/site/app")), ["index.html"]);
    for (const name of ["worker", "hyper", "workerd"])
      assert.match(user.read("self-hosted/THIRD_PARTY_NOTICES.txt"), new RegExp(`^==> ${name}( |$)`, "m"));
    const units = fs
      .readdirSync(user.file("self-hosted/systemd"))
      .map((name) => user.read(`self-hosted/systemd/${name}`))
      .join("");
    assert.doesNotMatch(units, /@[A-Z]+@/);
    fs.renameSync(user.file("self-hosted"), prefix);
    fs.rmSync(user.file("node_modules"), { recursive: true });

    const [startGateway, startWorkerd, prepare, checkSecrets] = units.match(/(?<=^ExecStart(Pre)?=).*/gm);
    await waitForExit(user.shell(prepare));
    // The "+" tells systemd to run the command as root.
    const check = () => user.shell(checkSecrets.replace(/^\+/, "").replace("/etc/conclave/", ""));
    user.write("secrets.env", `CONCLAVE_OPERATOR_TOKEN=${token}\nCONCLAVE_METRICS_TOKEN=${token}\n`);
    assert.match(await waitForExit(check(), 1), /^error: CONCLAVE_METRICS_TOKEN in secrets\.env would be ignored/);
    user.write("secrets.env", `CONCLAVE_OPERATOR_TOKEN=${token}\n`);
    await waitForExit(check());
    // Without systemd, workerd opens its own port.
    const workerd = user.shell(startWorkerd.replace("-S http=3", "--socket-addr=http=127.0.0.1:0 --control-fd=3 3>&1"));
    const { port } = JSON.parse(await workerd.line(/"port"/));
    const origin = await waitUntilReady(
      user.shell(`${startGateway} --listen 127.0.0.1:0 --upstream http://127.0.0.1:${port}`),
    );
    assert.ok(await isServing(origin), workerd.stderr);
    assert.equal((await connect(origin).configuration.getConfiguration({})).identifier, identifier);
    assert.equal((await fetch(`${origin}/metrics`, { headers: { authorization: `Bearer ${token}` } })).status, 200);
    assert.equal(await (await fetch(`${origin}/app/`)).text(), "mine");
    assert.ok(fs.readdirSync(path.join(state, "objects")).includes("conclave-ConclaveSequencer"));
  });

  test("`bundle` overwrites a previous bundle but not a folder that contains other files", async () => {
    user.unpack(GATEWAY_PACKAGE).write("mine/config.capnp", "mine");
    assert.match(await user.run(1, "bundle", "mine", NAMED), /choose another folder/);
    assert.equal(user.read("mine/config.capnp"), "mine");

    await user.run(0, "bundle", "out", NAMED);
    user.write("out/site/old.html", "old");
    await user.run(0, "bundle", "out", NAMED);
    assert.ok(!fs.existsSync(user.file("out/site/old.html")));
    user.write("out/objects/data", "kept");
    assert.match(await user.run(1, "bundle", "out", NAMED), /choose another folder/);
  });

  test("`bundle` warns or fails if the configuration would reject callers", async () => {
    user.unpack(GATEWAY_PACKAGE);
    assert.match(await user.run(0, "bundle", NAMED), /warning: .*public address/);
    assert.match(
      await user.run(0, "bundle", NAMED, "--secret=CONCLAVE_OPERATOR_TOKN"),
      /warning: CONCLAVE_OPERATOR_TOKN/,
    );
    assert.match(
      await user.run(1, "bundle", NAMED, "--var=CONCLAVE_AUTH_ENABLED=true"),
      /every caller would be rejected/,
    );
    assert.doesNotMatch(
      await user.run(0, "bundle", NAMED, "--var=CONCLAVE_AUTH_ENABLED=true", "--secret=CONCLAVE_AUTH_API_KEY_app"),
      /warning/,
    );
  });

  test("`bundle` reports invalid options and missing prerequisites before writing any files", async () => {
    assert.match(await user.run(1, "bundle", NAMED), /needs the package @conclave\/gateway-linux/);
    const onMac = [
      process.execPath,
      "--import=data:text/javascript,Object.defineProperty(process,'platform',{value:'darwin'})",
    ];
    assert.match(await waitForExit(user.start(["bundle", NAMED], onMac), 1), /build it on Linux/);
    user.unpack(GATEWAY_PACKAGE);
    assert.match(await user.run(2, "bundle"), /--var CONCLAVE_IDENTIFIER=/);
    assert.match(await user.run(2, "bundle", NAMED, "--state=data"), /absolute path/);
    assert.match(
      await user.run(2, "bundle", NAMED, "--var=CONCLAVE_REGISTRY_SEED=x"),
      /--secret CONCLAVE_REGISTRY_SEED/,
    );
    assert.match(await user.run(2, "bundle", NAMED, "--secret=CONCLAVE_REGISTRY_SEED=x"), /takes no value/);
    assert.match(await user.run(2, "bundle", NAMED, "--secret=CONCLAVE_AUTH_API_KEY_a-b"), /systemd ignores/);
    assert.match(
      await user.run(1, "bundle", NAMED, "--var=CONCLAVE_SHARD=2"),
      /CONCLAVE_SHARD: is not a recognised variable/,
    );
    assert.deepEqual(fs.readdirSync(user.folder), ["node_modules"]);
  });
});
