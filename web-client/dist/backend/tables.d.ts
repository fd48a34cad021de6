/** Describes the backend's messages as tables that map the field numbers in `proto/` to properties. */
import type { Table, Union } from "./wire.js";
/** `ClientEnvelope`. */
export declare const clientEnvelope: Union;
/** The field of `xmtp.mls.message_contents.PlaintextCommitLogEntry` that determines its topic. */
export declare const commitLogEntryGroup: Table;
/** A request that is a list of already encoded messages. Used by Publish and both identity RPCs. */
export declare const listRequest: Table;
export declare const publishResponse: Table;
export declare const publishError: Table;
/** `google.rpc.Status`. */
export declare const status: Table;
export declare const queryRequest: Table;
export declare const queryResponse: Table;
export declare const queryNewestRequest: Table;
export declare const queryNewestResponse: Table;
export declare const subscribeRequest: Union;
export declare const subscribeResponse: Union;
export declare const subscribeStaticRequest: Table;
export declare const subscribeStaticResponse: Union;
/** `GetInboxIdsRequest.Request`. */
export declare const identifier: Table;
export declare const getInboxIdsResponse: Table;
/** `VerifySmartContractWalletSignaturesRequest.Signature`. */
export declare const walletSignature: Table;
export declare const verifyResponse: Table;
export declare const getConfigurationRequest: Table;
export declare const getConfigurationResponse: Table;
