/**
 * Implements `Endpoint.open`. It validates the options and finds the store, then either attaches to the *store owner*
 * (the tab that already runs the engine for that store) or becomes the owner itself.
 */
import { whenSettled } from "../../rules/util/when_settled.js";
import { createLog } from "../log.js";
import { loadCore } from "../../wasm/core.js";
import { ConclaveError, invalidOptionsError, signedOutError } from "../../rules/errors.js";
import { browser } from "../../hosts/browser/browser.js";
import type { StorageHost } from "../../hosts/host.js";
import { isPlatformHost, selectHost } from "../../hosts/select_host.js";
import type { OpeningListener, StoreReadable } from "../../owner/early_read_server.js";
import type { EndpointSettings } from "../../owner/settings.js";
import { engineSettingsFor, inProcessTabOptions } from "../../tabs/tab_options.js";
import { parseExpectedKey } from "../../rules/evidence/fingerprint.js";
import { storeDeletedError } from "../../tabs/call_errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import { TabClient } from "../../tabs/tab_client.js";
import { cleartextProblem } from "../../backend/transport/cleartext.js";
import { Connection, CONNECTION } from "../../backend/transport/connection.js";
import type { OpeningOptions } from "./open_options.js";
import type { AgentAddress, OpeningProgress } from "../../rules/types.js";
import { abortable, linkedController } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { unwrapProxy } from "../../rules/util/proxy.js";
import { prepareWorkerStarter } from "./worker_choice.js";
import {
  fetchRegistryKey,
  chooseStore,
  connectTo,
  type StoreChoice,
  normalizeDeploymentUrl,
} from "../../deployment/deployment.js";
import { findPageRejection } from "../../deployment/page_rejection.js";
import { parseLogin } from "../../deployment/login.js";
import { admitLogin } from "../login/admit_login.js";
import { LoginClient } from "../login/login_client.js";
import { LoginWatcher } from "../login/login_watcher.js";
import { encodeRegistryKey } from "../../rules/evidence/registry_key.js";
import { OpeningGate } from "./opening_gate.js";
import { applyInvitationOptions, parseAdmissionPolicy } from "./invitations.js";
import { ReadOnlyClient, readOnlyOptions } from "./read_only.js";
import { internalsOf } from "../internals.js";
import { pageWindow } from "../posts/unload_prompt.js";
import { finishSealing, unsealStore } from "../sealing/seal_store.js";
import { SealingKeyKeeper } from "../sealing/sealing_key.js";

// This runs on loading, because the page that follows a sign-out usually shows a sign-in form and opens nothing.
finishSealing();

/** The placeholder name that asks the Registry to generate a name for a new device. */
const NEW_DEVICE = "u-new";

/** The parts of `Endpoint` that `openEndpoint` uses. */
interface OpenedEndpoint {
  readonly name: string;
  readonly address: AgentAddress;
}

type EndpointFactory<Opened> = (
  host: StorageHost,
  settings: EndpointSettings,
  client: EndpointClient,
  connection: Connection,
  login?: LoginWatcher,
) => Opened;

/**
 * Implements `Endpoint.open`. `create` constructs the endpoint, and is called as soon as the store is readable or has
 * an owning tab, so that the endpoint misses no events.
 */
export async function openEndpoint<Opened extends OpenedEndpoint>(
  options: OpeningOptions<Opened>,
  create: EndpointFactory<Opened>,
): Promise<Opened> {
  if (typeof options !== "object" || options === null) throw invalidOptionsError("an options object is required");
  const { credential, readOnly = false } = options;
  if (typeof readOnly !== "boolean") throw invalidOptionsError("`readOnly` is not a boolean");
  const askedAt = Date.now();
  if (readOnly)
    return attachOrOwnStoreAndCleanUp(
      { ...(await readOnlyOptions(options, resolveConnection(options))), readOnly },
      (host, settings, client, connection) =>
        create(host, settings, new ReadOnlyClient(client, settings, askedAt), connection),
    );
  if (typeof credential !== "function") return attachOrOwnStoreAndCleanUp(options, create);
  // Capture the error thrown by `credential`. Otherwise it would reach the caller only as text, after passing through
  // the wasm module and possibly a worker.
  let cause: unknown;
  const captureCredentialError = async (): Promise<string | null> => {
    try {
      return await credential();
    } catch (thrown) {
      throw (cause = thrown);
    }
  };
  return attachOrOwnStoreAndCleanUp({ ...options, credential: captureCredentialError } as typeof options, create).catch(
    (thrown: unknown) => {
      if (!(thrown instanceof ConclaveError && thrown.code === "credential-failed")) throw thrown;
      throw new ConclaveError(thrown.code, thrown.message, { cause, retryable: true });
    },
  );
}

/**
 * Runs `attachOrOwnStore`, then terminates any preloaded worker that was never used, whether or not opening succeeded.
 */
async function attachOrOwnStoreAndCleanUp<Opened extends OpenedEndpoint>(
  options: OpeningOptions<Opened>,
  create: EndpointFactory<Opened>,
): Promise<Opened> {
  const opening = new AbortController();
  const connection = resolveConnection(options);
  try {
    return await attachOrOwnStore(options, connection, create, opening.signal);
  } catch (thrown) {
    throw findPageRejection(thrown, connection.url) ?? thrown;
  } finally {
    opening.abort();
  }
}

async function attachOrOwnStore<Opened extends OpenedEndpoint>(
  options: OpeningOptions<Opened>,
  unlogged: Connection,
  create: EndpointFactory<Opened>,
  openingEnded: AbortSignal,
): Promise<Opened> {
  const { name, user, logOut, newDevices = "accept", admissionToken, storageName, share, wasm } = options;
  const attempt = linkedController(options.signal, openingEnded);
  const { signal } = attempt;
  // The log is labelled with the agent's name or the user further down, because a device learns its user only from the
  // login.
  let log = createLog(options.logger);
  const phases = new Set<OpeningProgress["phase"]>();
  const offered = new Deferred<StoreReadable>();
  const onOpening: OpeningListener = (progress) => {
    if (progress.phase === "readable") return offered.resolve(progress);
    if (!phases.has(progress.phase)) log.debug("opening", { phase: progress.phase });
    phases.add(progress.phase);
    options.onOpening?.(progress);
  };
  const beforeLogin = unlogged.withLog(log);
  const { url } = beforeLogin;
  const registryKey = encodeRegistryKey(options.registryKey);
  const policy = parseAdmissionPolicy(options);
  for (const [option, value] of Object.entries({ name, admissionToken, storageName })) {
    if (typeof value !== "string" && value !== undefined) {
      throw invalidOptionsError(`\`${option}\` is not a string`);
    }
  }
  const problem = admissionToken !== undefined && cleartextProblem(new URL(url));
  if (problem) throw invalidOptionsError(`\`url\` ${problem}`);
  if (name !== undefined && user !== undefined) throw invalidOptionsError("pass either `name` or `user`, not both");
  const { verifyAll = false, onReadable } = options;
  if (typeof verifyAll !== "boolean") throw invalidOptionsError("`verifyAll` is not a boolean");
  for (const [option, value] of Object.entries({ onReadable, logOut })) {
    if (typeof value !== "function" && value !== undefined)
      throw invalidOptionsError(`\`${option}\` is not a function`);
  }
  if (newDevices !== "accept" && newDevices !== "ask")
    throw invalidOptionsError('`newDevices` must be "accept" or "ask"');
  signal.throwIfAborted();
  const [host, named] = selectHost(options);
  if (host !== browser && options.worker)
    throw invalidOptionsError(
      "`worker` is only supported in browsers: open the endpoint in your own worker thread instead",
    );
  // Not awaited, because some browsers prompt the user.
  void requestPersistence();
  const startWorker = host === browser ? prepareWorkerStarter(options, onOpening, openingEnded) : undefined;
  // Preload the wasm module, which is also needed if this tab takes over the store later. A load failure is reported
  // when the module is needed.
  if (startWorker === undefined && isPlatformHost(host)) void whenSettled(loadCore(wasm));
  const admitted = name === undefined && !options.readOnly ? await admitLogin(beforeLogin, options) : undefined;
  const login = name === undefined ? (admitted?.login ?? (await parseLogin(user))) : undefined;
  log = log.child(login?.user ?? String(name));
  const connection = beforeLogin.withLog(log);
  // The user or named agent that the store belongs to, not to be confused with the owning tab, which runs the engine.
  const owner = login?.principalId ?? String(name);
  const choice: StoreChoice =
    named === undefined
      ? await abortable(chooseStore(host, connection, owner, options.signal), signal)
      : { store: named };
  const { store } = choice;
  const settings: EndpointSettings = {
    url,
    name: name ?? NEW_DEVICE,
    ...login,
    registryKey,
    fingerprint: registryKey && (await parseExpectedKey(registryKey)).fingerprint,
    address: normalizeDeploymentUrl(url),
    confirmAddress: options.confirmAddress === true,
    verifyAll,
    readsEarly: onReadable !== undefined,
    admissionToken,
    store,
    isShared: share !== false,
    policy,
    asksAboutNewDevices: newDevices === "ask",
    isReadOnly: options.readOnly === true,
    wasm,
  };
  onOpening({ phase: "waiting-for-store" });
  const watcher = admitted && new LoginWatcher(connection, admitted, logOut, host === browser);
  watcher?.onChange(() => attempt.abort(signedOutError({ retryable: watcher.state === "ended" })));
  // A worker cannot read the note that says that a logout has failed, and would take the session for a sign-in.
  const sealsFor = host === browser && pageWindow() ? admitted?.login : undefined;
  if (watcher && sealsFor) {
    await unsealStore(store, connection, sealsFor, watcher, signal).catch((thrown: unknown) => {
      watcher.stop();
      throw thrown;
    });
  }
  const tab = TabClient.join({
    ...inProcessTabOptions(host, settings, connection, onOpening),
    startWorker:
      startWorker &&
      ((signal, isTakeover, pagePort) =>
        startWorker(engineSettingsFor(settings, isTakeover), { pagePort, log, signal })),
    waitsForRoom: host === browser,
  });
  const client: EndpointClient = watcher ? new LoginClient(tab, watcher) : tab;
  const opened = tab.waitUntilOpen(signal);
  const createEndpoint = (registered: string, through: EndpointClient): Opened =>
    create(host, { ...settings, name: registered }, through, connection, watcher);

  const finish = async (early?: Opened): Promise<Opened> => {
    await opened;
    try {
      const registered = name ?? (await client.call("name", [], signal));
      const endpoint = early ?? createEndpoint(registered, client);
      // If the site's data was cleared and the engine restarted while the store was being verified, a new device has
      // been registered.
      if (endpoint.name !== registered) throw storeDeletedError();
      // The owning tab may use a different address and credential, so each tab checks its own by fetching the
      // Registry's key. A tab that has just registered the agent has already fetched the key.
      const key = phases.has("registering")
        ? undefined
        : await abortable(choice.registryKey ?? fetchRegistryKey(connection), signal);
      if (key !== undefined) await client.call("checkRegistryKey", [key], signal);
      // The store owner responds in order, once it has verified the store, so `state` is complete once this call
      // returns.
      await client.call("admitAddress", [settings.address, settings.confirmAddress], signal);
      await choice.recordDeployment?.();
      const isChecked = key !== undefined || phases.has("registering");
      if (sealsFor) internalsOf(endpoint).sealingKey = new SealingKeyKeeper(connection, sealsFor, client, isChecked);
      applyInvitationOptions(client, internalsOf(endpoint).userRegistry, options);
      // The login may have ended during a step that does not observe the signal.
      if (watcher?.isSignedOut) signal.throwIfAborted();
      log.info("endpoint opened", { agent: endpoint.address });
      return endpoint;
    } catch (thrown) {
      await client.close();
      throw thrown;
    }
  };

  const offer = await Promise.race([offered.promise, opened]);
  if (!offer) return finish();
  const gate = new OpeningGate(client);
  const early = createEndpoint(offer.name, gate);
  // Run the callback in its own microtask, so that an exception from the app is reported without aborting the opening.
  queueMicrotask(() => signal.aborted || onReadable?.(early));
  await finish(early).catch((thrown: unknown) => {
    gate.markFailed(thrown);
    throw thrown;
  });
  gate.markOpen();
  return early;
}

/** Returns the connection of the `backend` option, or creates a new connection. */
export function resolveConnection({
  url,
  backend,
  credential,
  credentials,
  headers,
  fetch,
}: OpeningOptions): Connection {
  if (backend !== undefined) {
    for (const [option, value] of Object.entries({ url, credential, credentials, headers, fetch })) {
      if (value !== undefined)
        throw invalidOptionsError(`with \`backend\`, pass \`${option}\` to \`Backend.connect\` instead`);
    }
    const shared = unwrapProxy(backend)?.[CONNECTION];
    if (shared instanceof Connection) return shared;
    throw invalidOptionsError("`backend` must be the result of `Backend.connect`");
  }
  return connectTo(url ?? "", credential, { credentials, headers, fetch });
}

/**
 * Asks the browser not to evict this origin's storage, and returns whether it agreed. Workers cannot make this request.
 */
async function requestPersistence(): Promise<boolean> {
  try {
    return await navigator.storage.persist();
  } catch {
    // Expected: a TypeError outside a page, where `navigator.storage.persist` does not exist.
    return false;
  }
}
