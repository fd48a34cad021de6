// The check's connection to the deployment. It adds the credential and cookie to requests, and records failed
// responses, because the client reports too little about them.

/** @import { FailedResponse } from "./diagnosis.mjs" */
import { unescape } from "node:querystring";
import { describeError } from "../shared/foreign_error.mjs";
import { logger } from "../shared/log.mjs";

/** How many failed responses are kept for one step. */
const FAILED_RESPONSES_MAX = 32;

/**
 * How many bytes of a failed response's body are read. This is enough to reach the error number in Cloudflare's error
 * pages.
 */
const BODY_BYTES_MAX = 32 * 1024;

/**
 * Matches a user address in a log line, quoted or not. Redaction needs a pattern because the client logs the address
 * before the check knows it.
 */
const USER_ADDRESS = /"user:(?:[^"\\]|\\.)*"|\buser:[^\s\]"]+/g;

export class DeploymentConnection {
  #credential;
  #cookie;
  /** @type {string[]} */
  #secrets;
  /** @type {FailedResponse[]} */
  #failedResponses = [];
  /** @type {string | undefined} The Cloudflare data centre that served the latest response, such as `AMS`. */
  location;

  /** @param {string} url @param {{ credential?: string, cookie?: string }} login */
  constructor(url, { credential, cookie }) {
    this.url = url;
    this.#credential = credential;
    this.#cookie = cookie;
    const cookieValues = cookie?.split(";").map((pair) => pair.slice(pair.indexOf("=") + 1).trim());
    this.#secrets = [credential ?? "", ...(cookieValues ?? [])];
  }

  get hasLogin() {
    return Boolean(this.#credential ?? this.#cookie);
  }

  /** The options for `Backend.connect` and `Endpoint.open`. */
  get clientOptions() {
    return { url: this.url, fetch: this.fetch, ...(this.#credential && { credential: this.#credential }) };
  }

  /**
   * The logger for `Endpoint.open`. It redacts the same values as the report, because people copy both from the same
   * terminal.
   */
  get logger() {
    const redact = (/** @type {string} */ line) => this.formatRedacted(line.replace(USER_ADDRESS, "user:[hidden]"));
    return Object.fromEntries(
      Object.entries(logger).map(([level, write]) => [level, (/** @type {string} */ line) => write(redact(line))]),
    );
  }

  /** Returns a `catch` handler that logs the error at debug level, for work that does not appear in the report. */
  failureLogger(/** @type {string} */ work) {
    return (/** @type {unknown} */ error) =>
      logger.debug?.(`conclave ${work} failed reason=${JSON.stringify(this.formatRedacted(error))}`);
  }

  /** @returns {Record<string, string>} The authentication headers, for requests that bypass the client. */
  get headers() {
    return {
      ...(this.#credential && { authorization: `Bearer ${this.#credential}` }),
      ...(this.#cookie && { cookie: this.#cookie }),
    };
  }

  /**
   * A `fetch` that adds the cookie and records failed responses. It does not follow redirects, which could leak
   * credentials to another server.
   */
  fetch = async (/** @type {string} */ url, /** @type {RequestInit} */ init) => {
    const sent = new Headers(init.headers);
    if (this.#cookie) sent.set("cookie", this.#cookie);
    const response = await fetch(url, { ...init, headers: sent, redirect: "manual" });
    const { status, ok } = response;
    const headers = Object.fromEntries(response.headers);
    const grpcStatus = "grpc-status" in headers ? ` grpc-status=${Number(headers["grpc-status"])}` : "";
    this.logger.debug?.(`conclave HTTP response path=${new URL(url).pathname} status=${status}${grpcStatus}`);
    this.location = /-([A-Z]{3})$/.exec(headers["cf-ray"] ?? "")?.[1] ?? this.location;
    const isNoGrpc = sent.has("x-grpc-web") && !headers["content-type"]?.startsWith("application/grpc");
    if (ok && !isNoGrpc && (headers["grpc-status"] ?? "0") === "0") return response;
    const text = "grpc-message" in headers ? unescape(headers["grpc-message"]) : await readBodyPrefix(response);
    this.#failedResponses = [{ status, headers, text }, ...this.#failedResponses].slice(0, FAILED_RESPONSES_MAX);
    return new Response(null, { status, headers });
  };

  /** Returns and clears the recorded failed responses, newest first. */
  takeFailedResponses() {
    return this.#failedResponses.splice(0);
  }

  /**
   * Registers secrets for `formatRedacted` to redact.
   * @param {(string | undefined)[]} secrets
   */
  addSecrets(...secrets) {
    this.#secrets.push(...secrets.filter((secret) => secret !== undefined));
  }

  /** Formats an error, or text from the deployment, as a single line with secrets redacted. */
  formatRedacted(/** @type {unknown} */ foreign) {
    return describeError(foreign, this.#secrets).replaceAll("\n", " ");
  }
}

async function readBodyPrefix(/** @type {Response} */ { body }) {
  let bytes = Buffer.alloc(0);
  for await (const chunk of body ?? []) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length >= BODY_BYTES_MAX) break;
  }
  return bytes.toString("utf8", 0, BODY_BYTES_MAX);
}
