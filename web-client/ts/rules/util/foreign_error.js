/**
 * Describes an error that is not ours: from `fetch`, the platform, or a caller's function. Start at `describeError`.
 *
 * This file is JavaScript without imports, because the `conclave` command runs it from a checkout before anything is built.
 */

/** The most causes that are followed. A chain may have a cycle. */
const DEPTH_MAX = 8;
/** The most characters of a foreign text. It may be a whole web page. */
const LENGTH_MAX = 400;
/** A shorter value, such as the header value `1`, is no secret and occurs in any text. */
const SECRET_LENGTH_MIN = 4;
const HIDDEN = "[hidden]";

/**
 * What to do, by the code or the text of a cause. Node, Bun, Deno and browsers each have their own words. The first match counts.
 *
 * @type {readonly (readonly [RegExp, string])[]}
 */
const ADVICE = [
  [/Proxy response \(407|proxy authentication/i, "The proxy wants a login: put it into the address in HTTPS_PROXY"],
  [/Proxy response|tunnel/i, "The proxy refused the connection: check HTTPS_PROXY and NO_PROXY"],
  [
    /CERT_HAS_EXPIRED|CERT_NOT_YET_VALID|certificate.*expired/i,
    "Check this computer's clock, or renew the certificate",
  ],
  [/CERT_ALTNAME|NotValidForName|not valid for name/i, "Use a host name that the certificate lists"],
  [
    /SELF_SIGNED|UNABLE_TO_VERIFY|UNABLE_TO_GET_ISSUER|UnknownIssuer|invalid peer certificate/,
    "If you trust the certificate's authority, name its file in NODE_EXTRA_CA_CERTS (in Deno: DENO_CERT)",
  ],
  [/wrong.version.number|packet.length.too.long|InvalidContentType/i, "This port has no TLS: try http://"],
  [/ECONNREFUSED|Connection ?Refused/i, "Nothing listens there: start the server, or check the host and the port"],
  [/ENOTFOUND|EAI_AGAIN|dns error/, "Check the host name, and this computer's network"],
  [/ETIMEDOUT|CONNECT_TIMEOUT|ENETUNREACH|EHOSTUNREACH/, "Check the address, the network and any firewall"],
  [/ECONNRESET|UND_ERR_SOCKET/, "The other side closed the connection: check http:// or https://, and any proxy"],
  [/ bad port$/, "`fetch` never connects to this port: serve on another one"],
  [
    / (Failed to fetch|Load failed|NetworkError when attempting to fetch resource\.)$/,
    "The browser's console has the reason: the network, the certificate, CORS, or `connect-src` in the page's policy",
  ],
];

/**
 * Returns the innermost cause of an error, and what to do if that is known. `fetch` hides both behind "fetch failed".
 *
 * The text is safe to print. It has no control characters except line feeds, and no tokens. Of an address, only the scheme, the host
 * and the port remain. Pass any other values that must not appear as `secrets`.
 *
 * @example
 * ```ts
 * await fetch(url).catch((error) => console.error(describeError(error, [token])));
 * // connect ECONNREFUSED 127.0.0.1:8787. Nothing listens there: start the server, or check the host and the port
 * ```
 * @param {unknown} error
 * @param {readonly (string | undefined)[]} [secrets]
 * @returns {string}
 */
export function describeError(error, secrets = []) {
  const { code, text } = innermost(error);
  const advice = ADVICE.find(([pattern]) => pattern.test(`${code} ${text}`))?.[1];
  const short = printableText(text, secrets);
  if (advice === undefined) return short;
  return [short.replace(/\.$/, ""), advice, proxyNote(`${code} ${text}`)].filter(Boolean).join(". ");
}

/**
 * Makes a text safe to print, as {@link describeError} does, and adds no advice.
 *
 * @param {string} text
 * @param {readonly (string | undefined)[]} [secrets]
 * @returns {string}
 */
export function printableText(text, secrets = []) {
  const safe = withoutSecrets(text, secrets).replace(/[^\P{Cc}\n]|\p{Bidi_Control}/gu, " ");
  return safe.length > LENGTH_MAX ? `${safe.slice(0, LENGTH_MAX)}…` : safe.trim();
}

/**
 * Returns an address without its user name, password, query and fragment. It need not be a valid URL.
 *
 * @param {string} address
 * @returns {string}
 */
export function printableAddress(address) {
  // A password may contain any character, so everything before the last @ goes, unless a path segment begins with it.
  return address.replace(/^([a-z][\w+.-]*:\/\/)?.*[^/]@(?!\d+\.\d+\.\d+[/_-])/is, "$1").replace(/[?#].*/s, "");
}

/**
 * The deepest cause that says anything.
 *
 * @param {unknown} error
 */
function innermost(error) {
  // A browser's error may have only its name.
  const kind = Object(error).name;
  let found = {
    code: "",
    text: typeof kind === "string" && /.Error$/.test(kind) ? kind : "an error without a message",
  };
  for (let depth = 0, next = error; next !== undefined && next !== null && depth < DEPTH_MAX; depth += 1) {
    if (typeof next !== "object")
      // oxlint-disable-next-line typescript/no-base-to-string -- It is no object here.
      return typeof next === "string" || depth === 0 ? { code: "", text: String(next) } : found;
    const { code, message, cause, errors } = /** @type {Record<string, unknown>} */ (next);
    const name = typeof code === "string" ? code : "";
    const text = typeof message === "string" && message !== "" ? message : name;
    if (text !== "") found = { code: name, text };
    // A host with several addresses gives one error for each.
    next = cause ?? (Array.isArray(errors) ? errors.at(-1) : undefined);
  }
  return found;
}

/** @param {string} text @param {readonly (string | undefined)[]} secrets */
function withoutSecrets(text, secrets) {
  let rest = text;
  for (const secret of secrets) {
    if (secret !== undefined && secret.length >= SECRET_LENGTH_MIN) rest = rest.replaceAll(secret, HIDDEN);
  }
  return (
    rest
      // Bounds the work below.
      .slice(0, 10 * LENGTH_MAX)
      // The path goes too: that of a webhook is often its secret.
      .replace(/\b(?:http|ws|socks5)s?:\/\/\S*[^\s"')>.,:]/gi, (url) => printableAddress(url).split("/", 3).join("/"))
      .replace(/\b(Bearer|Basic) [\w.~+/=-]{8,}/g, `$1 ${HIDDEN}`)
      .replace(/\b(eyJ[\w-]+\.|whsec_)[\w.+/=-]+/g, HIDDEN)
      .replace(/((?:token|secret|password|credential|key)(?:=|": ?"))[^\s"'&]+/gi, `$1${HIDDEN}`)
      // `Headers` and `JSON.parse` quote their input.
      .replace(/".*" is an invalid header value/s, "a header value is invalid")
      .replace(/(\.{3})?".*"(\.{3})? is not valid JSON/s, "the text is not valid JSON")
  );
}

/**
 * Names a configured proxy, if the connection itself failed. Node's `fetch` ignores the usual variables by default.
 *
 * @param {string} cause
 */
function proxyNote(cause) {
  const { process } = /** @type {{ process?: { env: Record<string, string | undefined>, execArgv?: string[] } }} */ (
    globalThis
  );
  if (!/ECONNREFUSED|ENOTFOUND|EAI_AGAIN|TIMEDOUT|CONNECT_TIMEOUT|UNREACH|ECONNRESET/.test(cause)) return undefined;
  // Deno asks for permission to read a variable. It obeys these variables, as Bun does.
  if (process === undefined || "Deno" in globalThis || "Bun" in globalThis) return undefined;
  const { env, execArgv } = process;
  const variable = ["HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"].find((name) => env[name]);
  if (variable === undefined) return undefined;
  return env["NODE_USE_ENV_PROXY"] === "1" || `${execArgv} ${env["NODE_OPTIONS"]}`.includes("--use-env-proxy")
    ? `Check the proxy in ${variable} too`
    : `${variable} is set, but Node uses it only with NODE_USE_ENV_PROXY=1`;
}
