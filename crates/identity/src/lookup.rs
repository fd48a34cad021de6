//! Normalises identifiers and handles into lookup keys (API-270, API-299).
//!
//! Validated updates ([`crate::state::changes`]) and GetInboxIds use the same keys. As the contract requires,
//! addresses and handles match regardless of ASCII case, and passkeys match by their bytes.

use conclave_proto::xmtp::identity::associations::IdentifierKind;

use crate::{
    identifier::EthereumAddress, inbox_handle::InboxHandle, signature::passkey::KEY_BYTES as PASSKEY_BYTES,
};

/// The kinds of identifier that resolve to an inbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LookupKind {
    /// An Ethereum account, keyed by its lower-case address text.
    Ethereum,
    /// A passkey, keyed by the bytes of its public key.
    Passkey,
}

/// An identifier normalised for use as a key in the inbox lookup index.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct IdentifierKey {
    /// The kind of identifier.
    pub kind: LookupKind,
    /// The normalised bytes of the identifier.
    pub key: Vec<u8>,
}

/// The key to look up for one entry of a GetInboxIds request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LookupKey {
    /// Look up the inbox with this identifier's most recent unrevoked association.
    Identifier(IdentifierKey),
    /// Look up the inbox that claimed this handle.
    Handle(InboxHandle),
    /// An identifier that cannot belong to any inbox: a malformed address, a passkey that is not hexadecimal
    /// or has the wrong length, or an unknown kind. It is never looked up in storage.
    ///
    /// We choose to respond with "no inbox", because API-270 defines no error for such an entry.
    Nothing,
}

/// An error in one GetInboxIds entry that fails the whole request with INVALID_ARGUMENT.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LookupError {
    /// A handle that does not match the grammar (API-299).
    #[error("an identifier of kind handle is not a valid handle")]
    Handle,
}

impl LookupKey {
    /// Parses an entry of GetInboxIds. An unset kind means Ethereum.
    ///
    /// # Errors
    /// [`LookupError`] if the kind is handle and the identifier is not a valid handle.
    pub fn parse(identifier: &str, kind: i32) -> Result<LookupKey, LookupError> {
        Ok(match IdentifierKind::try_from(kind) {
            Ok(IdentifierKind::Unspecified | IdentifierKind::Ethereum) => {
                match EthereumAddress::parse(&identifier.to_ascii_lowercase()) {
                    Some(address) => LookupKey::Identifier(IdentifierKey {
                        kind: LookupKind::Ethereum,
                        key: address.to_string().into_bytes(),
                    }),
                    None => LookupKey::Nothing,
                }
            }
            Ok(IdentifierKind::Passkey) => match hex::decode(identifier) {
                Ok(key) if PASSKEY_BYTES.contains(&key.len()) => LookupKey::Identifier(IdentifierKey {
                    kind: LookupKind::Passkey,
                    key,
                }),
                Ok(_) | Err(_) => LookupKey::Nothing,
            },
            Ok(IdentifierKind::Handle) => {
                LookupKey::Handle(InboxHandle::parse_any_case(identifier).ok_or(LookupError::Handle)?)
            }
            Err(_) => LookupKey::Nothing,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(kind: LookupKind, key: &[u8]) -> LookupKey {
        LookupKey::Identifier(IdentifierKey {
            kind,
            key: key.to_vec(),
        })
    }

    // API-270
    #[test]
    fn ethereum_address_lookup_is_case_insensitive() {
        let lower = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
        let expected = Ok(key(LookupKind::Ethereum, lower.as_bytes()));
        for text in [
            lower,
            &lower.to_uppercase(),
            "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266",
            "0Xf39fd6e51aad88f6f4ce6ab8827279cfffb92266",
        ] {
            for kind in [0, 1] {
                assert_eq!(LookupKey::parse(text, kind), expected, "{text}");
            }
        }
        // A malformed address is not an error. It just matches no inbox.
        for text in [
            "Bob",
            "",
            "0x",
            &lower[2..],
            &format!("{lower}0"),
            &"0x".repeat(1 << 20),
        ] {
            assert_eq!(LookupKey::parse(text, 1), Ok(LookupKey::Nothing));
        }
    }

    // API-270
    #[test]
    fn the_lookup_key_of_a_passkey_is_its_hex_decoded_bytes() {
        for length in [33, 65] {
            let bytes = vec![0xab; length];
            let expected = Ok(key(LookupKind::Passkey, &bytes));
            assert_eq!(LookupKey::parse(&"ab".repeat(length), 2), expected);
            assert_eq!(LookupKey::parse(&"aB".repeat(length), 2), expected);
        }
        let compressed = "ab".repeat(33);
        for text in [
            "",
            &compressed[1..],
            &compressed[2..],
            &format!("0x{compressed}"),
            &"zz".repeat(33),
            &"ab".repeat(1 << 20),
        ] {
            assert_eq!(LookupKey::parse(text, 2), Ok(LookupKey::Nothing));
        }
    }

    // API-299
    #[test]
    fn handle_lookup_ignores_ascii_case_and_rejects_malformed_handles() {
        let handle = InboxHandle::parse("alice#0042").expect("a handle");
        for text in ["alice#0042", "ALICE#0042", "Alice#0042"] {
            assert_eq!(LookupKey::parse(text, 3), Ok(LookupKey::Handle(handle.clone())));
        }
        for text in ["", "alice#", "@alice", "álice", "ALICE#0"] {
            assert_eq!(LookupKey::parse(text, 3), Err(LookupError::Handle), "{text}");
        }
    }

    // API-270
    #[test]
    fn a_lookup_with_an_unknown_identifier_kind_matches_nothing() {
        for kind in [4, -1, i32::MAX] {
            assert_eq!(LookupKey::parse("alice", kind), Ok(LookupKey::Nothing));
        }
    }
}
