/**
 * Sends a post from a view. Adds a *context* with the time and the posts that the author had been shown, because a
 * "yes" is only evidence together with what it replies to. The post is then written to the engine's outbox, which
 * survives a crash.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { FileProgress } from "../endpoint/files/files.js";
import { typedTextOf } from "../endpoint/login/rules/typed_text.js";
import { withContext } from "../rules/content/post_context.js";
import { parseContent } from "../rules/content/parse.js";
import { withoutContext } from "../rules/content/read.js";
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import type { Address, Content, ContentPart, HistoryEntry, SentPost } from "../rules/types.js";
import { abortable, linkedController } from "../rules/util/abort.js";
import { isBlob } from "../rules/util/type_guards.js";
import { createOptionCheck } from "../rules/util/options.js";
import type { ShownPostDiscrepancies } from "./rules/shown_post_log.js";
import { buildPostContext, type PostContextInputs } from "./rules/post_context.js";
import type { Row } from "../conversations/rules/types.js";
import { removeLocations } from "./remove_locations.js";
import { retryWhenOnline } from "./retry_when_online.js";
import type { ConversationSendOptions, LocationChoice } from "./types.js";

const checkOptions = /* @__PURE__ */ createOptionCheck<ConversationSendOptions>({
  files: true,
  location: true,
  replyTo: true,
  shown: true,
  reachedUpTo: true,
  beforeStoring: true,
  signal: true,
  onProgress: true,
});

const LOCATION_CHOICES: readonly LocationChoice[] = ["remove", "remove-if-possible", "keep"];

/** Returns the content parts that the app passed, minus any context part, because the view writes its own. */
function parseBody(content: string | Content, hasFiles: boolean): Content {
  const parts = content === "" && hasFiles ? [] : parseContent(content);
  const body = withoutContext(parts);
  if (body.length > 0 || hasFiles) return body;
  throw new ConclaveError("content-invalid", "a post needs at least one part or file");
}

/** Removes the locations from a post's files, uploads them concurrently, and reports their combined progress. */
async function attachAll(
  endpoint: Endpoint,
  originals: readonly Blob[],
  { location = "remove", onProgress }: ConversationSendOptions,
  signal: AbortSignal,
): Promise<ContentPart[]> {
  const files = await abortable(removeLocations(endpoint, originals, location, signal), signal);
  let bytes = 0;
  const uploads = files.map((file) => {
    let fileBytes = 0;
    const onFileProgress = (progress: FileProgress): void => {
      // A retry starts again from 0.
      if (progress.bytes < fileBytes) return;
      bytes += progress.bytes - fileBytes;
      fileBytes = progress.bytes;
      onProgress?.({ bytes, total: files.reduce((total, { size }) => total + size, 0) });
    };
    // `attach` rejects an `onProgress` that is not a function.
    const options = { signal, onProgress: typeof onProgress === "function" ? onFileProgress : onProgress };
    return retryWhenOnline(endpoint, signal, () => endpoint.attach(file, options));
  });
  return Promise.all(uploads);
}

/**
 * The information that a view needs, in addition to its rows, to write a post's context (the record of which posts its
 * author had been shown).
 */
export type ShownPostState = Pick<PostContextInputs, "changed" | "absent" | "awaitsFirstPost" | "lastRead">;

/** The state and callbacks that `sendPost` needs from the view. */
interface SendDependencies {
  readonly endpoint: Endpoint;
  readonly address: Address;
  /** Rejects if the view cannot post now. */
  readonly checkCanPost: () => Promise<void>;
  /** The rows that count as shown to the author, unless the `shown` option overrides them. */
  readonly lastShown: readonly Row[];
  /**
   * The posts just before the first row, which the view has loaded from the store but does not display. See
   * `LoadedConversation.earlier`.
   */
  readonly earlier: readonly HistoryEntry[];
  readonly loadShownState: (shown: readonly Row[]) => Promise<ShownPostState>;
  /**
   * Called after a post has been stored whose context reports discrepancies (previously shown posts that have changed
   * or disappeared). Must not reject.
   */
  readonly onDiscrepanciesReported: (discrepancies: ShownPostDiscrepancies) => Promise<void>;
}

/** Uploads a post's files, adds its context and stores it for sending. Implements `ConversationActions.send`. */
export function sendPost(
  { endpoint, address, checkCanPost, lastShown, earlier, loadShownState, onDiscrepanciesReported }: SendDependencies,
  content: string | Content,
  options: ConversationSendOptions,
): Promise<SentPost> {
  return internalsOf(endpoint).pendingSends.runWithPreparation(async (waitForTurn) => {
    checkOptions(options);
    const { shown = lastShown, reachedUpTo, beforeStoring, replyTo, location, signal } = options;
    if (isBlob(options.files)) throw invalidOptionsError("`files` must be an array, such as `[file]`");
    if (!Array.isArray(shown)) throw invalidOptionsError("`shown` must be an array of rows");
    if (replyTo && replyTo.hash === undefined) throw invalidOptionsError("`replyTo` must be a row, not its hash");
    if (location !== undefined && !LOCATION_CHOICES.includes(location))
      throw invalidOptionsError(`\`location\` must be one of: ${LOCATION_CHOICES.join(", ")}`);
    const files = Array.from(options.files ?? []);
    const body = [...parseBody(content, files.length > 0)];
    const rows = { own: endpoint.address, reached: [...shown], reachedUpTo, present: lastShown, earlier };
    // Before uploading, look up which previously shown posts have changed or disappeared. A change that happens during
    // a slow upload must be reported by the next post, not by this one.
    const recalling = loadShownState(lastShown);
    // Expected: the same error is thrown below, where `recalling` is awaited.
    recalling.catch(() => undefined);
    const uploading = linkedController(signal);
    const upload = async (): Promise<void> => {
      if (files.length === 0) return;
      await abortable(checkCanPost(), signal);
      body.push(...(await attachAll(endpoint, files, options, uploading.signal)));
    };
    // Check the login now too, because the post may wait for hours, until the user has signed in again.
    const typedText = files.length > 0 ? undefined : typedTextOf(body, replyTo !== undefined);
    const admission = internalsOf(endpoint).login?.guard(async () => undefined, typedText, signal);
    // Take a place in the conversation's queue before uploading, so that a later post cannot be certified first. If
    // one file fails, stop retrying the others.
    await Promise.all([waitForTurn(address, signal), admission, upload()]).finally(() => uploading.abort());
    await abortable(checkCanPost(), signal);
    if (beforeStoring) await abortable(beforeStoring(), signal);
    const recalled = await abortable(recalling, signal);
    const context = buildPostContext({ ...rows, ...recalled });
    const at = await endpoint.checkedNow();
    signal?.throwIfAborted();
    const post = withContext(body, { at, ...context, ...(replyTo && { replyTo: replyTo.hash }) });
    // Do not pass the signal: if the call rejected although the post had been stored, the user would send it twice.
    const sent = await endpoint.send(address, post, { until: "stored" });
    if (recalled.changed.length > 0 || recalled.absent.length > 0) await onDiscrepanciesReported(recalled);
    return sent;
  });
}
