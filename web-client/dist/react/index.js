"use client";
export { ConclaveError } from "../errors.js";
export { ConclaveProvider, useConnection, useEndpoint } from "./provider.js";
export { useApprovals } from "./use_approvals.js";
export { useThread, useThreads } from "./use_threads.js";
export { useDevices } from "./use_devices.js";
