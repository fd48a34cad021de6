/**
 * Obtains a bearer token from the app for deployments that require one, renews it when it expires, and decides which
 * authentication failures may be temporary.
 */
import { describeError } from "../../rules/util/foreign_error.js";
import { CallFailure, type CallStatus, localStatus } from "./status.js";

/**
 * A bearer token, or a function that returns one. The function is called before the first request. Its token is reused
 * until a request fails with `unauthenticated`, and then the function is called again.
 *
 * On a user's device, the function is called before every request, because a different user may have signed in. It
 * should therefore return a cached token, or `null` if nobody is signed in, which hides the user's conversations. An
 * exception counts as a network failure, and hides nothing.
 */
export type Credential = string | (() => string | null | Promise<string | null>);

/** Thrown for a `credential` function that returned `null`. */
class NoTokenError extends TypeError {}

/**
 * Returns whether a call failed because the deployment or a proxy rejected the login, or because the app says that
 * there is none. A `credential` function that throws may merely have failed to reach its issuer.
 */
export const meansNoLogin = ({ code, isFromServer, awaitsCredential, cause }: CallStatus): boolean =>
  code === "unauthenticated" && (isFromServer || !awaitsCredential || cause instanceof NoTokenError);

/** The credentials that identify the sender of a request. */
export interface CallerIdentity {
  readonly token?: string | undefined;
  /** The short-lived signed token that identifies an endpoint's agent. */
  readonly proof?: string | undefined;
}

/** Returns the HTTP headers that carry a caller's token and proof. */
export function identityHeaders({ token, proof }: CallerIdentity): Record<string, string> {
  return {
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
    ...(proof !== undefined && { "conclave-agent": proof }),
  };
}

/**
 * Returns `token` if it is valid in an HTTP header, and throws otherwise. This is checked up front because the error
 * from `fetch` would quote the token, which could then end up in a log.
 */
export function checkToken(token: unknown): string {
  if (token === null) throw new NoTokenError("expected a string, got null");
  if (typeof token !== "string") throw new TypeError(`expected a string, got ${typeof token}`);
  try {
    new Headers(identityHeaders({ token }));
    return token;
  } catch {
    // Expected: a TypeError from `Headers`.
    throw new TypeError("the token contains a line break or another character that is invalid in a header");
  }
}

/**
 * Matches the deployment's fixed error messages for a token that is valid except that it has expired or is not yet
 * valid (AUTH-014).
 */
const TOKEN_TIME_ERROR = /^token (has expired|is not yet valid)$/;

/**
 * Obtains bearer tokens from the app and caches the latest after validating it, unless it is a user's login. Calls that
 * are rejected at the same time share one renewal.
 */
export class CredentialSource {
  readonly #credential: Credential | undefined;
  #token: Promise<string> | undefined;
  #isLogin = false;
  /** Whether the deployment has ever accepted a call or stream on this connection. */
  #wasAccepted = false;

  /** @throws TypeError if `credential` has the wrong type. */
  constructor(credential: Credential | undefined) {
    if (!["undefined", "string", "function"].includes(typeof credential)) {
      throw new TypeError("`credential` is neither a string nor a function");
    }
    this.#credential = credential;
  }

  /**
   * Returns the bearer token, or `undefined` if there is no credential. Pass a rejected token as `rejected` to renew
   * it, unless another caller has already done so.
   *
   * @throws {@link CallFailure} with a locally generated `unauthenticated` status if the credential function fails or
   *   the token is malformed.
   */
  async token(rejected?: string): Promise<string | undefined> {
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
        const message = `failed to obtain the credential: ${describeError(cause)}`;
        throw new CallFailure({ ...localStatus("unauthenticated", message, cause), awaitsCredential: true });
      }
      if (this.#isLogin) {
        forget();
        return token;
      }
      if (token !== rejected || !this.isRenewable) return token;
      forget();
      // The credential function returned the rejected token again, so use it rather than keep asking for another.
      if (isRenewed) return token;
      isRenewed = true;
    }
  }

  /** Whether a rejected token can be renewed. */
  get isRenewable(): boolean {
    return typeof this.#credential === "function";
  }

  /**
   * Whether the credential (or the cookie, if there is no credential) is a user's login. A login can change at any
   * moment, so its token is never cached.
   */
  get isLogin(): boolean {
    return this.#isLogin;
  }

  /** Marks the credential as a user's login and stops caching its token. See {@link isLogin}. */
  treatCredentialAsLogin(): void {
    this.#isLogin = true;
    this.#token = undefined;
  }

  /** Records that the deployment has accepted a call or stream. */
  markAccepted(): void {
    this.#wasAccepted = true;
  }

  /**
   * Inspects the final status of a call or stream, and sets `awaitsCredential` on an `unauthenticated` status that may
   * be temporary: the credential can change, and it has either worked before or is merely outside its validity period.
   * A caller that has never been accepted thus learns immediately that it is not logged in. Pass `isRegistered` for a
   * registered agent, which must have been accepted before.
   */
  classifyAuthFailure(status: CallStatus, isRegistered: boolean): CallStatus {
    const canChange = this.isRenewable || (this.#isLogin && this.#credential === undefined);
    const hasWorked = isRegistered || this.#wasAccepted || TOKEN_TIME_ERROR.test(status.message);
    const mayPass = status.isFromServer && status.code === "unauthenticated" && canChange && hasWorked;
    return mayPass ? { ...status, awaitsCredential: true } : status;
  }
}
