// A page without a UI, in which `trip_scenarios.mjs` opens agents.

import { Endpoint } from "@conclave/client";

Object.assign(window, { Endpoint, endpoints: {} });
