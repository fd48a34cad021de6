// Simulated failures of a blockchain node. Each one is a `manner` handler for the `Proxy` in evm.mjs.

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

/**
 * @type {Record<string, Manner>} Node failures. The backend must not conclude from any of them that a signature is
 *   valid or invalid.
 */
export const FAULTS = {
  "does not answer": () => HANG,
  "answers with HTTP status 500": () => ({ status: 500, body: "{}" }),
  "answers with HTTP status 402": async (_, honest) => ({ status: 402, body: await honest() }),
  "answers with a redirect": (_call, _honest, nodeUrl) => ({ status: 307, headers: { location: nodeUrl }, body: "" }),
  "answers with an HTML page": () => ({ body: "<html>it works</html>" }),
  "answers with an empty body": () => ({ body: "" }),
  "answers with an oversized body": async (_, honest) => ({
    body: JSON.stringify({ ...(await honest()), padding: "x".repeat(5_000_000) }),
  }),
  "answers with the wrong request id": async (_, honest) => ({ body: { ...(await honest()), id: 2 } }),
  "reverts every eth_call": faultyWhen(isCall, ({ id }) => ({
    body: { id, error: { code: 3, message: "execution reverted" } },
  })),
  "lacks the block": faultyWhen(isBlock, ({ id }) => ({ body: { id, result: null } })),
  "returns a later block than requested": faultyWhen(isBlock, async (_, honest) => {
    const { id, result } = await honest();
    return { body: { id, result: { ...result, number: incrementHex(result.number) } } };
  }),
  "is on another chain": faultyWhen(isCall, async (_, honest) => {
    const { id, result } = await honest();
    return { body: { id, result: incrementHex(result) } };
  }),
  "returns an empty eth_call result": faultyWhen(isCall, ({ id }) => ({ body: { id, result: "0x" } })),
  "returns only 0x01 from eth_call": faultyWhen(isCall, ({ id }) => ({ body: { id, result: "0x01" } })),
  "has pruned the block's state": faultyWhen(isCall, ({ id }) => ({
    body: { id, error: { code: -32000, message: "missing trie node" } },
  })),
};

/** Simulates a stalled node whose latest block is two hours old. */
export const stuck = faultyWhen(
  (call) => isBlock(call) && call.params[0] === "latest",
  async (call, honest) => ({ body: await honest({ ...call, params: ["0x0", false] }) }),
);
