/**
 * A deployment can require a bearer token, and tokens expire. This gets the token from the app and renews it, and decides which
 * refusals can pass by themselves.
 */
import { describeError } from "../../rules/util/foreign_error.js";
import { CallFailure, type End, localEnd } from "./status.js";

/**
 * A bearer token, or a function that returns one. The function is called before the first call. Its token is reused
 * until a call fails with `unauthenticated`, and then the function is called again.
 *
 * A user's device calls the function before every call, because another user may have signed in. So return a cached token.
 */
export type Credential = string | (() => string | Promise<string>);

/** What a request shows to say who sends it. */
export interface CallerIdentity {
  readonly token?: string | undefined;
  /** The proof of an endpoint's agent. */
  readonly proof?: string | undefined;
}

/** The headers that name a caller. */
export function identityHeaders({ token, proof }: CallerIdentity): Record<string, string> {
  return {
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
    ...(proof !== undefined && { "conclave-agent": proof }),
  };
}

/** Returns a token that can be a header, and refuses anything else. The error of `fetch` would quote it, and could end up in a log. */
export function checkToken(token: unknown): string {
  if (typeof token !== "string") throw new TypeError(`it is ${token === null ? null : typeof token}, not a string`);
  try {
    new Headers(identityHeaders({ token }));
    return token;
  } catch {
    // Expected: the TypeError of `Headers`.
    throw new TypeError("it is not a token: it has a line break or another character that no header can have");
  }
}

/** The deployment's fixed words for a token that is right but for its times (AUTH-014). */
const UNTIMELY = /^token (has expired|is not yet valid)$/;

/** Caches the latest token, so each token is checked once. Calls that are rejected at the same time share one renewal. */
export class CredentialSource {
  readonly #credential: Credential | undefined;
  #token: Promise<string> | undefined;
  #isLogin = false;
  /** Whether the deployment has ever served a call or a stream of this connection. */
  #wasAccepted = false;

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
        throw new CallFailure({ ...localEnd("unauthenticated", message, cause), awaitsCredential: true });
      }
      if (this.#isLogin) {
        forget();
        return token;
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

  /** Whether the credential, or else the cookie, is a person's login. It can change at any moment, so no token is kept. */
  get isLogin(): boolean {
    return this.#isLogin;
  }

  /** See {@link isLogin}. */
  treatAsLogin(): void {
    this.#isLogin = true;
    this.#token = undefined;
  }

  /** Call this when the deployment has served a call or a stream. */
  accepted(): void {
    this.#wasAccepted = true;
  }

  /**
   * Looks at the last end of a call or stream, and marks a refusal that may pass by itself: the credential can change, and it
   * has worked before or is only out of date. A caller that was never served learns at once that it is not logged in.
   * `isRegistered` says that the caller is a registered agent, which must have been served before.
   */
  review(end: End, isRegistered: boolean): End {
    const canChange = this.isRenewable || (this.#isLogin && this.#credential === undefined);
    const hasWorked = isRegistered || this.#wasAccepted || UNTIMELY.test(end.message);
    const mayPass = end.isFromServer && end.code === "unauthenticated" && canChange && hasWorked;
    return mayPass ? { ...end, awaitsCredential: true } : end;
  }
}
