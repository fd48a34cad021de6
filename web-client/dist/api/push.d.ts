/** A person's browser. Its service worker must call `handlePush` from `@conclave/client/service-worker`. */
export interface BrowserTarget {
  /** The registration of that service worker. It serves one agent. */
  readonly registration: ServiceWorkerRegistration;
  /** The title of the notification that shows until the post is read, such as "New message". 1 to 256 bytes. */
  readonly title: string;
  /** The page that a click opens, in the registration's origin. It may be relative to its scope. */
  readonly navigate: string | URL;
}
/** A program's webhook. It gets a POST without content for each envelope that needs the program. */
export interface WebhookTarget {
  /** An `https` address in a domain that the deployment's operator allows. */
  readonly url: string | URL;
  /** 16 to 64 random bytes that sign each request as in Standard Webhooks. Without them you cannot check a request. */
  readonly signingKey?: Uint8Array;
}
/** How to enable push. */
export interface PushOptions {
  /**
   * Also notifies a person of a stranger's request, at most once in 10 minutes. **Anybody can then wake that person.** The default
   * is `false`. A webhook always gets requests.
   */
  readonly requests?: boolean;
}
