// A minimal XMLHttpRequest for Google's grpc-web, built on Node's HTTP client. `responseText` grows as data arrives.

import http from "node:http";

export class XmlHttpRequest {
  static LOADING = 3;
  readyState = 0;
  status = 0;
  statusText = "";
  responseText = "";
  responseType = "";
  withCredentials = false;
  /** @type {((event: { type: string }) => void) | null} */
  onreadystatechange = null;
  #method = "";
  #url = "";
  /** @type {Record<string, string>} */
  #headers = {};
  /** @type {[string, string][]} */
  #responseHeaders = [];
  /** @type {http.ClientRequest | undefined} */
  #request;

  get response() {
    return this.responseText;
  }

  /** @param {string} method @param {string} url */
  open(method, url) {
    [this.#method, this.#url] = [method, url];
    this.#setReadyState(1);
  }

  /** @param {string} name @param {string} value */
  setRequestHeader(name, value) {
    this.#headers[name] = value;
  }

  /** @param {string} name */
  getResponseHeader(name) {
    const found = this.#responseHeaders.find(([key]) => key === name.toLowerCase());
    return found ? found[1] : null;
  }

  getAllResponseHeaders() {
    return this.#responseHeaders.map(([name, value]) => `${name}: ${value}\r\n`).join("");
  }

  /** @param {string | Uint8Array} body */
  send(body) {
    this.#request = http.request(this.#url, { method: this.#method, headers: this.#headers }, (response) => {
      this.status = response.statusCode ?? 0;
      this.statusText = response.statusMessage ?? "";
      this.#responseHeaders = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
      this.#setReadyState(2);
      response.setEncoding("latin1");
      response.on("data", (text) => {
        this.responseText += text;
        this.#setReadyState(3);
      });
      response.on("end", () => this.#setReadyState(4));
      response.on("error", () => this.#fail());
    });
    this.#request.on("error", () => this.#fail());
    this.#request.end(body);
  }

  abort() {
    this.onreadystatechange = null;
    this.#request?.destroy();
  }

  #fail() {
    if (this.readyState === 4) return;
    [this.status, this.statusText] = [0, ""];
    this.#setReadyState(4);
  }

  /** @param {number} state */
  #setReadyState(state) {
    this.readyState = state;
    this.onreadystatechange?.call(this, { type: "readystatechange" });
  }
}
