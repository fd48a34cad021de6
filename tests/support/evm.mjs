// Runs a real EVM node, deploys wallet contracts on it, and provides a proxy that injects faults.

/** @import { ChildProcess } from "node:child_process" */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import { createRequire } from "node:module";
import path from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { listen } from "./listen.mjs";
import { DEFAULT_DEADLINE_MS, until } from "./until.mjs";

/** @typedef {{ id: number, method: string, params: unknown[] }} Call A JSON-RPC request. */
/** @typedef {{ id: number, result: any }} Reply A JSON-RPC response. The type of `result` depends on the method. */
/** @typedef {{ status?: number, headers?: Record<string, string>, body: unknown } | typeof HANG} Answer */
/**
 * A handler that responds in place of the node. `honest` forwards the call, or a modified one, to the real node.
 * @typedef {(call: Call, honest: (changed?: Call) => Promise<Reply>, nodeUrl: string) => Answer | Promise<Answer>}
 *   Manner
 */

const require = createRequire(import.meta.url);

/** The id of the test node's chain. */
export const CHAIN_ID = 31337;

/** A factory that calls CREATE2 with the given salt and creation code. It is preinstalled on the node. */
export const FACTORY = "0x4e59b44847b379578588920ca78fbf26c0b4956c";

/** The magic suffix that marks an ERC-6492 signature. */
const WRAPPER_MAGIC = "6492".repeat(16);

/** @param {string} hex */
const stripHexPrefix = (hex) => (hex.startsWith("0x") ? hex.slice(2) : hex);
/** @param {string} hex */
const abiWord = (hex) => stripHexPrefix(hex).padStart(64, "0");
/** @param {string} hex */
const rightPadded = (hex) => stripHexPrefix(hex).padEnd(Math.ceil(stripHexPrefix(hex).length / 64) * 64, "0");
/** @param {string} hex */
const abiLength = (hex) => abiWord((stripHexPrefix(hex).length / 2).toString(16));

/**
 * Decodes a hexadecimal string, with or without a `0x` prefix.
 * @param {string} hex
 */
export function bytes(hex) {
  return new Uint8Array(Buffer.from(stripHexPrefix(hex), "hex"));
}

/** @param {Uint8Array} array */
function toHex(array) {
  return `0x${Buffer.from(array).toString("hex")}`;
}

/** Returns a random 32-byte hash to sign. */
export function randomHash() {
  return toHex(randomBytes(32));
}

/**
 * Builds an ERC-6492 signature from the call that deploys or prepares a wallet, and the wallet's signature.
 * @param {string} factory @param {string} message @param {string} signature
 */
export function erc6492Signature(factory, message, signature) {
  const messageTail = abiLength(message) + rightPadded(message);
  const second = 96 + messageTail.length / 2;
  const head = abiWord(factory) + abiWord((96).toString(16)) + abiWord(second.toString(16));
  return `0x${head}${messageTail}${abiLength(signature)}${rightPadded(signature)}${WRAPPER_MAGIC}`;
}

/** Compiles wallets.sol, and returns each contract's creation code, keyed by contract name. */
export function compileWallets() {
  const file = new URL("wallets.sol", import.meta.url);
  const compiled = JSON.parse(
    require("solc").compile(
      JSON.stringify({
        language: "Solidity",
        sources: { "wallets.sol": { content: fs.readFileSync(file, "utf8") } },
        settings: {
          evmVersion: "paris",
          optimizer: { enabled: true },
          outputSelection: { "*": { "*": ["evm.bytecode.object"] } },
        },
      }),
    ),
  );
  /** @type {{ severity: string, formattedMessage: string }[]} */
  const messages = compiled.errors ?? [];
  const errors = messages.filter(({ severity }) => severity === "error");
  if (errors.length > 0) throw new Error(errors.map(({ formattedMessage }) => formattedMessage).join("\n"));
  const contracts = Object.entries(compiled.contracts["wallets.sol"]);
  return Object.fromEntries(contracts.map(([name, { evm }]) => [name, `0x${evm.bytecode.object}`]));
}

function anvilPath() {
  const architecture = process.arch === "x64" ? "amd64" : process.arch;
  const root = fileURLToPath(new URL("../../node_modules/@foundry-rs/", import.meta.url));
  return path.join(root, `anvil-${process.platform}-${architecture}`, "bin/anvil");
}

/** A local single-node EVM chain. */
export class Evm {
  #process;
  url = "";
  /** @type {string[]} The addresses of the accounts that the node can sign for. */
  accounts = [];

  /** @param {ChildProcess} node */
  constructor(node) {
    this.#process = node;
  }

  /**
   * Starts a node and waits until it is ready. The first block is `ageSeconds` old, and the second is mined at the
   * current time.
   */
  static async start({ ageSeconds = 7200 } = {}) {
    const now = Math.floor(Date.now() / 1000);
    const flags = [
      "--host",
      "127.0.0.1",
      "--port",
      "0",
      "--chain-id",
      String(CHAIN_ID),
      "--timestamp",
      String(now - ageSeconds),
    ];
    const node = spawn(anvilPath(), flags, { stdio: ["ignore", "pipe", "ignore"] });
    const evm = new Evm(node);
    const lines = createInterface({ input: node.stdout });
    lines.on("line", (line) => {
      const match = /Listening on (127\.0\.0\.1:\d+)/.exec(line);
      if (match) evm.url = `http://${match[1]}`;
    });
    await until("the EVM node to listen", () => evm.url !== "" || node.exitCode !== null, 2 * DEFAULT_DEADLINE_MS);
    if (evm.url === "") throw new Error("the EVM node ended before it listened");
    evm.accounts = await evm.rpc("eth_accounts");
    await evm.rpc("evm_setTime", Math.floor(Date.now() / 1000));
    await evm.mine();
    return evm;
  }

  async stop() {
    const ended = new Promise((resolve) => this.#process.once("exit", resolve));
    if (this.#process.exitCode === null && this.#process.signalCode === null) {
      this.#process.kill("SIGKILL");
      await ended;
    }
  }

  /** @param {string} method @param {...unknown} params */
  async rpc(method, ...params) {
    const response = await fetch(this.url, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }),
    });
    const { result, error } = await response.json();
    if (error) throw new Error(`${method}: ${error.message}`);
    return result;
  }

  /** @param {string} hex @returns {Promise<string>} */
  keccak(hex) {
    return this.rpc("web3_sha3", hex);
  }

  /** Returns the number of the latest block. */
  async head() {
    return BigInt(await this.rpc("eth_blockNumber"));
  }

  async mine(blocks = 1) {
    await this.rpc("anvil_mine", `0x${blocks.toString(16)}`);
  }

  /**
   * Sends a transaction and resolves with its receipt once it is in a block.
   * @param {{ to?: string, data: string }} transaction
   */
  async send(transaction) {
    const hash = await this.rpc("eth_sendTransaction", { from: this.accounts[0], ...transaction });
    const receipt = await until("a receipt", () => this.rpc("eth_getTransactionReceipt", hash));
    if (receipt.status !== "0x1") throw new Error("the transaction failed");
    return receipt;
  }

  /**
   * Deploys a contract and resolves with its address. If `owner` is given, it is passed to the constructor.
   * @param {string} code @param {string} [owner] @returns {Promise<string>}
   */
  async create(code, owner) {
    const { contractAddress } = await this.send({ data: code + (owner ? abiWord(owner) : "") });
    return contractAddress.toLowerCase();
  }

  /**
   * Returns the calldata (`message`) that makes `FACTORY` deploy a contract, and the `address` that the contract will
   * have.
   * @param {string} code @param {string} [owner]
   */
  async counterfactual(code, owner, salt = randomHash()) {
    const creation = code + (owner ? abiWord(owner) : "");
    const hash = await this.keccak(creation);
    const address = await this.keccak(`0xff${stripHexPrefix(FACTORY)}${stripHexPrefix(salt)}${stripHexPrefix(hash)}`);
    return { address: `0x${address.slice(-40)}`, message: salt + stripHexPrefix(creation) };
  }

  /**
   * Encodes the calldata for a call to the function `signature`, with `words` as its arguments.
   * @param {string} signature @param {...string} words
   */
  async message(signature, ...words) {
    const selector = (await this.keccak(toHex(Buffer.from(signature)))).slice(0, 10);
    return selector + words.map(abiWord).join("");
  }

  /**
   * Signs `text` as an Ethereum personal message with the key of `account`, and returns the hash and the signature.
   * @param {string} account
   */
  async sign(account, text = randomBytes(16).toString("hex")) {
    const message = Buffer.from(text);
    const prefix = Buffer.from(`\u0019Ethereum Signed Message:\n${message.length}`);
    const hash = await this.keccak(toHex(Buffer.concat([prefix, message])));
    const signature = await this.rpc("eth_sign", account, toHex(message));
    return { hash, signature };
  }
}

/** A proxy in front of an EVM node. It forwards every call unchanged unless `manner` is set. */
export class Proxy {
  url = "";
  #server = http.createServer((request, response) => this.#respond(request, response));
  #target = "";
  /** @type {Set<http.ServerResponse>} */
  #waiting = new Set();

  /**
   * An optional handler that responds in place of the node. It receives the request, a function that forwards it to the
   * real node, and the node's URL.
   * @type {Manner | undefined}
   */
  manner = undefined;

  /** @type {Record<string, number>} The number of calls received for each method. */
  asked = {};

  /** @param {string} target */
  static async start(target) {
    const proxy = new Proxy();
    proxy.#target = target;
    proxy.url = await listen(proxy.#server);
    return proxy;
  }

  async stop() {
    for (const response of this.#waiting) response.destroy();
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  /** @param {http.IncomingMessage} request @param {http.ServerResponse} response */
  async #respond(request, response) {
    const chunks = [];
    for await (const chunk of request) chunks.push(chunk);
    /** @type {Call} */
    const call = JSON.parse(Buffer.concat(chunks).toString());
    this.asked[call.method] = (this.asked[call.method] ?? 0) + 1;
    const honest = async (changed = call) => {
      const answered = await fetch(this.#target, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(changed),
      });
      return answered.json();
    };
    /** @type {Answer} */
    const answer = this.manner ? await this.manner(call, honest, this.#target) : { body: await honest() };
    if (answer === HANG) {
      this.#waiting.add(response);
      return;
    }
    const { status = 200, headers = {}, body } = answer;
    response.writeHead(status, { "content-type": "application/json", ...headers });
    response.end(typeof body === "string" ? body : JSON.stringify(body));
  }
}

/** A value that a `manner` handler can return to leave the request unanswered. */
export const HANG = Symbol("hang");
