//! The stable error codes that the wasm module reports.
//!
//! `ts/rules/error_codes.ts` documents each code, along with others that only TypeScript reports. A test
//! keeps the two files in sync.

/// Declares the `Code` enum and the string form of each error code.
macro_rules! codes {
    ($($code:ident = $text:literal,)+) => {
        /// A stable error code that identifies why a call failed.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum Code {
            $($code,)+
        }

        impl Code {
            #[cfg(test)]
            pub(crate) const TEXTS: &[&str] = &[$($text),+];

            /// Returns the code's string form, as JavaScript sees it.
            pub(crate) const fn text(self) -> &'static str {
                match self {
                    $(Self::$code => $text,)+
                }
            }
        }
    };
}

codes! {
    InvalidOptions = "invalid-options",
    InvalidAddress = "invalid-address",
    ContentInvalid = "content-invalid",
    IdempotencyConflict = "idempotency-conflict",
    NotFound = "not-found",
    AlreadyListening = "already-listening",
    UnknownAgent = "unknown-agent",
    Blocked = "blocked",
    Forgotten = "forgotten",
    CertificationUnavailable = "certification-unavailable",
    DeliveryPending = "delivery-pending",
    Unauthenticated = "unauthenticated",
    CredentialFailed = "credential-failed",
    NameTaken = "name-taken",
    NotAdmitted = "not-admitted",
    AddressUnconfirmed = "address-unconfirmed",
    RegistryUntrusted = "registry-untrusted",
    NetworkUnavailable = "network-unavailable",
    ResourceExhausted = "resource-exhausted",
    Internal = "internal",
    Unknown = "unknown",
    Closed = "closed",
    StoreUnavailable = "store-unavailable",
    StoreLocked = "store-locked",
    WrongStore = "wrong-store",
    QuotaExceeded = "quota-exceeded",
    PersistenceFailed = "persistence-failed",
    Corrupt = "corrupt",
    AgentLost = "agent-lost",
    KeyUsedElsewhere = "key-used-elsewhere",
    Moved = "moved",
    NewerSchema = "newer-schema",
    PreReset = "pre-reset",
    Incompatible = "incompatible",
    OutboxTooOld = "outbox-too-old",
    MigrationFailed = "migration-failed",
}
