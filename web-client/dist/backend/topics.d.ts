import type { Envelope, Topic, TopicInput, Topics } from "./types.js";
/** Builds topics from identifiers, given as bytes or as hexadecimal text. */
export declare const topics: {
  /** The messages of a group, by its id of 16 or 32 bytes. */
  readonly groupMessages: (groupId: TopicInput) => Topic;
  /** The Welcomes to an installation, by its 32-byte key. */
  readonly welcomes: (installationKey: TopicInput) => Topic;
  /** The identity updates of an inbox, by its 32-byte id. */
  readonly identityUpdates: (inboxId: TopicInput) => Topic;
  /** The key packages of an installation, by its 32-byte key. */
  readonly keyPackages: (installationKey: TopicInput) => Topic;
  /** The commit log of a group, by the group's 16-byte id, or by the 32-byte id of its sealed log. */
  readonly commitLog: (id: TopicInput) => Topic;
  /** The bytes of a topic. */
  readonly bytes: (topic: Topic) => Uint8Array;
  /**
   * Returns the topic that an envelope will be stored on, or `undefined` if the envelope is malformed and would be
   * rejected.
   */
  readonly of: (envelope: Envelope) => Topic | undefined;
};
/**
 * Normalizes a topic to lowercase hexadecimal text.
 *
 * @throws {@link BackendError} `invalid-argument` if the input is not a topic.
 */
export declare function parseTopic(input: TopicInput): Topic;
/** Whether the input is a single topic, not a cursor or a collection. */
export declare function isTopicInput(input: unknown): input is TopicInput;
/**
 * Returns each topic's cursor. A repeated topic gets its lowest cursor (API-242).
 *
 * @throws {@link BackendError} `invalid-argument`
 */
export declare function parseTopics(input: Topics): Map<Topic, bigint>;
/** Whether a topic holds key packages. */
export declare function isKeyPackageTopic(topic: Topic): boolean;
/** Whether a topic holds the messages of a group with a 32-byte id. */
export declare function isSignedGroupTopic(topic: Topic): boolean;
