//! Decodes the identity service's requests and checks their limits (contract sections 6 and 7). Identifiers
//! are not interpreted here.

use bytes::Bytes;
use conclave_proto::xmtp::backend::v1::{GetInboxIdsRequest, VerifySmartContractWalletSignaturesRequest};
use prost::Message as _;

use super::read::{RequestFailure, check_entry_count};
use crate::limits::Limits;

/// Decodes a GetInboxIds request. Entries are counted before decoding, to bound memory use.
///
/// # Errors
///
/// Returns [`RequestFailure`] if the request has more than `max_lookup_identifiers` entries or does not
/// decode.
pub fn decode_inbox_id_lookup(encoded: Bytes, limits: &Limits) -> Result<GetInboxIdsRequest, RequestFailure> {
    check_entry_count(
        "requests",
        &encoded,
        "max_lookup_identifiers",
        limits.max_lookup_identifiers,
    )?;
    Ok(GetInboxIdsRequest::decode(encoded)?)
}

/// Decodes a VerifySmartContractWalletSignatures request. Entries are counted before decoding, to bound
/// memory use.
///
/// # Errors
///
/// Returns [`RequestFailure`] if the request has more than `max_scw_signatures` entries or does not decode.
pub fn decode_wallet_verification(
    encoded: Bytes,
    limits: &Limits,
) -> Result<VerifySmartContractWalletSignaturesRequest, RequestFailure> {
    check_entry_count(
        "signatures",
        &encoded,
        "max_scw_signatures",
        limits.max_scw_signatures,
    )?;
    Ok(VerifySmartContractWalletSignaturesRequest::decode(encoded)?)
}

#[cfg(test)]
mod tests {
    use conclave_proto::xmtp::backend::v1::{
        get_inbox_ids_request, verify_smart_contract_wallet_signatures_request::Signature,
    };

    use super::*;

    // API-281
    #[test]
    fn inbox_lookups_and_wallet_verifications_enforce_their_entry_limits() {
        let limits = Limits {
            max_lookup_identifiers: 3,
            max_scw_signatures: 2,
            ..Limits::default()
        };
        let lookup = |entries| {
            let requests = vec![get_inbox_ids_request::Request::default(); entries];
            decode_inbox_id_lookup(GetInboxIdsRequest { requests }.encode_to_vec().into(), &limits)
        };
        assert_eq!(lookup(3).map(|request| request.requests.len()), Ok(3));
        assert!(matches!(
            lookup(4),
            Err(RequestFailure::TooMany { count: 4, max: 3, .. })
        ));
        let verification = |entries| {
            let signatures = vec![Signature::default(); entries];
            let request = VerifySmartContractWalletSignaturesRequest { signatures };
            decode_wallet_verification(request.encode_to_vec().into(), &limits)
        };
        assert_eq!(verification(2).map(|request| request.signatures.len()), Ok(2));
        assert!(matches!(
            verification(3),
            Err(RequestFailure::TooMany { count: 3, max: 2, .. })
        ));
    }

    /// Checks that the entry limit is enforced before decoding, because decoding a huge number of entries
    /// just to count them could exhaust the Worker's memory. None of these entries would decode.
    #[test]
    fn the_entry_limit_is_checked_before_the_request_is_decoded() {
        let encoded = Bytes::from([0x0a, 1, 0xff].repeat(1_000_000));
        for failure in [
            decode_inbox_id_lookup(encoded.clone(), &Limits::default()).map(drop),
            decode_wallet_verification(encoded, &Limits::default()).map(drop),
        ] {
            assert!(matches!(
                failure,
                Err(RequestFailure::TooMany { count: 1_000_000, .. })
            ));
        }
    }

    #[test]
    fn an_undecodable_request_is_rejected() {
        let broken = Bytes::from_static(&[0x0a, 9]);
        assert!(matches!(
            decode_inbox_id_lookup(broken.clone(), &Limits::default()),
            Err(RequestFailure::Undecodable(_))
        ));
        assert!(decode_wallet_verification(broken, &Limits::default()).is_err());
    }
}
