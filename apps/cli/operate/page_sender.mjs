// Sends the pages of a restore, in pieces if a proxy limits the size of a request. Start at `PageSender.probe`.

/** @import { Deployment } from "./deployment.mjs" */
import { Failure, messageOf, withRetries } from "../shared/failure.mjs";
import { Refusal } from "./deployment.mjs";

/** Room for the line of JSON before a piece, in bytes. */
const FIELDS_BYTES = 1_024;

/** Smaller pieces are not tried. */
const PIECE_BYTES_MIN = 8_192;

/** No restore has this id. So the deployment refuses each step with it, and changes nothing. */
const NO_RESTORE = { restore: "probe", object: "registry", sha256: "", offset: 0 };

export class PageSender {
  #deployment;
  #pieceBytes;

  /**
   * Finds the largest request that reaches the deployment, and tries each later step of a restore. Fails if one is stopped on
   * its way. Call it before `restore-begin`, which stops the deployment.
   * @param {Deployment} deployment @param {Buffer} largestPage
   */
  static async probe(deployment, largestPage) {
    /** @param {Parameters<Deployment["transferOnce"]>[0]} step */
    const reach = (step, bytes = 0) =>
      deployment.transferOnce(step, NO_RESTORE, Buffer.concat([largestPage], bytes)).catch((error) => {
        if (!(error instanceof Refusal)) throw error;
      });
    try {
      await withRetries(() => reach("restore-finish"));
      for (let bytes = largestPage.length; ; bytes = Math.ceil(bytes / 2)) {
        try {
          await reach("restore-page", bytes + FIELDS_BYTES);
          if (bytes < largestPage.length) await reach("restore-piece", bytes + FIELDS_BYTES);
          return new PageSender(deployment, bytes);
        } catch (error) {
          // Not only after HTTP 413: a proxy may also close the connection while the request is written.
          if (bytes < 2 * PIECE_BYTES_MIN) throw error;
        }
      }
    } catch (error) {
      throw new Failure(`${messageOf(error)}\nA restore would not get through. Nothing was changed.`);
    }
  }

  /** @private @param {Deployment} deployment @param {number} pieceBytes */
  constructor(deployment, pieceBytes) {
    this.#deployment = deployment;
    this.#pieceBytes = pieceBytes;
  }

  /** @param {{ restore: string, object: string, sha256: string }} fields @param {Buffer} page */
  send(fields, page) {
    if (page.length <= this.#pieceBytes) return this.#deployment.transfer("restore-page", fields, page);
    // The object keeps the pieces in memory. If it restarts, it needs all of them again.
    return withRetries(async () => {
      for (let offset = 0; offset < page.length; offset += this.#pieceBytes) {
        const piece = page.subarray(offset, offset + this.#pieceBytes);
        await this.#deployment.transferOnce("restore-piece", { ...fields, offset }, piece);
      }
      return this.#deployment.transferOnce("restore-page", fields);
    });
  }
}
