/**
 * Sends a post from a view. Adds a *context* with the time and the posts that the author had been shown, because a
 * "yes" is only evidence together with what it replies to. The post and its encrypted files are then stored in the
 * outbox, without the network.
 */
import type { Row } from "../conversations/rules/types.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { typedTextOf } from "../endpoint/login/rules/typed_text.js";
import { newPostId } from "../endpoint/posts/sending.js";
import { toSealedFile } from "../files/rules/file_records.js";
import type { PostPlace } from "../outbox/find_own_post.js";
import type { OutboxAnswer } from "../outbox/outbox.js";
import type { ValueEntry } from "../owner/key_value_row_store.js";
import { CONTENT_BYTES_MAX, encodeContent } from "../rules/content/encode.js";
import { parseContent } from "../rules/content/parse.js";
import { withContext } from "../rules/content/post_context.js";
import { readFiles, withoutContext } from "../rules/content/read.js";
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import type { Address, Content, ContentPart, HistoryEntry } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { Deferred } from "../rules/util/deferred.js";
import { createOptionCheck } from "../rules/util/options.js";
import { isBlob } from "../rules/util/type_guards.js";
import { whenSettled } from "../rules/util/when_settled.js";
import { removeLocations } from "./remove_locations.js";
import { buildPostContext, lastCertifiedBeforeGap, type PostContextInputs } from "./rules/post_context.js";
import type { ShownPostDiscrepancies } from "./rules/shown_post_log.js";
import type { ConversationSendOptions, LocationChoice, QueuedPost } from "./types.js";

const checkOptions = /* @__PURE__ */ createOptionCheck<ConversationSendOptions>({
  files: true,
  location: true,
  replyTo: true,
  shown: true,
  reachedUpTo: true,
  commitWithDraft: true,
  signal: true,
  onProgress: true,
});

const LOCATION_CHOICES: readonly LocationChoice[] = ["remove", "remove-if-possible", "keep"];

function checkSendOptions(options: ConversationSendOptions): void {
  checkOptions(options);
  const { files, shown = [], replyTo, location = "remove", onProgress } = options;
  if (isBlob(files)) throw invalidOptionsError("`files` must be an array, such as `[file]`");
  if (!Array.isArray(shown)) throw invalidOptionsError("`shown` must be an array of rows");
  if (replyTo && replyTo.hash === undefined) throw invalidOptionsError("`replyTo` must be a row, not its hash");
  if (replyTo?.outbox) throw invalidOptionsError("`replyTo` is still in the outbox, so it has no hash to cite yet");
  if (!LOCATION_CHOICES.includes(location))
    throw invalidOptionsError(`\`location\` must be one of: ${LOCATION_CHOICES.join(", ")}`);
  if (onProgress !== undefined && typeof onProgress !== "function")
    throw invalidOptionsError("`onProgress` is not a function");
}

/** Returns the content parts that the app passed, minus any context part, because the view writes its own. */
function parseBody(content: string | Content, hasFiles: boolean): Content {
  const parts = content === "" && hasFiles ? [] : parseContent(content);
  const body = withoutContext(parts);
  if (body.length > 0 || hasFiles) return body;
  throw new ConclaveError("content-invalid", "a post needs at least one part or file");
}

/** Serialises a post. The engine would reject an oversized one only after its files had been uploaded. */
function encodePost(post: Content): string {
  const json = encodeContent(post);
  if (new TextEncoder().encode(json).length <= CONTENT_BYTES_MAX) return json;
  throw new ConclaveError("content-invalid", `the content is larger than ${CONTENT_BYTES_MAX} bytes`);
}

/** Removes the locations from a post's files, and encrypts and stores them. Adds each one's part to `attached`. */
async function storeFiles(
  endpoint: Endpoint,
  originals: readonly Blob[],
  { location = "remove", onProgress, signal }: ConversationSendOptions,
  attached: ContentPart[],
): Promise<void> {
  const files = await abortable(removeLocations(originals, location), signal);
  let bytes = 0;
  // One at a time, because each file is read into memory.
  for (const file of files) {
    signal?.throwIfAborted();
    attached.push(await internalsOf(endpoint).files.storeForOutbox(file));
    onProgress?.({ bytes: (bytes += file.size), total: files.reduce((total, { size }) => total + size, 0) });
  }
}

/**
 * The information that a view needs, in addition to its rows, to write a post's context (the record of which posts its
 * author had been shown).
 */
export type ShownPostState = Pick<
  PostContextInputs,
  "changed" | "absent" | "setAside" | "awaitsFirstPost" | "lastRead"
>;

/** The state and callbacks that `sendPost` needs from the view. */
interface SendDependencies {
  readonly endpoint: Endpoint;
  readonly address: Address;
  /** Rejects if the view's address is not one that this device can post to. */
  readonly prepareToPost: () => Promise<void>;
  /** The rows that count as shown to the author, unless the `shown` option overrides them. */
  readonly lastShown: readonly Row[];
  /**
   * The posts just before the first row, which the view has loaded from the store but does not display. See
   * `LoadedConversation.earlier`.
   */
  readonly earlier: readonly HistoryEntry[];
  readonly loadShownState: (shown: readonly Row[]) => Promise<ShownPostState>;
  /**
   * Called after the engine has stored a post whose context reports discrepancies (previously shown posts that
   * have changed or disappeared). Must not reject.
   */
  readonly onDiscrepanciesReported: (discrepancies: ShownPostDiscrepancies) => Promise<void>;
}

/** Takes a post that was refused at once out of the outbox again, and throws the reason. */
async function withdrawIfRefused(endpoint: Endpoint, post: PostPlace, { refusal }: OutboxAnswer): Promise<void> {
  if (refusal === undefined) return;
  const removing = internalsOf(endpoint).client.call("removeUnsent", [post, undefined]);
  // Expected: the endpoint has ended, or the post has left after all. It is still stored, so the send has succeeded.
  const isRemoved = await removing.then(
    () => true,
    () => false,
  );
  if (isRemoved) throw new ConclaveError(refusal.code, refusal.message);
}

/** Stores a post with its files and its context. Implements `ConversationActions.send`. */
export function sendPost(
  { endpoint, address, prepareToPost, lastShown, earlier, loadShownState, onDiscrepanciesReported }: SendDependencies,
  content: string | Content,
  options: ConversationSendOptions,
): Promise<QueuedPost> {
  const { client, pendingSends, login, activity, events, log } = internalsOf(endpoint);
  return pendingSends.runWithPreparation(async (turn) => {
    checkSendOptions(options);
    const { shown = lastShown, commitWithDraft, replyTo, signal } = options;
    const files = Array.from(options.files ?? []);
    const body = parseBody(content, files.length > 0);
    const rows = { own: endpoint.address, reached: [...shown], present: lastShown, earlier };
    const reachedUpTo = options.reachedUpTo ?? lastCertifiedBeforeGap(shown);
    const entryState = login?.admitPost(files.length > 0 ? undefined : typedTextOf(body, replyTo !== undefined));
    const attached: ContentPart[] = [];
    const storing = storeFiles(endpoint, files, options, attached);
    const prepare = async () => {
      // Take a place in the conversation's queue now, so that a later post without files cannot be stored earlier.
      const steps = [loadShownState(lastShown), turn.waitIn(address, signal), prepareToPost(), storing] as const;
      const [recalled] = await abortable(Promise.all(steps), signal);
      if (replyTo && recalled.setAside.has(replyTo.hash)) throw invalidOptionsError("`replyTo` has been set aside");
      const context = buildPostContext({ ...rows, reachedUpTo: options.reachedUpTo, ...recalled });
      const at = await endpoint.checkedNow();
      signal?.throwIfAborted();
      const post = withContext([...body, ...attached], { at, ...context, ...(replyTo && { replyTo: replyTo.hash }) });
      return { recalled, json: encodePost(post) };
    };
    const postId = newPostId();
    const add = (json: string, draft?: ValueEntry): Promise<OutboxAnswer> => {
      const uploads = readFiles(attached).map(toSealedFile);
      const state = entryState?.() ?? { kind: "queued" };
      const entry = { postId, address, content: json, uploads, reachedUpTo, state };
      activity?.onSend();
      // Do not pass the signal: if the call rejected although the post had been stored, the user would send it twice.
      const adding = client.call("addUnsent", [entry, { draft, awaitsAnswer: commitWithDraft === undefined }]);
      turn.pass();
      return adding;
    };
    let stopWaiting = (): void => undefined;
    try {
      const { recalled, json } = await prepare();
      // A post that is removed from the outbox reports nothing, so the discrepancies stand until the engine has it.
      const taken = new Deferred();
      const hasDiscrepancies = recalled.changed.length > 0 || recalled.absent.length > 0;
      if (hasDiscrepancies)
        stopWaiting = events.listen((event) => event.kind === "post" && event.postId === postId && taken.resolve());
      const reporting = taken.promise.then(() => (stopWaiting(), onDiscrepanciesReported(recalled)));
      const answer = await (commitWithDraft?.((draft) => add(json, draft)) ?? add(json));
      await withdrawIfRefused(endpoint, { address, postId }, answer);
      if (hasDiscrepancies && answer.hash !== undefined) await (taken.resolve(), reporting);
      return { postId, hash: answer.hash };
    } catch (error) {
      stopWaiting();
      const release = () => client.call("deleteUnusedFiles", [readFiles(attached).map(({ digest }) => digest)]);
      if (files.length > 0)
        whenSettled(storing).then(release).catch(log.failureHandler("deleting the files of a post"));
      throw error;
    }
  });
}
