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
export declare function fieldsOf({ token, proof }: Caller): Record<string, string>;
/** Returns a token that can be a header, and refuses anything else. The error of `fetch` would quote it, and could end up in a log. */
export declare function checkToken(token: unknown): string;
/** Caches the latest token, so each token is checked once. Calls that are rejected at the same time share one renewal. */
export declare class CredentialSource {
  #private;
  /** @throws TypeError if `credential` has the wrong type. */
  constructor(credential: Credential | undefined);
  /**
   * Returns the token, or `undefined` if there is no credential. Pass a rejected token as `refused` to renew it, unless
   * another caller already has.
   *
   * @throws {@link CallFailure} `unauthenticated`, not from the server, when the function fails or the token is malformed.
   */
  token(refused?: string): Promise<string | undefined>;
  /** Whether a rejected token can be renewed. */
  get isRenewable(): boolean;
}
