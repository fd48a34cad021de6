// Tests how `npx git+URL init` reads npm's record of the repository that it came from.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseGitSource } from "../../apps/cli/tools/git_source.mjs";

const commit = "0123456789".repeat(4);

function assertUrls(recorded, ...urls) {
  assert.deepEqual(parseGitSource(`${recorded}#${commit}`), { commit, urls });
}

test("a file, HTTPS or git URL is fetched as it is", () => {
  for (const url of ["file:///my work/a#b", "https://code.example:8443/a.git"]) assertUrls(`git+${url}`, url);
  assertUrls("git://code.example/a.git", "git://code.example/a.git");
});

test("a hosting service's SSH URL is tried over HTTPS first", () => {
  assertUrls("git+ssh://git@code.example/a.git", "https://code.example/a.git", "ssh://git@code.example/a.git");
});

test("an SSH URL with a port or another user is fetched only over SSH", () => {
  for (const url of ["ssh://git@code.example:2222/a.git", "ssh://git@[::1]:2222/a.git", "ssh://dana@code.example/a:b"])
    assertUrls(`git+${url}`, url);
});

test("an scp-like address loses the scheme that npm added", () => {
  for (const address of ["git@code.example:team/a.git", "git@code.example:7team/a.git"])
    assertUrls(`git+ssh://${address}`, address);
});

test("a record without a commit is not a git source", () => {
  for (const resolved of [undefined, "file:../conclave.tgz", "git+file:///a#main"])
    assert.equal(parseGitSource(resolved), undefined);
});
