//! Our decisions on points that the Backend API contract and IDENT leave open.
//!
//! Each is a constant, so it can be changed in one place if a specification settles it.

use conclave_proto::xmtp::backend::v1::publish_error::Reason;

/// The reason code for a malformed signature, such as a key that is not on its curve, a bad account id or a wrong
/// length. "A signature does not verify" is the closest row of the admission table.
pub const UNREADABLE_SIGNATURE: Reason = Reason::InvalidSignature;

/// The reason code for a wallet signature whose block is in the future or too old (IDENT-062). The signature itself may
/// be valid, so this falls under "otherwise" in the admission table.
pub const BLOCK_NOT_FRESH: Reason = Reason::InvalidIdentityUpdate;

/// Whether an identifier that one update revokes and adds again counts as newly associated, with that update's sequence
/// id. This is the literal reading of IDENT section 9. Comparing the states before and after would show no change.
pub const READDED_IS_NEW: bool = true;

/// Whether API-233 also counts updates that are already stored. Read literally, it forbids two different updates for
/// one inbox in a request, stored or not.
pub const STORED_DUPLICATES_COUNT: bool = true;
