// A fake of the part of Cloudflare's API that wrangler uses to deploy one Worker, served on the loopback interface.
//
// The responses follow wrangler 4.173.1's source (github.com/cloudflare/workers-sdk):
// - A Worker without a version has no `script` (`preUploadApiChecks`) and an empty list of deployments
//   (`versionsDeploymentsStatusHandler`). Requests for its content fail with code 10222 (`NO_VERSIONS_ERR_CODE`).
// - An upload keeps only those earlier bindings whose type is in `keep_bindings` (`createWorkerUploadForm`).
// - `code_update_strategy` is sent with an upload that deploys itself, or else separately (`createDeployment`).
//
// A version's `resources` follow Cloudflare's API reference for Workers script versions.

import http from "node:http";
import { buffer } from "node:stream/consumers";
import { listen } from "./listen.mjs";

/** @typedef {{ type: string, name: string, text?: string }} Binding */

const VERSION = "11111111-2222-4333-8444-555555555555";
const NO_SUCH_WORKER = { status: 404, code: 10007 };
const NO_VERSIONS = { status: 404, code: 10222, message: "This Worker has no versions" };
const NO_CPU_LIMITS = { code: 100328, message: "CPU limits are not supported for the Free plan." };

/** @type {Record<string, unknown>} The responses for a Worker that exists but has no version. */
const EMPTY_WORKER = {
  "GET /services/NAME": { default_environment: { script: null } },
  "GET /scripts/NAME/deployments": { deployments: [] },
  "GET /scripts/NAME/secrets": [],
};

/** The path under which the mock serves the Worker's own address. See workers_dev.mjs. */
const WORKERS_DEV = "/workers.dev";

export class Cloudflare {
  accounts = [{ id: "a".repeat(32), name: "Personal" }];
  /** The ids of the accounts that requests have addressed. @type {Set<string>} */
  usedAccounts = new Set();
  /**
   * The deployed Worker, if there is one.
   * @type {{ bindings: Binding[], migrationTag?: string } | undefined}
   */
  worker;
  /** Whether the Worker exists although it has no version, while `worker` is unset. */
  hasEmptyWorker = false;
  /** The key that the deployed backend's Registry reports. */
  registryKey = `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${"A".repeat(43)}`;
  /** The path prefix under which the Worker serves the backend. */
  prefix = "/conclave";
  /** @type {string | undefined} The origin of a real backend that answers in place of the mock's. */
  backend;
  /** The number of upcoming requests to the Worker's address that fail, as they do until a deploy has propagated. */
  unreachableRequests = 0;
  /** @type {object | undefined} The Durable Objects' update strategy in the latest deployment. */
  codeUpdateStrategy;
  /** @type {object[]} The metadata of each upload, with the names of its `modules` and static `files`. */
  uploads = [];
  /** @type {RegExp | undefined} Requests whose method and path match this pattern are rejected. */
  rejected;
  /** Whether to simulate the free plan, on which Cloudflare rejects an upload that sets a CPU limit. */
  isFreePlan = false;
  /** @type {string[] | undefined} */
  #files;
  #server = http.createServer((request, response) => void this.#serve(request, response));

  /** Starts the server, and returns the environment variables that point wrangler at it. */
  async start() {
    const url = await listen(this.#server);
    // Hiding the banner also stops wrangler from checking for updates.
    return { CLOUDFLARE_API_BASE_URL: url, CLOUDFLARE_API_TOKEN: "not-a-real-token", WRANGLER_HIDE_BANNER: "true" };
  }

  stop() {
    this.#server.close().closeAllConnections();
  }

  /** @param {http.IncomingMessage} request @param {http.ServerResponse} response */
  async #serve(request, response) {
    const body = new Response(await buffer(request), {
      headers: { "content-type": request.headers["content-type"] ?? "" },
    });
    if (request.url?.startsWith(WORKERS_DEV)) {
      const answer = await this.#serveWorker(request.url.slice(WORKERS_DEV.length), request.headers.authorization);
      response.writeHead(answer.status, answer.headers.has("conclave-operator") ? { "conclave-operator": "1" } : {});
      response.end(await answer.text());
      return;
    }
    const account = /^\/accounts\/(\w+)/.exec(String(request.url));
    if (account) this.usedAccounts.add(account[1]);
    const path = String(request.url)
      .split("?")[0]
      .replace(/^\/accounts\/\w+\/workers/, "")
      .replace(/^\/(scripts|services|workers)\/[\w-]+/, "/$1/NAME");
    const route = `${request.method} ${path}`;
    response.setHeader("content-type", "application/json");
    try {
      response.end(
        JSON.stringify({ success: true, errors: [], messages: [], result: await this.#respond(route, body) }),
      );
    } catch (error) {
      const {
        status = 400,
        code,
        message = route,
      } = /** @type {{ status?: number, code?: number, message?: string }} */ (error);
      response
        .writeHead(status)
        .end(JSON.stringify({ success: false, errors: [{ code, message }], messages: [], result: null }));
    }
  }

  /** Answers the operator's `status` command as the deployed backend. @param {string} path */
  async #serveWorker(path, authorization = "") {
    if (this.unreachableRequests-- > 0 || path !== `${this.prefix}/operator/status`)
      return new Response("Not found", { status: 404 });
    if (this.backend)
      return fetch(`${this.backend}/operator/status`, { method: "POST", headers: { authorization }, body: "{}\n" });
    const valueOf = (/** @type {string} */ wanted) => this.worker?.bindings.find(({ name }) => name === wanted)?.text;
    const headers = { "conclave-operator": "1" };
    if (authorization !== `Bearer ${valueOf("CONCLAVE_OPERATOR_TOKEN")}`)
      return new Response(null, { status: 401, headers });
    const status = { identifier: valueOf("CONCLAVE_IDENTIFIER"), registry: { firstKey: this.registryKey } };
    return new Response(`${JSON.stringify(status)}\n`, { headers });
  }

  #requireWorker() {
    if (!this.worker) throw this.hasEmptyWorker ? NO_VERSIONS : NO_SUCH_WORKER;
    return this.worker;
  }

  /** @param {string} route @param {Response} body */
  async #respond(route, body) {
    if (this.rejected?.test(route)) throw new Error("refused by the test");
    if (!this.worker && this.hasEmptyWorker && route in EMPTY_WORKER) return EMPTY_WORKER[route];
    switch (route) {
      case "GET /user/tokens/verify":
      case "GET /user":
        return { status: "active", email: "operator@example.org" };
      case "GET /accounts":
        return this.accounts;
      case "GET /memberships":
        return this.accounts.map((account) => ({ account }));
      case "GET /subdomain":
        return { subdomain: "example" };
      case "GET /scripts":
        return this.worker ? [{ id: "chat", migration_tag: this.worker.migrationTag }] : [];
      case "GET /services/NAME":
        return {
          default_environment: {
            script: { last_deployed_from: "wrangler", migration_tag: this.#requireWorker().migrationTag },
          },
        };
      case "GET /scripts/NAME/deployments":
        return this.#requireWorker() && { deployments: [{ versions: [{ version_id: VERSION, percentage: 100 }] }] };
      case `GET /scripts/NAME/versions/${VERSION}`: {
        const { bindings, migrationTag } = this.#requireWorker();
        return { id: VERSION, resources: { bindings, script_runtime: { migration_tag: migrationTag } } };
      }
      case "PUT /scripts/NAME/secrets": {
        const secret = await body.json();
        const worker = this.#requireWorker();
        worker.bindings = [...worker.bindings.filter(({ name }) => name !== secret.name), secret];
        return { name: secret.name, type: secret.type };
      }
      case "GET /scripts/NAME/secrets":
        return this.#requireWorker()
          .bindings.filter(({ type }) => type === "secret_text")
          .map(({ name, type }) => ({ name, type }));
      case "POST /scripts/NAME/assets-upload-session":
        this.#files = Object.keys((await body.json()).manifest);
        return { jwt: "all-files-are-known", buckets: [] };
      case "PUT /scripts/NAME":
      case "POST /scripts/NAME/versions":
        return this.#upload(await body.formData());
      case "POST /scripts/NAME/deployments":
        this.codeUpdateStrategy = (await body.json()).code_update_strategy;
        return {};
      case "PATCH /scripts/NAME/script-settings":
        return {};
      case "GET /workers/NAME":
        return (
          this.#requireWorker() && {
            subdomain: { enabled: true, previews_enabled: false, url: "https://chat.example.workers.dev" },
          }
        );
      case "GET /scripts/NAME/subdomain":
      case "POST /scripts/NAME/subdomain":
        return { enabled: true, previews_enabled: false };
      default:
        throw new Error(`the imitation has no ${route}`);
    }
  }

  /** @param {FormData} form */
  #upload(form) {
    const metadata = JSON.parse(String(form.get("metadata")));
    if (this.isFreePlan && metadata.limits?.cpu_ms !== undefined) throw NO_CPU_LIMITS;
    this.uploads.push({
      ...metadata,
      modules: [...form.keys()].filter((name) => name !== "metadata"),
      files: this.#files,
    });
    this.codeUpdateStrategy = metadata.code_update_strategy;
    /** @type {Binding[]} */
    const uploaded = metadata.bindings;
    const kept = (this.worker?.bindings ?? []).filter(
      ({ type, name }) => metadata.keep_bindings?.includes(type) && !uploaded.some((binding) => binding.name === name),
    );
    this.worker = {
      bindings: [...uploaded, ...kept],
      migrationTag: metadata.migrations?.new_tag ?? this.worker?.migrationTag,
    };
    return { id: VERSION, deployment_id: VERSION, startup_time_ms: 1, resources: { script: {} }, metadata: {} };
  }
}
