// Interprets npm's record of a package that it installed from a git repository.

/**
 * Parses a `resolved` field of npm's lockfile. Returns the commit and the URLs from which git should try to fetch
 * it, in order, or `undefined` if the field names no commit.
 * @param {string | undefined} resolved
 */
export function parseGitSource(resolved = "") {
  const [, url, commit] = /^(?:git\+)?(.+)#([\da-f]{40,64})$/.exec(resolved) ?? [];
  return commit === undefined ? undefined : { commit, urls: fetchUrls(url) };
}

function fetchUrls(/** @type {string} */ url) {
  // npm prefixes the scp-like syntax `git@host:path` with a scheme, which git would then read as a URL with a port.
  if (/^ssh:\/\/[^/:[]+:(?!\d+(\/|$))/.test(url)) return [url.slice("ssh://".length)];
  // For hosts such as GitHub, npm records an SSH URL even if it used HTTPS, and the user may have no SSH key.
  if (/^ssh:\/\/git@[^/:]+\//.test(url)) return [url.replace("ssh://git@", "https://"), url];
  return [url];
}
