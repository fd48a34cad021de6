/**
 * Loose declarations of React would let any prop compile. This file fails then:
 * `tsc -p web-client/tsconfig.types.json`. It is never run.
 */
import { Chat } from "../../web-client/ts/react/chat/chat.js";

// @ts-expect-error: a handler is a function.
export const wrongHandler = <button onClick={42} />;

// @ts-expect-error: React cannot show a plain object.
export const wrongFooter = <Chat address="agent:shop" footer={{ text: "Hello" }} />;
