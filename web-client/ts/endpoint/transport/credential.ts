/** Supplies and renews the bearer token for a deployment that requires authentication. */
import { describeError } from "../../rules/util/foreign_error.js";
import { CallFailure, localEnd } from "./status.js";

/**
 * A bearer token, or a function that returns one. The function is called before the first call. Its token is reused
 * until a call fails with `unauthenticated`, and then the function is called again.
 */
export type Credential = string | (() => string | Promise<string>);

/** What a request shows to say who sends it. */
export interface Caller {
  readonly token?: string | undefined;
  /** The proof of an endpoint's agent. */
  readonly proof?: string | undefined;
}

/** The headers that name a caller. */
export function fieldsOf({ token, proof }: Caller): Record<string, string> {
  return {
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
    ...(proof !== undefined && { "conclave-agent": proof }),
  };
}

/** Returns a token that can be a header, and refuses anything else. The error of `fetch` would quote it, and could end up in a log. */
export function checkToken(token: unknown): string {
  if (typeof token !== "string") throw new TypeError(`it is ${token === null ? null : typeof token}, not a string`);
  try {
    new Headers(fieldsOf({ token }));
    return token;
  } catch {
    throw new TypeError("it is not a token: it has a line break or another character that no header can have");
  }
}

/** Caches the latest token, so each token is checked once. Calls that are rejected at the same time share one renewal. */
export class CredentialSource {
  readonly #credential: Credential | undefined;
  #token: Promise<string> | undefined;

  /** @throws TypeError if `credential` has the wrong type. */
  constructor(credential: Credential | undefined) {
    if (!["undefined", "string", "function"].includes(typeof credential)) {
      throw new TypeError("`credential` is neither a string nor a function");
    }
    this.#credential = credential;
  }

  /**
   * Returns the token, or `undefined` if there is no credential. Pass a rejected token as `refused` to renew it, unless
   * another caller already has.
   *
   * @throws {@link CallFailure} `unauthenticated`, not from the server, when the function fails or the token is malformed.
   */
  async token(refused?: string): Promise<string | undefined> {
    const credential = this.#credential;
    if (credential === undefined) return undefined;
    const ask = typeof credential === "string" ? () => credential : credential;
    let isRenewed = false;
    for (;;) {
      const asked = (this.#token ??= Promise.resolve().then(ask).then(checkToken));
      const forget = () => {
        if (this.#token === asked) this.#token = undefined;
      };
      let token: string;
      try {
        token = await asked;
      } catch (cause) {
        forget();
        const message = `the credential can not be obtained: ${describeError(cause)}`;
        throw new CallFailure({ ...localEnd("unauthenticated", message, cause), lacksToken: true });
      }
      if (token !== refused || !this.isRenewable) return token;
      forget();
      // The renewal returned the same token, so use it.
      if (isRenewed) return token;
      isRenewed = true;
    }
  }

  /** Whether a rejected token can be renewed. */
  get isRenewable(): boolean {
    return typeof this.#credential === "function";
  }
}
