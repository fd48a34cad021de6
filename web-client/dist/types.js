/** The package's public data types, such as addresses and posts. Protocol internals appear only in history entries. */
export {};
