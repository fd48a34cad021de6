// Works out why a check step failed and what the operator should do about it. Performs no I/O. Start at `diagnose`.

/**
 * @typedef {object} Answer An unsuccessful HTTP or gRPC response.
 * @property {number} status
 * @property {Record<string, string>} headers The response headers, with lower-case names.
 * @property {string} text The gRPC status message if there is one, and otherwise the start of the body.
 *
 * @typedef {object} Facts What was observed during one step.
 * @property {string} step
 * @property {Answer[]} answers The unsuccessful responses, newest first.
 * @property {{ code: string, text: string }} [error] Absent if the step completed. The code `late` means that it timed
 *   out.
 * @property {boolean} hasLogin Whether a credential or a cookie was sent.
 * @property {string} [otherUrl] Another URL on the same host at which a backend responds.
 *
 * @typedef {{ fault: string, problem: string, advice: string, seen?: string }} Diagnosis
 */

const PAID_PLAN = "Change the account to the Workers Paid plan";
const READ_LOG = "Run `npx wrangler tail`, check again, and read the Worker's log.";
const SET_LOGIN =
  "Set CONCLAVE_CREDENTIAL to an API key or a token. For an app with a login, sign in as a test user, and set CONCLAVE_COOKIE to the `cookie` header that the browser sends.";

/** The gRPC statuses UNAUTHENTICATED and PERMISSION_DENIED. */
const REFUSED_LOGIN = ["16", "7"];

/**
 * Extracts the Cloudflare error number from a response body, if there is one. Cloudflare sends it to programs as plain
 * text or JSON, and to browsers in an HTML page.
 */
function cloudflareError(/** @type {Answer} */ { text }) {
  return Number(/(?:error code: |cf-error-code">|"error_code": ?|\bError )(1\d{3})\b/i.exec(text)?.[1]) || undefined;
}

const isError =
  (/** @type {number[]} */ ...numbers) =>
  (/** @type {Answer} */ answer) =>
    numbers.includes(cloudflareError(answer) ?? 0);
const says = (/** @type {RegExp} */ pattern) => (/** @type {Answer} */ answer) => pattern.test(answer.text);

/**
 * The faults that can be identified from a single response. The first match wins.
 * @type {(Diagnosis & { shows: (answer: Answer) => boolean })[]}
 */
const KNOWN_ANSWERS = [
  {
    fault: "challenge",
    shows: ({ headers }) => headers["cf-mitigated"] === "challenge",
    problem: "Cloudflare answers with a challenge page, which no program can solve.",
    advice:
      "Turn off Bot Fight Mode in the domain's security settings: no rule can exempt a path from it. If it is off, exempt the backend's path from Super Bot Fight Mode, Under Attack mode and your WAF rules.",
  },
  {
    fault: "cpu-limit",
    shows: (answer) => isError(1102)(answer) || says(/exceeded (its )?CPU time limit/i)(answer),
    problem: "Cloudflare ended the Worker at its limit of CPU time or memory.",
    advice: `${PAID_PLAN}: the free plan allows 10 ms of CPU time. If you have it, set \`"limits": { "cpu_ms": 300000 }\` in wrangler.jsonc, which is the maximum. If that is set, \`npx wrangler tail\` shows which limit was exceeded.`,
  },
  {
    fault: "daily-limit",
    shows: (answer) => isError(1027)(answer) || says(/Exceeded allowed .* free tier/i)(answer),
    problem: "The account has used up a daily limit of the free plan.",
    advice: `${PAID_PLAN}. The free limits begin again at midnight UTC.`,
  },
  {
    fault: "rate-limit",
    shows: isError(1015),
    problem: "Cloudflare limits the rate of this computer's requests.",
    advice: "Exempt the backend's path from the domain's rate limiting rules. The backend has limits of its own.",
  },
  {
    fault: "blocked",
    shows: (answer) => isError(1006, 1007, 1008, 1009, 1010, 1020)(answer) || says(/you have been blocked/)(answer),
    problem: "A security setting of the domain blocks this computer.",
    advice: "Find the request among the domain's security events, and exempt the backend's path from that rule.",
  },
  {
    fault: "access",
    shows: ({ headers }) => /^https:\/\/[^/]+\.cloudflareaccess\.com\//.test(headers.location ?? ""),
    problem: "Cloudflare Access wants a login.",
    advice: "Sign in with a browser, and set CONCLAVE_COOKIE to its cookie: CF_Authorization=…",
  },
  {
    fault: "no-worker",
    shows: isError(1042),
    problem: "No Worker answers at this address.",
    advice: "Use the address that the deploy printed. A new address can take a few minutes.",
  },
  { fault: "exception", shows: isError(1101), problem: "The Worker threw an exception.", advice: READ_LOG },
  {
    fault: "missing-bucket",
    shows: says(/bucket does not exist|no longer bound as ConclaveArchive/),
    problem: "The R2 bucket of the binding ConclaveArchive is missing.",
    advice:
      "Compare `r2_buckets` in wrangler.jsonc with `npx wrangler r2 bucket list`. Bind the bucket that has your data, or create a first one with `npx wrangler r2 bucket create NAME`. Then deploy again.",
  },
  {
    fault: "not-open",
    shows: says(/credentials are off on a public address/),
    problem: "The deployment serves nobody, because you have not chosen who may call.",
    advice: "Give `authenticate` to routeConclave, or set CONCLAVE_AUTH_ENABLED or CONCLAVE_OPEN. Then deploy again.",
  },
  {
    fault: "invalid-variable",
    shows: says(/configuration cannot be used/),
    problem: "A variable or a secret of the deployment is invalid.",
    advice: `${READ_LOG} The line with "nothing is served" names the variable.`,
  },
];

/**
 * The diagnosis for each step if it times out or its stream never opens, and no response explains why.
 * @type {Record<string, Diagnosis>}
 */
const SILENCE = {
  stream: {
    fault: "buffered-stream",
    problem: "A streamed response does not arrive while it is open, so clients without a WebSocket must poll.",
    advice:
      "Return the response of routeConclave unchanged, and turn off buffering in any proxy. If none is yours, try another network.",
  },
  socket: {
    fault: "no-socket",
    problem: "A WebSocket does not get through, so every post takes longer.",
    advice:
      "Turn on WebSockets in the domain's network settings and in any proxy, and return the response of routeConclave unchanged.",
  },
  webhook: {
    fault: "agent-asleep",
    problem: "The agent did not sign the post: no webhook woke it, it failed, or it does not accept strangers.",
    advice: `${READ_LOG} An agent outside this Worker needs its domain in CONCLAVE_PUSH_WEBHOOK_DOMAINS.`,
  },
};

/**
 * Returns the diagnosis for a step, or `undefined` if the step passed. A known fault is reported even if a retry
 * succeeded, because on the free plan only some calls fail.
 * @param {Facts} facts
 * @returns {Diagnosis | undefined}
 */
export function diagnose(facts) {
  const { answers, error } = facts;
  for (const { shows, ...known } of KNOWN_ANSWERS) {
    const answer = answers.find(shows);
    if (answer) return { ...known, seen: describe(answer) };
  }
  if (error === undefined) return undefined;
  return { ...explain(facts, error.code), seen: [error.text, ...answers.slice(0, 1).map(describe)].join("; ") };
}

/** @param {Facts} facts @param {string} code @returns {Diagnosis} */
function explain({ step, answers: [answer], hasLogin, otherUrl }, code) {
  const grpcStatus = answer?.headers["grpc-status"];
  if (step === "reach" && (otherUrl || (answer && !grpcStatus && [200, 404, 405].includes(answer.status)))) {
    return {
      fault: "wrong-prefix",
      problem: "The server has no backend at this path.",
      advice: otherUrl
        ? `A backend answers at ${otherUrl}: check that address.`
        : "End the address with the `prefix` of routeConclave. If the Worker has `assets`, list that path in `run_worker_first`.",
    };
  }
  if (REFUSED_LOGIN.includes(grpcStatus) || answer?.status === 401) {
    return hasLogin
      ? { fault: "wrong-login", problem: "The credential or the cookie is wrong, or has expired.", advice: SET_LOGIN }
      : { fault: "no-login", problem: "The deployment wants a credential or a login.", advice: SET_LOGIN };
  }
  if (step === "reach" && answer === undefined) {
    return {
      fault: "unreachable",
      problem: "Nothing answers at this address.",
      advice: "Check the address and your network. A new domain can take a few minutes.",
    };
  }
  if (code === "cut") {
    return {
      fault: "stream-cut",
      problem: "The stream worked, and then broke off.",
      advice: `${PAID_PLAN}: the free plan's 10 ms of CPU time cover a stream's whole life. If you have it, look for a proxy that ends connections.`,
    };
  }
  if (code === "agent-fails") {
    return {
      fault: "agent-fails",
      problem: "Your agent does not work.",
      advice: "Run `npx conclave operate status` with this address as --url. It says what to do.",
    };
  }
  if (code === "unknown-agent" && step === "webhook") {
    return {
      fault: "unknown-agent",
      problem: "No agent has this name.",
      advice:
        "Check --agent. An AgentObject registers at its first use, so use it once, or set CONCLAVE_OPERATOR_TOKEN.",
    };
  }
  // A stream step also times out if the publish that it is waiting for fails, which is not the stream's fault.
  const isPublishFailing = ["stream", "socket"].includes(step) && answer !== undefined;
  if (["late", "unopened"].includes(code) && step in SILENCE && !isPublishFailing) return SILENCE[step];
  return { fault: "unknown", problem: "The check does not know this failure.", advice: READ_LOG };
}

/**
 * Summarises a failed response in one line. Error pages are omitted because they may contain the visitor's IP address.
 * The Ray ID identifies the request in Cloudflare's logs.
 */
function describe(/** @type {Answer} */ answer) {
  const { status, headers, text } = answer;
  const number = cloudflareError(answer);
  const isBackendText = "grpc-status" in headers || "x-request-id" in headers;
  return [
    "grpc-status" in headers ? `gRPC status ${headers["grpc-status"]}` : `HTTP ${status}`,
    number ? `Cloudflare error ${number}` : isBackendText && text,
    headers["cf-ray"] && `ray ${headers["cf-ray"]}`,
  ]
    .filter(Boolean)
    .join(", ");
}
