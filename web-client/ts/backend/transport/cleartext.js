/**
 * Decides whether a secret may be sent to an address: over HTTPS, or over plain HTTP that stays on this machine.
 *
 * This file is JavaScript without imports, because the `conclave` command runs it from a checkout before anything is built.
 */

/** `URL` has normalized the host. RFC 6761 reserves the names under `localhost`. */
const LOOPBACK = /^((.+\.)?localhost|127(\.\d+){3}|\[::1\])$/;

/**
 * Returns `undefined` if nobody on the way to `url` can read a secret. Otherwise returns the problem, as a sentence without its subject.
 *
 * @param {URL} url
 * @returns {string | undefined}
 */
export function cleartextProblem({ protocol, hostname, host }) {
  if (protocol === "https:") return undefined;
  if (protocol !== "http:" || !LOOPBACK.test(hostname))
    return "must start with https://, or with http:// for this machine, because it gets a secret";
  // Unlike browsers, Node, Bun and Deno use a proxy for loopback addresses too, and have no common option against that.
  const env = proxyEnvironment();
  const variable = ["http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"].find((name) => env[name]);
  const exempt = (env["no_proxy"] ?? env["NO_PROXY"] ?? "").split(/[\s,]+/);
  if (variable === undefined || ["*", hostname, host].some((name) => exempt.includes(name))) return undefined;
  return `would show a secret to the proxy in ${variable}: add ${hostname} to NO_PROXY and no_proxy`;
}

/**
 * The environment, if this runtime takes its proxy from there.
 *
 * @returns {Record<string, string | undefined>}
 */
function proxyEnvironment() {
  const process = Reflect.get(globalThis, "process");
  const deno = Reflect.get(globalThis, "Deno");
  // Without the permission, Deno would prompt or throw.
  if (deno) return deno.permissions.querySync?.({ name: "env" }).state === "granted" ? deno.env.toObject() : {};
  const env = process?.env ?? {};
  const isOn = env.NODE_USE_ENV_PROXY === "1" || `${process?.execArgv} ${env.NODE_OPTIONS}`.includes("--use-env-proxy");
  return isOn || "Bun" in globalThis ? env : {};
}
