/** Checks that a request is the deployment's webhook, signed as in Standard Webhooks. */
export declare function isSignedWith(signingKey: Uint8Array<ArrayBuffer>, request: Request): Promise<boolean>;
