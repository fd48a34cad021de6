//! Parses and formats the identifiers of inbox members: Ethereum accounts, installations and passkeys.

use std::fmt;

use bytes::Bytes;
use conclave_proto::xmtp::identity::associations::{self as wire, IdentifierKind};

/// The length of an Ethereum address, in bytes.
pub const ADDRESS_BYTES: usize = 20;

/// An Ethereum address. Updates must write it as `0x` and 40 lower-case hexadecimal digits (IDENT-013). The
/// text is signed, so other forms are rejected, not normalised.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EthereumAddress([u8; ADDRESS_BYTES]);

impl EthereumAddress {
    /// Creates an address from its raw bytes.
    #[must_use]
    pub const fn from_bytes(bytes: [u8; ADDRESS_BYTES]) -> EthereumAddress {
        EthereumAddress(bytes)
    }

    /// Parses an address in its canonical lower-case form. Returns `None` for any other text.
    #[must_use]
    pub fn parse(text: &str) -> Option<EthereumAddress> {
        if text.bytes().any(|letter| letter.is_ascii_uppercase()) {
            return None;
        }
        EthereumAddress::parse_any_case(text)
    }

    /// Parses an address whose hexadecimal digits may be in either case. Returns `None` if it is invalid.
    #[must_use]
    pub fn parse_any_case(text: &str) -> Option<EthereumAddress> {
        let mut bytes = [0; ADDRESS_BYTES];
        hex::decode_to_slice(text.strip_prefix("0x")?, &mut bytes).ok()?;
        Some(EthereumAddress(bytes))
    }

    /// Returns the raw bytes of the address.
    #[must_use]
    pub const fn as_bytes(&self) -> &[u8; ADDRESS_BYTES] {
        &self.0
    }
}

impl fmt::Display for EthereumAddress {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "0x{}", hex::encode(self.0))
    }
}

impl fmt::Debug for EthereumAddress {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}

/// Identifies a member of an inbox by kind and bytes. A passkey's relying party is not part of its identity.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MemberIdentifier {
    /// An Ethereum account.
    Ethereum(EthereumAddress),
    /// An installation's public key. Any length is allowed here, but only a 32-byte key can sign.
    Installation(Bytes),
    /// A passkey's public key, as received. Its compressed and uncompressed encodings are different members.
    Passkey(Bytes),
}

impl MemberIdentifier {
    /// Parses the text form of an Ethereum or passkey identifier, where `kind` is an `IdentifierKind` and
    /// defaults to Ethereum if unset. Returns `None` for any other kind (IDENT-077), or if the text is
    /// invalid for the kind.
    #[must_use]
    pub fn from_text(kind: i32, text: &str) -> Option<MemberIdentifier> {
        match IdentifierKind::try_from(kind) {
            Ok(IdentifierKind::Passkey) => hex::decode(text)
                .ok()
                .map(|key| MemberIdentifier::Passkey(key.into())),
            Ok(IdentifierKind::Handle) | Err(_) => None,
            Ok(IdentifierKind::Unspecified | IdentifierKind::Ethereum) => {
                EthereumAddress::parse(text).map(MemberIdentifier::Ethereum)
            }
        }
    }

    /// Converts the wire message to an identifier. Returns `None` if the message is absent, has no kind, or
    /// contains a malformed address.
    #[must_use]
    pub fn from_wire(wire: Option<&wire::MemberIdentifier>) -> Option<MemberIdentifier> {
        use wire::member_identifier::Kind;
        match wire?.kind.as_ref()? {
            Kind::EthereumAddress(text) => EthereumAddress::parse(text).map(MemberIdentifier::Ethereum),
            Kind::InstallationPublicKey(key) => Some(MemberIdentifier::installation(key)),
            Kind::Passkey(passkey) => Some(MemberIdentifier::passkey(&passkey.key)),
        }
    }

    /// Creates an installation's identifier. Copies the key, because identifiers are cached and a slice would
    /// keep the whole request buffer in memory.
    #[must_use]
    pub fn installation(key: &[u8]) -> MemberIdentifier {
        MemberIdentifier::Installation(Bytes::copy_from_slice(key))
    }

    /// Creates a passkey's identifier. Copies the key, so that the request buffer can be freed.
    #[must_use]
    pub fn passkey(key: &[u8]) -> MemberIdentifier {
        MemberIdentifier::Passkey(Bytes::copy_from_slice(key))
    }

    /// Returns whether this identifies an installation.
    #[must_use]
    pub const fn is_installation(&self) -> bool {
        matches!(self, MemberIdentifier::Installation(_))
    }
}

/// Formats the identifier as it appears in signed texts and in inbox id derivation: lower-case hexadecimal,
/// prefixed with `0x` only for an address.
impl fmt::Display for MemberIdentifier {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MemberIdentifier::Ethereum(address) => address.fmt(out),
            MemberIdentifier::Installation(key) | MemberIdentifier::Passkey(key) => {
                out.write_str(&hex::encode(key))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";

    // API-230
    #[test]
    fn ethereum_address_parse_accepts_only_the_canonical_lowercase_form() {
        let address = EthereumAddress::parse(ADDRESS).expect("an address");
        assert_eq!(address.to_string(), ADDRESS);
        for other in [
            &ADDRESS.to_uppercase(),
            &ADDRESS.replace("0xf", "0xF"),
            &ADDRESS.replace("0x", "0X"),
            &ADDRESS[2..],
            &ADDRESS[..41],
            &format!("{ADDRESS}0"),
            &ADDRESS.replace('9', "g"),
            &format!(" {ADDRESS}"),
            &format!("0x0x{}", &ADDRESS[4..]),
            "0x",
            "",
        ] {
            assert_eq!(EthereumAddress::parse(other), None, "{other}");
        }
    }

    // API-230
    #[test]
    fn from_text_parses_an_identifier_according_to_its_kind() {
        let ethereum = EthereumAddress::parse(ADDRESS).map(MemberIdentifier::Ethereum);
        for kind in [0, 1] {
            assert_eq!(MemberIdentifier::from_text(kind, ADDRESS), ethereum, "{kind}");
        }
        let passkey = MemberIdentifier::Passkey(Bytes::from_static(&[3, 0xab]));
        assert_eq!(MemberIdentifier::from_text(2, "03AB"), Some(passkey.clone()));
        assert_eq!(passkey.to_string(), "03ab");
        for (kind, text) in [
            (2, ADDRESS),
            (2, "03a"),
            (3, "alice"),
            (3, ADDRESS),
            (4, ADDRESS),
            (99, ADDRESS),
            (-1, ADDRESS),
            (1, "03ab"),
            (0, ""),
        ] {
            assert_eq!(MemberIdentifier::from_text(kind, text), None, "{kind} {text}");
        }
    }
}
