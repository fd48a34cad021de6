/**
 * The script of the workers that the package starts. Some bundlers leave a worker's address unchanged. With the common name
 * `worker.js`, the package could then start an unrelated script of the app.
 */
import "./tabs/worker.js";
