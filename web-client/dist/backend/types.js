/** The backend's data types: envelopes, their metadata, and a deployment's configuration. */
export {};
