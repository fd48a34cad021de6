/** The limits of views and of the outbox. They are in one place because they meet, and so that a simulation can make them small. */

export interface Limits {
  /** The posts that a view loads at first, and at each `loadOlder`. */
  readonly rowsPerPage: number;
  /** The uncertified posts that the engine takes in one conversation (`UNFINISHED_SENDS_MAX`). A multiple of 8. */
  readonly unfinishedPosts: number;
  /** The open requests that one user or agent may have caused. */
  readonly openPerCauser: number;
  /** The open requests of one asker for one addressee. */
  readonly openPerAddressee: number;
  /** The devices of one user that one request goes to. Only that user can use them up. */
  readonly devicesPerRequest: number;
  /** The replies of `onApproval` that may wait for one device. */
  readonly messagesPerDevice: number;
}

export const LIMITS: Limits = {
  rowsPerPage: 50,
  unfinishedPosts: 1_024,
  openPerCauser: 100,
  openPerAddressee: 1_000,
  devicesPerRequest: 100,
  messagesPerDevice: 256,
};

/** For a program that sleeps (`SLEEPERS_UNFINISHED_SENDS_MAX`). */
export const SLEEPER_LIMITS: Limits = { ...LIMITS, unfinishedPosts: 256 };
