// Works out why a check step failed and what the operator should do about it. Performs no I/O. Start at `diagnose`.

/**
 * @typedef {object} FailedResponse An unsuccessful HTTP or gRPC response.
 * @property {number} status
 * @property {Record<string, string>} headers The response headers, with lower-case names.
 * @property {string} text The gRPC status message if there is one, and otherwise the start of the body.
 *
 * @typedef {object} StepObservations What was observed during one step.
 * @property {string} step
 * @property {FailedResponse[]} responses The unsuccessful responses, newest first.
 * @property {{ code: string, text: string }} [error] Absent if the step completed. The code `late` means that it timed
 *   out.
 * @property {boolean} hasLogin Whether a credential or a cookie was sent.
 * @property {string} [otherUrl] Another URL on the same host at which a backend responds.
 *
 * @typedef {{ fault: string, problem: string, advice: string, seen?: string }} Diagnosis
 */

const PAID_PLAN = "Upgrade the account to the Workers Paid plan";
const READ_LOG = "Start `npx wrangler tail`, run the check again, and read the Worker's log.";
const SET_LOGIN =
  "Set CONCLAVE_CREDENTIAL to an API key or a token. For an app with a login, sign in as a test user, and set CONCLAVE_COOKIE to the `cookie` header that the browser sends.";

/** The gRPC statuses UNAUTHENTICATED and PERMISSION_DENIED. */
const REJECTED_LOGIN = ["16", "7"];

/**
 * Extracts the Cloudflare error number from a response body, if there is one. Cloudflare sends it to programs as plain
 * text or JSON, and to browsers in an HTML page.
 */
function cloudflareErrorCode(/** @type {FailedResponse} */ { text }) {
  return Number(/(?:error code: |cf-error-code">|"error_code": ?|\bError )(1\d{3})\b/i.exec(text)?.[1]) || undefined;
}

const isCloudflareError =
  (/** @type {number[]} */ ...numbers) =>
  (/** @type {FailedResponse} */ response) =>
    numbers.includes(cloudflareErrorCode(response) ?? 0);
const bodyMatches = (/** @type {RegExp} */ pattern) => (/** @type {FailedResponse} */ response) =>
  pattern.test(response.text);

/**
 * The faults that can be identified from a single response. The first match wins.
 * @type {(Diagnosis & { shows: (response: FailedResponse) => boolean })[]}
 */
const KNOWN_FAULTS = [
  {
    fault: "challenge",
    shows: ({ headers }) => headers["cf-mitigated"] === "challenge",
    problem: "Cloudflare returned a challenge page, which only a browser can pass.",
    advice:
      "Turn off Bot Fight Mode in the domain's security settings, because it cannot be bypassed for a single path. If it is already off, exempt the backend's path from Super Bot Fight Mode, Under Attack mode and your WAF rules.",
  },
  {
    fault: "cpu-limit",
    shows: (response) => isCloudflareError(1102)(response) || bodyMatches(/exceeded (its )?CPU time limit/i)(response),
    problem: "Cloudflare terminated the Worker for exceeding its CPU time or memory limit.",
    advice: `${PAID_PLAN}: the free plan allows only 10 ms of CPU time. If you are already on the paid plan, set \`"limits": { "cpu_ms": 300000 }\` (the maximum) in wrangler.jsonc. If the problem persists, \`npx wrangler tail\` shows which limit was exceeded.`,
  },
  {
    fault: "daily-limit",
    shows: (response) => isCloudflareError(1027)(response) || bodyMatches(/Exceeded allowed .* free tier/i)(response),
    problem: "The account has reached one of the free plan's daily limits.",
    advice: `${PAID_PLAN}. The free plan's limits reset at midnight UTC.`,
  },
  {
    fault: "rate-limit",
    shows: isCloudflareError(1015),
    problem: "Cloudflare is rate limiting requests from this machine.",
    advice: "Exempt the backend's path from the domain's rate limiting rules. The backend enforces its own limits.",
  },
  {
    fault: "blocked",
    shows: (response) =>
      isCloudflareError(1006, 1007, 1008, 1009, 1010, 1020)(response) || bodyMatches(/you have been blocked/)(response),
    problem: "One of the domain's security settings is blocking this machine.",
    advice:
      "Find the request in the domain's security events, and exempt the backend's path from the rule that blocked it.",
  },
  {
    fault: "access",
    shows: ({ headers }) => /^https:\/\/[^/]+\.cloudflareaccess\.com\//.test(headers.location ?? ""),
    problem: "Cloudflare Access requires a login.",
    advice: "Sign in with a browser, and set CONCLAVE_COOKIE to the resulting cookie: CF_Authorization=…",
  },
  {
    fault: "no-worker",
    shows: isCloudflareError(1042),
    problem: "No Worker was found at this address.",
    advice:
      "Use the address that was printed when you deployed. A new address can take a few minutes to become available.",
  },
  { fault: "exception", shows: isCloudflareError(1101), problem: "The Worker threw an exception.", advice: READ_LOG },
  {
    fault: "missing-bucket",
    shows: bodyMatches(/bucket does not exist|no longer bound as ConclaveArchive/),
    problem: "The R2 bucket for the ConclaveArchive binding is missing.",
    advice:
      "Compare `r2_buckets` in wrangler.jsonc with `npx wrangler r2 bucket list`. Bind the bucket that holds your data or, if you never had one, create it with `npx wrangler r2 bucket create NAME`. Then deploy again.",
  },
  {
    fault: "not-open",
    shows: bodyMatches(/credentials are off on a public address/),
    problem: "The deployment rejects all calls because you have not configured who may use it.",
    advice:
      "Pass `authenticate` to routeConclave, or set CONCLAVE_AUTH_ENABLED or CONCLAVE_ALLOW_ANONYMOUS. Then deploy again.",
  },
  {
    fault: "invalid-variable",
    shows: bodyMatches(/configuration cannot be used/),
    problem: "One of the deployment's variables or secrets is invalid.",
    advice: `${READ_LOG} The line with "nothing is served" names the variable.`,
  },
];

/**
 * The diagnosis for each step if it times out or its stream never opens, and no response explains why.
 * @type {Record<string, Diagnosis>}
 */
const TIMEOUT_DIAGNOSES = {
  stream: {
    fault: "buffered-stream",
    problem: "Streamed responses are not delivered incrementally, so clients without a WebSocket have to poll.",
    advice:
      "Return the response from routeConclave unchanged, and turn off buffering in any proxy. If you do not run a proxy, try another network.",
  },
  socket: {
    fault: "no-socket",
    problem: "WebSocket connections are not getting through, which slows down every post.",
    advice:
      "Turn on WebSockets in the domain's network settings and in any proxy, and return the response from routeConclave unchanged.",
  },
  webhook: {
    fault: "agent-asleep",
    problem: "The agent did not sign the post. Either no webhook woke it, it failed, or it does not accept strangers.",
    advice: `${READ_LOG} If the agent runs outside this Worker, add its domain to CONCLAVE_PUSH_WEBHOOK_DOMAINS.`,
  },
};

/**
 * Returns the diagnosis for a step, or `undefined` if the step passed. A known fault is reported even if a retry
 * succeeded, because on the free plan only some calls fail.
 * @param {StepObservations} facts
 * @returns {Diagnosis | undefined}
 */
export function diagnose(facts) {
  const { responses, error } = facts;
  for (const { shows, ...known } of KNOWN_FAULTS) {
    const response = responses.find(shows);
    if (response) return { ...known, seen: describeResponse(response) };
  }
  if (error === undefined) return undefined;
  return {
    ...explainFailure(facts, error.code),
    seen: [error.text, ...responses.slice(0, 1).map(describeResponse)].join("; "),
  };
}

/** @param {StepObservations} facts @param {string} code @returns {Diagnosis} */
function explainFailure({ step, responses: [response], hasLogin, otherUrl }, code) {
  const grpcStatus = response?.headers["grpc-status"];
  if (step === "reach" && (otherUrl || (response && !grpcStatus && [200, 404, 405].includes(response.status)))) {
    return {
      fault: "wrong-prefix",
      problem: "No backend was found at this path.",
      advice: otherUrl
        ? `Found a backend at ${otherUrl}. Run the check with that address instead.`
        : "Append routeConclave's `prefix` to the address. If the Worker has `assets`, list that path in `run_worker_first`.",
    };
  }
  if (REJECTED_LOGIN.includes(grpcStatus) || response?.status === 401) {
    return hasLogin
      ? { fault: "wrong-login", problem: "The credential or cookie is invalid or has expired.", advice: SET_LOGIN }
      : { fault: "no-login", problem: "The deployment requires a credential or a login.", advice: SET_LOGIN };
  }
  if (step === "reach" && response === undefined) {
    return {
      fault: "unreachable",
      problem: "There was no response from this address.",
      advice: "Check the address and your network connection. A new domain can take a few minutes to become available.",
    };
  }
  if (code === "cut") {
    return {
      fault: "stream-cut",
      problem: "The stream worked at first, but was then disconnected.",
      advice: `${PAID_PLAN}: on the free plan, a stream gets 10 ms of CPU time for its entire lifetime. If you are already on the paid plan, look for a proxy that closes connections.`,
    };
  }
  if (code === "agent-fails") {
    return {
      fault: "agent-fails",
      problem: "Your agent is not working.",
      advice: "Run `npx conclave operate status` with this address as --url to see how to fix it.",
    };
  }
  if (code === "agent-unreachable") {
    return {
      fault: "agent-unreachable",
      problem: "Your agent could not be reached, so its health is unknown.",
      advice: "Check CONCLAVE_OPERATOR_TOKEN and the Worker's log, and then run the check again.",
    };
  }
  if (code === "unknown-agent" && step === "webhook") {
    return {
      fault: "unknown-agent",
      problem: "No agent is registered under this name.",
      advice:
        "Check the value of --agent. An AgentObject only registers on first use, so use it once, or set CONCLAVE_OPERATOR_TOKEN.",
    };
  }
  // A stream step also times out if the publish that it is waiting for fails, which is not the stream's fault.
  const isPublishFailing = ["stream", "socket"].includes(step) && response !== undefined;
  if (["late", "unopened"].includes(code) && step in TIMEOUT_DIAGNOSES && !isPublishFailing)
    return TIMEOUT_DIAGNOSES[step];
  return { fault: "unknown", problem: "The step failed for an unrecognised reason.", advice: READ_LOG };
}

/**
 * Summarises a failed response in one line. Error pages are omitted because they may contain the visitor's IP address.
 * The Ray ID identifies the request in Cloudflare's logs.
 */
function describeResponse(/** @type {FailedResponse} */ response) {
  const { status, headers, text } = response;
  const number = cloudflareErrorCode(response);
  const isBackendText = "grpc-status" in headers || "x-request-id" in headers;
  return [
    "grpc-status" in headers ? `gRPC status ${headers["grpc-status"]}` : `HTTP ${status}`,
    number ? `Cloudflare error ${number}` : isBackendText && text,
    headers["cf-ray"] && `ray ${headers["cf-ray"]}`,
  ]
    .filter(Boolean)
    .join(", ");
}
