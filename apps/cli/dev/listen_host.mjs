// The address on which the local server listens.

import net from "node:net";
import { UsageFailure } from "../shared/failure.mjs";
import { HOST } from "../shared/native_binaries.mjs";
import { servesPublicAddress } from "../shared/variables.mjs";

export class ListenHost {
  static LOCAL = new ListenHost(HOST);

  /** Parses the value of `--host`. */
  static parse(/** @type {string} */ text) {
    if (text === "localhost") return ListenHost.LOCAL;
    if (net.isIP(text) === 0)
      throw new UsageFailure("--host must be an IP address, such as 0.0.0.0 to listen on all interfaces");
    return new ListenHost(text);
  }

  /** @private */
  constructor(/** @type {string} */ address) {
    /** @readonly */
    this.address = address;
  }

  /** Whether only this machine can connect. */
  get isLocal() {
    return this.address.startsWith("127.") || this.address === "::1";
  }

  /** Formats the listen address as `ADDRESS:PORT`. */
  withPort(/** @type {number} */ port) {
    return `${net.isIPv6(this.address) ? `[${this.address}]` : this.address}:${port}`;
  }

  /** Returns the origin at which this machine can reach the server. */
  origin(/** @type {number} */ port) {
    return `http://${(["0.0.0.0", "::"].includes(this.address) ? ListenHost.LOCAL : this).withPort(port)}`;
  }

  /**
   * Returns the backend variables that allow calls from other machines, unless the server is local-only or the user's
   * `own` variables already configure access. Without them, a backend running in a container would reject calls even
   * from the host machine. Web pages from other sites remain blocked.
   * @param {Record<string, unknown>} own
   */
  remoteAccessVariables(own) {
    if (this.isLocal || servesPublicAddress(own)) return {};
    return { CONCLAVE_ALLOW_ANONYMOUS: "true", CONCLAVE_ALLOWED_ORIGINS: "localhost" };
  }
}
