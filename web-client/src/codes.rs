//! The stable error codes that the module reports: one enum for each error class of the package.
//!
//! `ts/rules/error_codes.ts` explains each code, and has more that only TypeScript reports. A test compares the two files.

use crate::store::StoreFault;

/// Declares enums of codes, with the text of each code.
macro_rules! codes {
    ($($(#[$about:meta])* enum $name:ident { $($(#[$meaning:meta])* $code:ident = $text:literal,)+ })+) => {$(
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum $name {
            $($(#[$meaning])* $code,)+
        }

        impl $name {
            #[cfg(test)]
            pub(crate) const TEXTS: &[&str] = &[$($text),+];

            /// The code as JavaScript sees it.
            pub(crate) const fn text(self) -> &'static str {
                match self {
                    $(Self::$code => $text,)+
                }
            }
        }
    )+};
}
pub(crate) use codes;

/// An error class of the package, and one of its codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Code {
    Send(SendCode),
    Listen(ListenCode),
    Acknowledge(AcknowledgeCode),
    Open(OpenCode),
    Store(StoreFault),
    History(HistoryCode),
}

impl Code {
    /// The operation that selects the class in `fromCore`, and the code.
    pub(crate) const fn texts(self) -> (&'static str, &'static str) {
        match self {
            Code::Send(code) => ("send", code.text()),
            Code::Listen(code) => ("listen", code.text()),
            Code::Acknowledge(code) => ("acknowledge", code.text()),
            Code::Open(code) => ("open", code.text()),
            Code::Store(code) => ("store", code.text()),
            Code::History(code) => ("history", code.text()),
        }
    }
}

codes! {
    /// Why a send, a lookup or a choice failed.
    enum SendCode {
        InvalidAddress = "invalid-address",
        UnknownAgent = "unknown-agent",
        MembershipInvalid = "membership-invalid",
        Blocked = "blocked",
        ContentInvalid = "content-invalid",
        InvalidKey = "invalid-key",
        CertificationUnavailable = "certification-unavailable",
        PersistenceFailed = "persistence-failed",
        NetworkUnavailable = "network-unavailable",
        Unauthenticated = "unauthenticated",
        CredentialFailed = "credential-failed",
        DeliveryPending = "delivery-pending",
        IdempotencyConflict = "idempotency-conflict",
        Closed = "closed",
    }

    /// Why the subscription to messages failed.
    enum ListenCode {
        AlreadyListening = "already-listening",
        TransportFailed = "transport-failed",
    }

    /// Why an acknowledgment failed.
    enum AcknowledgeCode {
        UnknownDelivery = "unknown-delivery",
        PersistenceFailed = "persistence-failed",
    }

    /// Why an endpoint could not be opened, apart from its store.
    enum OpenCode {
        InvalidOptions = "invalid-options",
        NameTaken = "name-taken",
        NameReserved = "name-reserved",
        NameSuspended = "name-suspended",
        NameNotClaimed = "name-not-claimed",
        RateLimited = "rate-limited",
        KeyAlreadyRegistered = "key-already-registered",
        IdempotencyConflict = "idempotency-conflict",
        NotAdmitted = "not-admitted",
        Unauthenticated = "unauthenticated",
        CredentialFailed = "credential-failed",
        AddressUnconfirmed = "address-unconfirmed",
        RegistryUntrusted = "registry-untrusted",
        Identity = "identity",
        NetworkUnavailable = "network-unavailable",
        DecodeFailed = "decode-failed",
        IncompatibleOwner = "incompatible-owner",
    }

    /// Why a read of history or of a list failed.
    enum HistoryCode {
        InvalidAddress = "invalid-address",
        InvalidOptions = "invalid-options",
        InvalidContinuation = "invalid-continuation",
        NotFound = "not-found",
        Corrupt = "corrupt",
        PersistenceFailed = "persistence-failed",
    }
}
