/** A caller can declare a long body and send none of it. So a body counts as it arrives, and must keep arriving. */
import { ConclaveError } from "@conclave/client";
import { startTimer } from "@conclave/client/extension";

/** Each step of a body must arrive within this time, as in the backend. */
const STEP_MS = 60_000;
const STEP_BYTES = 1_048_576;

/**
 * Calls `read` with a stream of `body`, and `onPiece` with each piece's length and the total. An error of `onPiece` fails the stream.
 *
 * @throws `resource-exhausted` if the body is too slow.
 */
export async function readCounted<T>(
  body: ReadableStream<Uint8Array> | null,
  onPiece: (bytes: number, totalBytes: number) => void,
  read: (body: ReadableStream<Uint8Array>) => Promise<T>,
): Promise<T> {
  const reader = body?.getReader();
  let totalBytes = 0;
  let dueBytes = 0;
  let cancelTimer = (): void => {};
  const late = () => new ConclaveError("resource-exhausted", "the body arrives too slowly", { retryable: true });
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    if (totalBytes >= dueBytes) {
      dueBytes = totalBytes + STEP_BYTES;
      cancelTimer();
      cancelTimer = startTimer(() => controller.error(late()), STEP_MS);
    }
    const piece = (await reader?.read())?.value;
    if (piece === undefined) return controller.close();
    // This throws after the deadline, so that a late piece is not counted.
    controller.enqueue(piece);
    onPiece(piece.length, (totalBytes += piece.length));
  };
  try {
    return await read(new ReadableStream({ pull, cancel: () => reader?.cancel() }, { highWaterMark: 0 }));
  } finally {
    cancelTimer();
  }
}
