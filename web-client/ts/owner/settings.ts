/** The engine may run in a worker, which cannot be sent an app's options as they are. Opening reduces them to these plain values. */
import type { Login } from "../deployment/login.js";
import type { SeedVault } from "../hosts/host.js";
import type { WasmSource } from "../wasm/source.js";

/** The checked options of an endpoint. They can be posted to a worker. */
export interface EndpointSettings extends Partial<Login> {
  readonly url: string;
  /** For a device this is the placeholder `u-new`, until the engine runs and can tell the name that the Registry gave it. */
  readonly name: string;
  /** `url` as the store records it. */
  readonly address: string;
  readonly confirmAddress: boolean;
  readonly verifyAll: boolean;
  /** Whether a page waits to show the store before its check has ended: the option `onReadable`. */
  readonly readsEarly?: boolean;
  /** The result of `encodeRegistryKey`. */
  readonly registryKey: string | undefined;
  /** The fingerprint of that key. */
  readonly fingerprint: string | undefined;
  readonly admissionToken: string | undefined;
  readonly store: string;
  /** Whether other tabs may use the store at the same time: the option `share`. */
  readonly isShared: boolean;
  /** Which invitations the engine admits, its storage quotas, and whether the agent sleeps. */
  readonly policy: Policy;
  /** Only the tab reads this. */
  readonly asksAboutNewDevices?: boolean;
  readonly wasm: WasmSource | undefined;
}

/** The options that the wasm module reads. */
export interface CoreOptions extends EndpointSettings {
  readonly vault: SeedVault;
}

/** The part of the options that the engine needs; `src/endpoint/policy.rs` reads it. */
export interface Policy {
  readonly admitsAll: boolean;
  /** Whether `accept` is a function. */
  readonly hasRule: boolean;
  readonly knownBytes: number | undefined;
  readonly strangerBytes: number | undefined;
  readonly allStrangersBytes: number | undefined;
  readonly sleeps: boolean;
}
