// The ways in which a chain node fails. Each is a `manner` for the `Proxy` of evm.mjs.

/** @import { Call, Manner } from "./evm.mjs" */
import { HANG } from "./evm.mjs";

/** @param {Call} call */
const isBlock = ({ method }) => method === "eth_getBlockByNumber";
/** @param {Call} call */
export const isCall = ({ method }) => method === "eth_call";
/** @param {string} hex */
const incrementHex = (hex) => `0x${(BigInt(hex) + 1n).toString(16)}`;
/** @param {(call: Call) => boolean} applies @param {Manner} faulty @returns {Manner} */
export const faultyWhen = (applies, faulty) => async (call, honest, nodeUrl) =>
  applies(call) ? faulty(call, honest, nodeUrl) : { body: await honest() };

/** @type {Record<string, Manner>} Node failures. None of them may count as a verdict on the signature. */
export const FAULTS = {
  "does not answer": () => HANG,
  "answers with HTTP status 500": () => ({ status: 500, body: "{}" }),
  "wants to be paid": async (_, honest) => ({ status: 402, body: await honest() }),
  "sends elsewhere": (_call, _honest, nodeUrl) => ({ status: 307, headers: { location: nodeUrl }, body: "" }),
  "answers with a page": () => ({ body: "<html>it works</html>" }),
  "answers with nothing": () => ({ body: "" }),
  "answers with too much": async (_, honest) => ({
    body: JSON.stringify({ ...(await honest()), padding: "x".repeat(5_000_000) }),
  }),
  "answers another request": async (_, honest) => ({ body: { ...(await honest()), id: 2 } }),
  "fails at every call": faultyWhen(isCall, ({ id }) => ({
    body: { id, error: { code: 3, message: "execution reverted" } },
  })),
  "lacks the block": faultyWhen(isBlock, ({ id }) => ({ body: { id, result: null } })),
  "answers about a later block": faultyWhen(isBlock, async (_, honest) => {
    const { id, result } = await honest();
    return { body: { id, result: { ...result, number: incrementHex(result.number) } } };
  }),
  "is on another chain": faultyWhen(isCall, async (_, honest) => {
    const { id, result } = await honest();
    return { body: { id, result: incrementHex(result) } };
  }),
  "answers with nothing from the call": faultyWhen(isCall, ({ id }) => ({ body: { id, result: "0x" } })),
  "answers with a bare yes": faultyWhen(isCall, ({ id }) => ({ body: { id, result: "0x01" } })),
  "forgot the state of the block": faultyWhen(isCall, ({ id }) => ({
    body: { id, error: { code: -32000, message: "missing trie node" } },
  })),
};

/** A node whose latest block is two hours old. */
export const stuck = faultyWhen(
  (call) => isBlock(call) && call.params[0] === "latest",
  async (call, honest) => ({ body: await honest({ ...call, params: ["0x0", false] }) }),
);
