// The local server: workerd, behind the gateway if there is one. Start at `Server.run`.
//
// `conclave dev` runs it with the packaged Worker. `tools/serve.mjs` runs it for `cargo xtask dev` and for the tests.

/** @import { Backend } from "./workerd_supervisor.mjs" */
import { once } from "node:events";
import { Failure } from "../shared/failure.mjs";
import { ChildProcesses } from "./child_processes.mjs";
import { NO_KEYS } from "./health.mjs";
import { ListenHost } from "./listen_host.mjs";
import { checkPort, holdPort } from "./port.mjs";
import { WorkerdSupervisor } from "./workerd_supervisor.mjs";
import { StateFolder } from "./state_folder.mjs";

/** How long the Worker may take to start, in milliseconds. */
const START_DEADLINE_MS = 60_000;

export class Server {
  #children;
  #address;
  #gateway;
  #runtime;

  /**
   * Checks the port, locks the state folder and calls `start`, then waits for Ctrl-C or `stop` and kills all child
   * processes. Rejects if `start` fails or the gateway exits. `state` is the path of a folder, and `gateway` that of an
   * executable.
   * @param {{ host?: ListenHost, port: number, state: string, gateway: string | undefined }} options
   * @param {(server: Server) => Promise<void>} start
   */
  static run({ host = ListenHost.LOCAL, port, state: folder, gateway }, start) {
    return ChildProcesses.supervise(async (children) => {
      await checkPort(host, port);
      const state = await StateFolder.open(folder);
      const runtime = new WorkerdSupervisor(
        children,
        state,
        await (gateway ? holdPort(ListenHost.LOCAL, 0) : holdPort(host, port)),
      );
      await start(new Server(children, state, runtime, { host, port }, gateway));
    });
  }

  /**
   * @param {ChildProcesses} children @param {StateFolder} state @param {WorkerdSupervisor} runtime
   * @param {{ host: ListenHost, port: number }} address @param {string=} gateway
   */
  constructor(children, state, runtime, address, gateway) {
    this.#children = children;
    this.state = state;
    this.#runtime = runtime;
    this.#address = address;
    this.#gateway = gateway;
  }

  /**
   * Starts workerd and the gateway, and resolves with the origin once the backend is serving.
   *
   * Rejects if the backend refuses to serve, unless `keepsRunning` is set: the operator can only repair damaged storage
   * or an interrupted restore while the Worker is running. Waits indefinitely for a JWT key set, because a developer
   * may start the login server later.
   * @param {Backend} backend
   * @param {{ keepsRunning: boolean }} options
   */
  async start(backend, { keepsRunning }) {
    const onStartTimeout = () => this.#children.stop(new Failure("the backend did not start within a minute"));
    const deadline = setTimeout(onStartTimeout, START_DEADLINE_MS).unref();
    await this.loadBuild(backend);
    let [origin, reason] = await Promise.all([
      this.#gateway ? this.#startGateway(this.#gateway) : this.#runtime.origin,
      this.#runtime.waitUntilServing(),
    ]);
    clearTimeout(deadline);
    if (reason === NO_KEYS)
      console.error("waiting for the key set from CONCLAVE_AUTH_JWKS_URL; start the server that provides it");
    while (reason === NO_KEYS) reason = await this.#runtime.waitUntilServing();
    if (reason === undefined) return origin;
    const problem = `the backend started but is not serving: ${reason}; see its log above`;
    if (!keepsRunning)
      throw new Failure(`${problem}\nTo keep it running for a restore, set CONCLAVE_OPERATOR_TOKEN with --var.`);
    console.error(`warning: ${problem}`);
    return origin;
  }

  /**
   * Switches to another build, keeping the same port and state. If that fails, the previous build continues to be
   * served.
   */
  loadBuild(/** @type {Backend} */ backend) {
    // Request logging is off by default, because it would drown out the output that a developer needs.
    const defaults = { CONCLAVE_REQUEST_LOGGER: "false", CONCLAVE_FILES_ENABLED: "true" };
    return this.#runtime.loadBuild({ ...backend, variables: { ...defaults, ...backend.variables } });
  }

  /** Shuts the server down, as Ctrl-C does. */
  stop() {
    this.#children.stop("stopped");
  }

  async #startGateway(/** @type {string} */ program) {
    const { host, port } = this.#address;
    const args = ["--listen", host.withPort(port), "--upstream", this.#runtime.origin];
    const { child, ended } = this.#children.start(program, args, { stdio: ["ignore", "pipe", 2] });
    void ended.then((how) =>
      this.#children.stop(new Failure(`the gateway exited (${how}); use --no-gateway to run without it`)),
    );
    const [line] = await once(/** @type {NodeJS.ReadableStream} */ (child.stdout), "data");
    return host.origin(Number(String(line).split(":").at(-1)));
  }
}
