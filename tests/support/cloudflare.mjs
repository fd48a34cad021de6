// A fake of the part of Cloudflare's API that wrangler uses to deploy one Worker, served on the loopback interface.

import http from "node:http";
import { buffer } from "node:stream/consumers";
import { listen } from "./listen.mjs";

/** @typedef {{ type: string, name: string }} Binding */

const VERSION = "11111111-2222-4333-8444-555555555555";
const NO_SUCH_WORKER = { status: 404, code: 10007 };
const NO_CPU_LIMITS = { code: 100328, message: "CPU limits are not supported for the Free plan." };

export class Cloudflare {
  accounts = [{ id: "a".repeat(32), name: "Personal" }];
  /**
   * The deployed Worker, if there is one.
   * @type {{ bindings: Binding[], migrationTag?: string } | undefined}
   */
  worker;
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

  #requireWorker() {
    if (!this.worker) throw NO_SUCH_WORKER;
    return this.worker;
  }

  /** @param {string} route @param {Response} body */
  async #respond(route, body) {
    if (this.rejected?.test(route)) throw new Error("refused by the test");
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
      case `GET /scripts/NAME/versions/${VERSION}`:
        return { id: VERSION, resources: { bindings: this.#requireWorker().bindings } };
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
    this.worker = {
      bindings: metadata.bindings,
      migrationTag: metadata.migrations?.new_tag ?? this.worker?.migrationTag,
    };
    return { id: VERSION, deployment_id: VERSION, startup_time_ms: 1, resources: { script: {} }, metadata: {} };
  }
}
