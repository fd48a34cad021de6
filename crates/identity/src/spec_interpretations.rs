//! Our decisions on points that the Backend API contract and IDENT leave open.
//!
//! Each is a constant, so it can be changed in one place if a specification settles it.

use conclave_proto::xmtp::backend::v1::publish_error::Reason;

/// The reason code for a malformed signature, such as one with a key that is not on its curve, a bad account
/// id or a wrong length. The Backend API contract's table of rejection reasons has no row for this case, and
/// "A signature does not verify" is the closest.
pub const UNREADABLE_SIGNATURE: Reason = Reason::InvalidSignature;

/// The reason code for a wallet signature whose block is in the future or too old (IDENT-062). The signature
/// itself may be valid, so this falls under the catch-all "otherwise" in the Backend API contract's table of
/// rejection reasons.
pub const BLOCK_NOT_FRESH: Reason = Reason::InvalidIdentityUpdate;

/// Whether an identifier that is revoked and re-added within one update counts as newly associated, at that
/// update's sequence id. This is the literal reading of IDENT section 9, although comparing the states before
/// and after would show no change.
pub const READDED_IS_NEW: bool = true;

/// Whether a resubmitted update that is already stored counts towards the rule that a request must not
/// contain two different updates for one inbox (API-233). Read literally, the rule makes no exception for
/// such duplicates.
pub const STORED_DUPLICATES_COUNT: bool = true;
