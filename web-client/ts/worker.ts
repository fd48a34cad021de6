/**
 * The worker script that runs endpoints off the page's main thread. `Endpoint.open` starts it by default. You can also
 * import it in your own worker and pass that worker as the `worker` option.
 *
 * @packageDocumentation
 */
import "./tabs/worker.js";
