// The check's way to the deployment. It adds the login, and keeps the failed responses, of which the client reports too little.

/** @import { Answer } from "./diagnosis.mjs" */
import { unescape } from "node:querystring";
import { describeError } from "../shared/foreign_error.mjs";
import { logger } from "../shared/log.mjs";

/** How many failed responses are kept for one step. */
const ANSWERS_MAX = 32;

/** How much of a failed response is read. Cloudflare's error pages have their number before that. */
const BODY_BYTES_MAX = 32 * 1024;

/** A user's address in a log line, with or without quotes. The client logs it before the check learns it. */
const USER_ADDRESS = /"user:(?:[^"\\]|\\.)*"|\buser:[^\s\]"]+/g;

export class Link {
  #credential;
  #cookie;
  /** @type {string[]} */
  #secrets;
  /** @type {Answer[]} */
  #answers = [];
  /** @type {string | undefined} The Cloudflare data centre that answered last, such as `AMS`. */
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

  /** The logger for `Endpoint.open`. It hides what the report hides, because people copy both from one terminal. */
  get logger() {
    const redact = (/** @type {string} */ line) => this.printable(line.replace(USER_ADDRESS, "user:[hidden]"));
    return Object.fromEntries(
      Object.entries(logger).map(([level, write]) => [level, (/** @type {string} */ line) => write(redact(line))]),
    );
  }

  /** A handler for `catch`, for work that has no line in the report. */
  onFailure(/** @type {string} */ work) {
    return (/** @type {unknown} */ error) =>
      logger.debug?.(`conclave ${work} failed reason=${JSON.stringify(this.printable(error))}`);
  }

  /** @returns {Record<string, string>} The login, for a request that the client does not make. */
  get headers() {
    return {
      ...(this.#credential && { authorization: `Bearer ${this.#credential}` }),
      ...(this.#cookie && { cookie: this.#cookie }),
    };
  }

  /** Follows no redirect, which could take the login to another server. */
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
    const text = "grpc-message" in headers ? unescape(headers["grpc-message"]) : await startOf(response);
    this.#answers = [{ status, headers, text }, ...this.#answers].slice(0, ANSWERS_MAX);
    return new Response(null, { status, headers });
  };

  /** Returns the failed responses since the last call, the newest first. */
  takeAnswers() {
    return this.#answers.splice(0);
  }

  /** Adds values that `printable` must hide. @param {(string | undefined)[]} secrets */
  hide(...secrets) {
    this.#secrets.push(...secrets.filter((secret) => secret !== undefined));
  }

  /** Turns an error, or a text from the deployment, into one line without secrets. */
  printable(/** @type {unknown} */ foreign) {
    return describeError(foreign, this.#secrets).replaceAll("\n", " ");
  }
}

async function startOf(/** @type {Response} */ { body }) {
  let bytes = Buffer.alloc(0);
  for await (const chunk of body ?? []) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length >= BODY_BYTES_MAX) break;
  }
  return bytes.toString("utf8", 0, BODY_BYTES_MAX);
}
