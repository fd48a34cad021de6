/**
 * What a package that builds on the client needs beyond the public API. It exists for `@conclave/approvals`, and apps do not need it.
 *
 * **Any release may change or remove any name here.** So a package that imports this entry must require the client of one exact version.
 *
 * Start at {@link partsOf}. It checks an `Endpoint`, and returns it as an {@link ExtendedEndpoint}, with the parts that send and read its posts.
 *
 * @module extension
 */

// An endpoint and its parts.
export { type ClientParts, partsOf } from "./app/parts.js";
export type { EndpointInternals, ExtendedEndpoint, IndexedValues } from "./endpoint/extended.js";
export type { AppRoutes } from "./endpoint/app_routes.js";
export type { Signatures } from "./endpoint/signatures.js";
export { closingOf } from "./endpoint/closing.js";
export { type Limits, SLEEPER_LIMITS } from "./rules/limits.js";
export type { ReadState } from "./rules/types.js";

// Sending and reading posts.
export type { CursorOptions, InboxCursor, PostReader } from "./app/posts/reader.js";
export type { PostWriter } from "./app/posts/writer.js";
export type { SignOut } from "./app/retirement/sign_out.js";
export { CONTENT_BYTES_MAX, encodeContent } from "./rules/content/encode.js";
export { parseContent } from "./rules/content/parse.js";
export { namedFile, readContext } from "./rules/content/read.js";
export { sha256 } from "./rules/content/cipher.js";
export type { Bytes } from "./rules/util/bytes.js";
export { bytesOf, labelOf } from "./rules/content/file_label.js";

// Addresses, users and their devices.
export { idOf, isAgent, isAgentName, isUser, isUserId, looksLikeDevice, partyOf } from "./rules/addresses.js";
export { type Directory, type FoundDevices, userOfKey } from "./app/users/directory.js";
export { checkDevice } from "./app/users/rules/judgement.js";
export { LIST_AGE_MS_MAX, type ListedDevice } from "./rules/users/device_list.js";
export { isDevice, isDeviceOf, principalOf } from "./rules/users/principal.js";

// The form of an approval's statements, and what their signatures cover.
export {
  ADDRESSEES_MAX,
  type DecisionPayload,
  invalidField,
  isIsoTime,
  isoTime,
  isParty,
  NEED_MAX,
  type OutcomePayload,
  OUTCOMES,
  parseStatement,
  type Payload,
  type PayloadOf,
  type RequestPayload,
  type Statement,
  STATEMENT_DEPTH_MAX,
} from "./rules/content/statement.js";
export { canonicalBytes, canonicalJson, isJson } from "./rules/content/canonical.js";
export { payloadOf } from "./rules/evidence/certified.js";
export { parseExpectedKey } from "./rules/evidence/fingerprint.js";
export { isRegistryTime, isSignedStates, type SignedStates, signerStates } from "./rules/content/signer_states.js";
export { loadSignatureCheck, type WasmSource } from "./endpoint/verify.js";

// Checking values from an app or from the network.
export {
  type Field,
  FILE_FACTS,
  type Form,
  is32Bytes,
  isKey,
  isTime,
  matching,
  OBJECT_FILE_BYTES_MAX,
  wrongField,
} from "./rules/content/fields.js";
export { isEqual, isObject } from "./rules/content/json.js";
export { isArrayBuffer, isBlob, isBytes, tagOf } from "./rules/util/kinds.js";
export { type Names, type OptionCheck, optionCheck } from "./rules/util/options.js";
export { fromBase64url, toBase64url } from "./rules/util/base64url.js";

// Showing a value in a page.
export { type LiveSource, LiveValue } from "./app/live/live.js";
export { isSlowToDraw } from "./app/value_view/rules/shown_value.js";
export { saveFile } from "./app/value_view/save_file.js";
export { adoptStyles, VALUE_STYLES } from "./app/value_view/styles.js";
export { type CreateNode, type DecorateNode, MARK_WORDS, ValueView } from "./app/value_view/value_view.js";
export { DISGUISE_TEXTS, disguisesIn } from "./rules/content/disguised_text.js";
export { tidyProse } from "./rules/content/prose.js";
export { fileText } from "./rules/content/text.js";
export { isUnusual, userText } from "./rules/users/user_text.js";

// A report on a file, in the words of the report on an export.
export { checkOptions, verdictOf } from "./app/evidence/report.js";
export { type FileMatching, type FilesOfPosts, matchFiles } from "./app/evidence/files.js";
export { serverFinding, timeFinding } from "./app/evidence/findings.js";
export { TIME_GAP_MS_MAX } from "./app/evidence/dates.js";
export { listText, shapeOf } from "./app/evidence/names.js";
export { type Repair, restore, type RestoredFile } from "./app/evidence/restore.js";
export { STATES_DOUBT, statesFinding } from "./app/evidence/states.js";
export { framed, type Outline, textWithQuotes } from "./app/evidence/text.js";
export { explainProblem, WRONG_FILE } from "./app/evidence/wording.js";

// A push in a service worker.
export { authorAndText, handlePushWith } from "./app/notifications/push.js";
export type { FindOpenPosts, OpenPosts } from "./app/notifications/unseen.js";

// A subclass of `AgentObject`.
export {
  AGENT_EXTENSION,
  AGENT_HOST,
  type AgentExtension,
  type AgentHost,
  type ErasureShare,
  type OpenExtension,
  type Opening,
  type SlicedJob,
  type WorkQueue,
} from "./app/cloudflare/extension.js";
export { requireListed } from "./app/cloudflare/health.js";
export type { ReplyBudget } from "./app/cloudflare/reply_budget.js";
export type { RunExclusive } from "./app/serve/server.js";
export type { ObjectStorage } from "./endpoint/durable_object/storage.js";

// A route of the app's Worker.
export { answerProgram, type ProgramRoute } from "./app/cloudflare/program_route.js";
export { type Answer, answerWith, failure, workerFailure } from "./app/cloudflare/rules/answer.js";
export { type Erased, type Erasure, parseErasure } from "./app/cloudflare/rules/erasure.js";
export {
  type BodyLabel,
  bodyLabelOf,
  bodyOf,
  fieldsOf,
  JSON_BYTES_MAX,
  jsonOf,
  parametersOf,
  tooLarge,
  wholeNumber,
  wrongMethod,
} from "./app/cloudflare/rules/request.js";
export { readBody } from "./rules/util/read_body.js";

// Errors and the log.
export { ConclaveError, hasCode, invalidOptions } from "./rules/errors.js";
export { createLog } from "./endpoint/log.js";
export { errorFields, type Fields } from "./rules/log/line.js";
export type { Log } from "./rules/log/log.js";
export type { Level } from "./rules/log/logger.js";

// Time.
export { Clock, type TimeSource } from "./endpoint/time/clock.js";
export { startTimer, type TimeLimit, withDeadline } from "./endpoint/time/timer.js";
export { withTimeout } from "./app/serve/timeout.js";
export { type Backoff, backoffMs, DAY_MS, END_OF_TIME, HOUR_MS, sortable } from "./rules/util/time.js";

// Concurrency.
export { abortable, linkedController } from "./rules/util/abort.js";
export { CoalescingTask } from "./rules/util/coalescing_task.js";
export { Deferred } from "./rules/util/deferred.js";
export { inParallel } from "./rules/util/in_parallel.js";
export { KeyedQueue } from "./rules/util/keyed_queue.js";
export { settlementOf } from "./rules/util/settlement.js";
