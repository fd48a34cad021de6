/** Fetches a user's *sealing key* from the deployment, and keeps it in the store for the next sign-out. */
import { defineRpc } from "../../backend/calls.js";
import type { Connection } from "../../backend/transport/connection.js";
import { RegistryService } from "../../backend/transport/protobuf.js";
import { fetchRegistryKey } from "../../deployment/deployment.js";
import { callAsUser, isNoLogin, type Login } from "../../deployment/login.js";
import { ConclaveError, signedOutError } from "../../rules/errors.js";
import { toBase64url } from "../../rules/util/base64url.js";
import type { Bytes } from "../../rules/util/bytes.js";
import { backoffMs } from "../../rules/util/time.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import { sleep } from "../../time/timer.js";

const GET_SEALING_KEY = defineRpc(RegistryService.method.getSealingKey, (response) => response);
const KEY_BYTES = 32;
const RETRY_MS = { first: 2_000, longest: 60_000 };

/**
 * Fetches the sealing key of `login`.
 *
 * @throws {@link ConclaveError} `unauthenticated` if somebody else is logged in, or the failure of the call.
 */
export async function fetchSealingKey(connection: Connection, login: Login, signal?: AbortSignal): Promise<Bytes> {
  const { key, principalId } = await callAsUser(connection, GET_SEALING_KEY, signal);
  if (principalId !== login.principalId) throw signedOutError();
  if (key.length !== KEY_BYTES) throw new ConclaveError("unknown", "the deployment's sealing key is malformed");
  return key as Bytes;
}

/** Fetches and stores the sealing key in the background of one open endpoint, and retries until that succeeds. */
export class SealingKeyKeeper {
  readonly #connection: Connection;
  readonly #login: Login;
  readonly #client: EndpointClient;
  readonly #closed = new AbortController();

  /** `isChecked` is whether the deployment has just shown the Registry key that the store trusts. */
  constructor(connection: Connection, login: Login, client: EndpointClient, isChecked: boolean) {
    this.#connection = connection;
    this.#login = login;
    this.#client = client;
    void client.closed.then(() => this.#closed.abort());
    void this.#storeEventually(isChecked);
  }

  /**
   * Makes one more attempt, even if a key is stored, because a restore may have replaced it since. Call it before the
   * login ends.
   */
  async refresh(): Promise<void> {
    await this.#store(false);
  }

  async #storeEventually(isChecked: boolean): Promise<void> {
    const { signal } = this.#closed;
    for (let failures = 0; !signal.aborted && !(await this.#store(isChecked && failures === 0)); )
      await sleep(backoffMs(RETRY_MS, ++failures), signal);
  }

  /** Resolves with whether the key is stored. */
  async #store(isChecked: boolean): Promise<boolean> {
    const { signal } = this.#closed;
    try {
      const [key, registryKey] = await Promise.all([
        fetchSealingKey(this.#connection, this.#login, signal),
        isChecked ? undefined : fetchRegistryKey(this.#connection),
      ]);
      // Another deployment at the same address has another key, which must not replace the one that this store needs.
      if (registryKey !== undefined) await this.#client.call("checkRegistryKey", [registryKey]);
      else if (!isChecked) return false;
      await this.#client.call("storeSealingKey", [toBase64url(key), this.#login.principalId]);
      return true;
    } catch (thrown) {
      if (!signal.aborted && !isNoLogin(thrown)) this.#connection.log.logFailure("fetching the sealing key", thrown);
      return false;
    }
  }
}
