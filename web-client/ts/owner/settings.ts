/**
 * The plain values to which an app's options are reduced when an endpoint opens. The engine may run in a worker, and
 * the original options cannot be posted to one.
 */
import type { Login } from "../deployment/login.js";
import type { SeedVault } from "../hosts/host.js";
import type { WasmSource } from "../wasm/source.js";

/** An endpoint's validated options, in a form that can be posted to a worker. */
export interface EndpointSettings extends Partial<Login> {
  readonly url: string;
  /**
   * The agent's name. For a device, this is the placeholder `u-new` until the engine is running and can report the name
   * that the Registry assigned.
   */
  readonly name: string;
  /** `url` in the form in which the store records it. */
  readonly address: string;
  readonly confirmAddress: boolean;
  readonly verifyAll: boolean;
  /**
   * Whether a page wants to show the store's contents before verification has finished, as requested by the
   * `onReadable` option.
   */
  readonly readsEarly?: boolean;
  /** The Registry's expected key, as returned by `encodeRegistryKey`. */
  readonly registryKey: string | undefined;
  /** The fingerprint of `registryKey`. */
  readonly fingerprint: string | undefined;
  readonly admissionToken: string | undefined;
  readonly store: string;
  /** Whether other tabs may use the store at the same time, as set by the `share` option. */
  readonly isShared: boolean;
  /**
   * The engine's policy: which invitations it admits, its storage quotas, and whether the agent sleeps until a webhook
   * wakes it.
   */
  readonly policy: AdmissionPolicy;
  /**
   * Whether the endpoint was opened with `newDevices: "ask"`. It applies to this tab's calls, whichever tab runs them.
   */
  readonly asksAboutNewDevices: boolean;
  /** Whether the store is the in-memory snapshot of an endpoint that was opened with `readOnly`. */
  readonly isReadOnly: boolean;
  readonly wasm: WasmSource | undefined;
}

/** The options that the wasm module reads. */
export interface CoreOptions extends EndpointSettings {
  readonly vault: SeedVault;
}

/** The admission and storage options that the engine needs, as read by `src/endpoint/resource_policy.rs`. */
export interface AdmissionPolicy {
  readonly admitsAll: boolean;
  /** Whether the `accept` option is a function. */
  readonly hasRule: boolean;
  readonly knownBytes: number | undefined;
  readonly strangerBytes: number | undefined;
  readonly allStrangersBytes: number | undefined;
  readonly sleeps: boolean;
}
