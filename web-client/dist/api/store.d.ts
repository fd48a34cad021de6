import type { Credential } from "../transport/credential.js";
import type { HttpOptions } from "../transport/http_options.js";
import type { EndpointOptions } from "../types.js";
/**
 * Selects a store: by `url` and `name`, by `url` and `user`, by `storageName`, or by its file. With only `url`, it is the store of
 * the user who is logged in. A store in memory needs both `store` and `url`.
 */
export type StoreOptions = Pick<EndpointOptions, "wasm" | "confirmAddress"> &
  (
    | (HttpOptions &
        Pick<EndpointOptions, "name" | "user"> & {
          readonly url: string | URL;
          readonly credential?: Credential;
          readonly storageName?: undefined;
        })
    | {
        readonly storageName: string;
      }
    | {
        readonly store: string | URL;
      }
  );
/** What opening a store would do. */
export type StoreInspection =
  /** Create the store, because it does not exist. */
  | "create"
  /** Open it as it is. */
  | "reopen"
  /** Back it up and migrate it to this release's layout. */
  | "migrate"
  /** Fail with this code and leave the store unchanged. */
  | "newer-schema"
  | "pre-reset"
  | "incompatible"
  | "moved"
  | "store-evicted"
  | "store-rolled-back";
/** One agent's store, which need not exist. */
export interface Store {
  /** Reports what opening would do. Writes nothing, and takes no lock. */
  inspect(): Promise<StoreInspection>;
  /** Puts back the backup from before a failed migration. */
  restore(): Promise<void>;
  /** Deletes the store, its backup, its kept files and its key. */
  reset(): Promise<void>;
  /** Makes the file of an agent that has moved. */
  moveFile(passphrase: string): Promise<Blob>;
}
/** The store that a caller's options select. Each method finds it anew, which may need a call to the deployment. */
export declare class SelectedStore implements Store {
  #private;
  constructor(options: StoreOptions);
  inspect(): Promise<StoreInspection>;
  restore(): Promise<void>;
  reset(): Promise<void>;
  moveFile(passphrase: string): Promise<Blob>;
}
