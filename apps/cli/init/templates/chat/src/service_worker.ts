// The service worker, which runs on each push even when no tab is open. It signs the new posts and shows a notification
// for each.

import { listenForPush } from "@conclave/client/service-worker";

// These options must match the provider's in main.tsx. If you pass a `credential` there, pass it here too.
listenForPush({ url: "/conclave" });
