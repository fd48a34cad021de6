// Two clients built with XMTP's Node SDK talk through the bridge, following the SDK's quick start. See docs/xmtp.md.
import { Client, IdentifierKind, isText, type Signer } from "@xmtp/node-sdk";
import { getBytes, Wallet } from "ethers";

const [apiUrl = "http://127.0.0.1:5556"] = process.argv.slice(2);

/** Registers an inbox for a new wallet. A real app would keep the wallet and give the client a database file. */
function register() {
  const wallet = Wallet.createRandom();
  const signer: Signer = {
    type: "EOA",
    getIdentifier: () => ({ identifier: wallet.address.toLowerCase(), identifierKind: IdentifierKind.Ethereum }),
    signMessage: async (message) => getBytes(await wallet.signMessage(message)),
  };
  return Client.create(signer, { env: "local", apiUrl, historySyncUrl: null, dbPath: null });
}

const alice = await register();
const bob = await register();
const group = await alice.conversations.createGroup([bob.inboxId]);

const messages = await bob.conversations.streamAllMessages();
await group.sendText("Hello, Bob");
for await (const message of messages) {
  if (!isText(message)) continue;
  console.log(`Bob received: ${message.content}`);
  break;
}
await Promise.all([alice.close(), bob.close()]);
