/**
 * Decides whether a secret may be sent to a URL: only over HTTPS, or over plain HTTP that never leaves this machine.
 *
 * This file is plain JavaScript without imports, because the `conclave` command runs it from a checkout before anything
 * has been built.
 */

/** Matches a loopback hostname. RFC 6761 reserves all names under `localhost` for loopback. */
const LOOPBACK = /^((.+\.)?localhost|127(\.\d+){3}|\[::1\])$/;

/** Returns whether a hostname that has been normalised by `URL` refers to this machine. */
export const isLoopback = (/** @type {string} */ hostname) => LOOPBACK.test(hostname);

/**
 * Checks whether a secret sent to `url` could be read in transit. Returns `undefined` if not, and otherwise a
 * description of the problem that lacks a subject ("must start with …"), for the caller to prefix.
 *
 * @param {URL} url
 * @returns {string | undefined}
 */
export function cleartextProblem({ protocol, hostname, host }) {
  if (protocol === "https:") return undefined;
  if (protocol !== "http:" || !isLoopback(hostname))
    return "must start with https:// (or http:// for this machine), because a secret is sent to it";
  // Unlike browsers, Node, Bun and Deno send even loopback requests through a proxy, and have no common option to
  // prevent it.
  const env = proxyEnvironment();
  const variable = ["http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"].find((name) => env[name]);
  const exempt = (env["no_proxy"] ?? env["NO_PROXY"] ?? "").split(/[\s,]+/);
  if (variable === undefined || ["*", hostname, host].some((name) => exempt.includes(name))) return undefined;
  return `would expose a secret to the proxy in ${variable}: add ${hostname} to NO_PROXY and no_proxy`;
}

/**
 * Returns the environment variables if this runtime reads its proxy settings from them, and otherwise an empty object.
 *
 * @returns {Record<string, string | undefined>}
 */
function proxyEnvironment() {
  const process = Reflect.get(globalThis, "process");
  const deno = Reflect.get(globalThis, "Deno");
  // Check the `env` permission first, because without it Deno would prompt or throw.
  if (deno) return deno.permissions.querySync?.({ name: "env" }).state === "granted" ? deno.env.toObject() : {};
  const env = process?.env ?? {};
  const isOn = env.NODE_USE_ENV_PROXY === "1" || `${process?.execArgv} ${env.NODE_OPTIONS}`.includes("--use-env-proxy");
  return isOn || "Bun" in globalThis ? env : {};
}
