/**
 * The entry script for the workers that this package starts. It has a distinctive name because some bundlers leave a
 * worker's URL unchanged, and a common name such as `worker.js` could then load an unrelated script from the app.
 */
import "./tabs/worker.js";
