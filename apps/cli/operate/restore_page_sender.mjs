// Uploads the pages of a backup during a restore, splitting them into pieces if a proxy limits the request size. Start
// at `RestorePageSender.createByProbing`.

/** @import { DeploymentClient } from "./deployment_client.mjs" */
import { Failure, errorMessage, withRetries } from "../shared/failure.mjs";
import { CommandRejection } from "./deployment_client.mjs";

/** The number of bytes to reserve for the line of JSON that precedes the raw data in a request. */
const FIELDS_BYTES = 1_024;

/** The smallest piece size that the probe tries before it gives up. */
const PIECE_BYTES_MIN = 8_192;

/**
 * The fields of a probe request. No restore has this id, so the deployment rejects the request without changing
 * anything.
 */
const NO_RESTORE = { restore: "probe", object: "registry", sha256: "", offset: 0 };

export class RestorePageSender {
  #deployment;
  #pieceBytes;

  /**
   * Creates a sender after finding the largest request that reaches the deployment. Sends a probe for each later step
   * of a restore, and throws if one is blocked in transit. Call this before `restore-begin`, which takes the deployment
   * out of service.
   * @param {DeploymentClient} deployment @param {Buffer} largestPage
   */
  static async createByProbing(deployment, largestPage) {
    /** @param {Parameters<DeploymentClient["callWithDataOnce"]>[0]} step */
    const probeRequest = (step, bytes = 0) =>
      deployment.callWithDataOnce(step, NO_RESTORE, Buffer.concat([largestPage], bytes)).catch((error) => {
        if (!(error instanceof CommandRejection)) throw error;
      });
    try {
      await withRetries(() => probeRequest("restore-finish"));
      for (let bytes = largestPage.length; ; bytes = Math.ceil(bytes / 2)) {
        try {
          await probeRequest("restore-page", bytes + FIELDS_BYTES);
          if (bytes < largestPage.length) await probeRequest("restore-piece", bytes + FIELDS_BYTES);
          return new RestorePageSender(deployment, bytes);
        } catch (error) {
          // Try a smaller size after any error, not just HTTP 413, because a proxy may instead close the connection
          // mid-request.
          if (bytes < 2 * PIECE_BYTES_MIN) throw error;
        }
      }
    } catch (error) {
      throw new Failure(
        `${errorMessage(error)}\nThe requests needed for a restore are not reaching the deployment. Nothing was changed.`,
      );
    }
  }

  /** @private @param {DeploymentClient} deployment @param {number} pieceBytes */
  constructor(deployment, pieceBytes) {
    this.#deployment = deployment;
    this.#pieceBytes = pieceBytes;
  }

  /** @param {{ restore: string, object: string, sha256: string }} fields @param {Buffer} page */
  restorePage(fields, page) {
    return this.#send("restore-page", fields, page);
  }

  /** Compares the deployment's Registry with one page of the backup's. Changes nothing. */
  async compareRegistry(/** @type {string} */ sha256, /** @type {Buffer} */ page) {
    return (await this.#send("compare-registry", { object: "registry", sha256 }, page)).fields;
  }

  /**
   * @template {"restore-page" | "compare-registry"} C
   * @param {C} command @param {{ object: string, sha256: string }} fields @param {Buffer} page
   */
  #send(command, fields, page) {
    if (page.length <= this.#pieceBytes) return this.#deployment.callWithData(command, fields, page);
    // Retry the page as a whole, because the Durable Object buffers the pieces in memory and loses them if it restarts.
    return withRetries(async () => {
      for (let offset = 0; offset < page.length; offset += this.#pieceBytes) {
        const piece = page.subarray(offset, offset + this.#pieceBytes);
        await this.#deployment.callWithDataOnce("restore-piece", { ...fields, offset }, piece);
      }
      return this.#deployment.callWithDataOnce(command, fields);
    });
  }
}
