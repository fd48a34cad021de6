// Runs for a push, also while no tab is open. It signs the new posts, and shows a notification for each.

import { listenForPush } from "@conclave/client/service-worker";

// The options are those of the provider in main.tsx. If that gets a `credential`, pass one here too.
listenForPush({ url: "/conclave" });
