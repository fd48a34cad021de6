/**
 * Describes errors from outside this package, such as those from `fetch`, the platform or a caller's function. Start at
 * `describeError`.
 *
 * This file is plain JavaScript with no imports, because the `conclave` command runs it from a checkout before anything
 * has been built.
 */

/** The maximum depth to which an error's chain of causes is followed, since the chain may contain a cycle. */
const DEPTH_MAX = 8;
/** The maximum number of characters kept from an external error message, which could be an entire web page. */
const LENGTH_MAX = 400;
/**
 * The minimum length of a secret that is redacted. A shorter value, such as the header value `1`, is not really secret
 * and would match almost any text.
 */
const SECRET_LENGTH_MIN = 4;
const HIDDEN = "[hidden]";

/**
 * Advice for common errors, matched against the code and message of the cause. Node, Bun, Deno and browsers each word
 * their errors differently. The first match wins.
 *
 * @type {readonly (readonly [RegExp, string])[]}
 */
const ADVICE = [
  [/Proxy response \(407|proxy authentication/i, "The proxy requires a login: add it to the URL in HTTPS_PROXY"],
  [/Proxy response|tunnel/i, "The proxy refused the connection: check HTTPS_PROXY and NO_PROXY"],
  [
    /CERT_HAS_EXPIRED|CERT_NOT_YET_VALID|certificate.*expired/i,
    "Check this computer's clock, or renew the certificate",
  ],
  [/CERT_ALTNAME|NotValidForName|not valid for name/i, "Use a host name that the certificate lists"],
  [
    /SELF_SIGNED|UNABLE_TO_VERIFY|UNABLE_TO_GET_ISSUER|UnknownIssuer|invalid peer certificate/,
    "If you trust the certificate authority, set NODE_EXTRA_CA_CERTS (in Deno: DENO_CERT) to its certificate file",
  ],
  [/wrong.version.number|packet.length.too.long|InvalidContentType/i, "This port does not use TLS: try http://"],
  [/ECONNREFUSED|Connection ?Refused/i, "Nothing is listening there: start the server, or check the host and port"],
  [/ENOTFOUND|EAI_AGAIN|dns error/, "Check the host name, and this computer's network"],
  [/ETIMEDOUT|CONNECT_TIMEOUT|ENETUNREACH|EHOSTUNREACH/, "Check the address, the network and any firewall"],
  [/ECONNRESET|UND_ERR_SOCKET/, "The other side closed the connection: check http:// or https://, and any proxy"],
  [/ bad port$/, "`fetch` blocks this port: serve on another one"],
  [
    / (Failed to fetch|Load failed|NetworkError when attempting to fetch resource\.)$/,
    "See the browser's console for the cause: the network, the certificate, CORS, or `connect-src` in the page's policy",
  ],
];

/**
 * Describes the innermost cause of an error, followed by advice on fixing it where possible. `fetch` hides the real
 * cause behind "fetch failed".
 *
 * The result is safe to print: it contains no tokens and no control characters other than line feeds, and URLs are
 * reduced to their scheme, host and port. Pass any other values that must be redacted as `secrets`.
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
  const { code, text } = innermostCause(error);
  const advice = ADVICE.find(([pattern]) => pattern.test(`${code} ${text}`))?.[1];
  const short = printableText(text, secrets);
  // The text already has the advice if it came from an earlier call.
  if (advice === undefined || short.includes(advice)) return short;
  return [short.replace(/\.$/, ""), advice, proxyHint(`${code} ${text}`)].filter(Boolean).join(". ");
}

/**
 * Sanitises text for printing in the same way as {@link describeError}, but without adding advice.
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
 * Strips the user name, password, query and fragment from a URL. The URL need not be valid.
 *
 * @param {string} address
 * @returns {string}
 */
export function printableAddress(address) {
  // A password can contain any character, so strip everything up to the last @, unless that @ starts a path segment or
  // a version number.
  return address.replace(/^([a-z][\w+.-]*:\/\/)?.*[^/]@(?!\d+\.\d+\.\d+[/_-])/is, "$1").replace(/[?#].*/s, "");
}

/**
 * Returns the code and text of the deepest cause that has a message or a code.
 *
 * @param {unknown} error
 */
function innermostCause(error) {
  // A browser's error may have a name but no message.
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
    // A host with several IP addresses produces an `AggregateError` with one error per address.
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
      // Truncate first, to bound the cost of the regular expressions below.
      .slice(0, 10 * LENGTH_MAX)
      // Strip the path too, because a webhook's path is often its secret.
      .replace(/\b(?:http|ws|socks5)s?:\/\/\S*[^\s"')>.,:]/gi, (url) => printableAddress(url).split("/", 3).join("/"))
      .replace(/\b(Bearer|Basic) [\w.~+/=-]{8,}/g, `$1 ${HIDDEN}`)
      .replace(/\b(eyJ[\w-]+\.|whsec_)[\w.+/=-]+/g, HIDDEN)
      .replace(/((?:token|secret|password|credential|key)(?:=|": ?"))[^\s"'&]+/gi, `$1${HIDDEN}`)
      // Errors from `Headers` and `JSON.parse` quote their input, which may be secret.
      .replace(/".*" is an invalid header value/s, "a header value is invalid")
      .replace(/(\.{3})?".*"(\.{3})? is not valid JSON/s, "the text is not valid JSON")
  );
}

/**
 * Returns a hint about the configured proxy, if there is one and the connection itself failed. By default, Node's
 * `fetch` ignores the usual proxy variables.
 *
 * @param {string} cause
 */
function proxyHint(cause) {
  const { process } = /** @type {{ process?: { env: Record<string, string | undefined>, execArgv?: string[] } }} */ (
    globalThis
  );
  if (!/ECONNREFUSED|ENOTFOUND|EAI_AGAIN|TIMEDOUT|CONNECT_TIMEOUT|UNREACH|ECONNRESET/.test(cause)) return undefined;
  // Deno and Bun already honour the proxy variables, and Deno would prompt for permission to read them.
  if (process === undefined || "Deno" in globalThis || "Bun" in globalThis) return undefined;
  const { env, execArgv } = process;
  const variable = ["HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"].find((name) => env[name]);
  if (variable === undefined) return undefined;
  return env["NODE_USE_ENV_PROXY"] === "1" || `${execArgv} ${env["NODE_OPTIONS"]}`.includes("--use-env-proxy")
    ? `Check the proxy in ${variable} too`
    : `${variable} is set, but Node uses it only with NODE_USE_ENV_PROXY=1`;
}
