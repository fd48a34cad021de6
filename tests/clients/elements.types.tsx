/**
 * Checks that React's type declarations are strict enough to reject invalid props. If they are too loose,
 * `tsc -p web-client/tsconfig.types.json` fails on this file. The file is never run.
 */
import { Chat } from "../../web-client/ts/react/chat/chat.js";

// @ts-expect-error: an event handler must be a function.
export const wrongHandler = <button onClick={42} />;

// @ts-expect-error: React cannot render a plain object.
export const wrongFooter = <Chat address="agent:shop" footer={{ text: "Hello" }} />;
