//! The wire form of a record with its action certificate, and with both certificates.

use super::closed_schema_value::closed_value;
use super::{ActionCertificate, DurabilityCertificate, RecordCore, RecordHash, RouterAnchor};

closed_value! {
    /// A record whose action has been signed by enough members. It has the same wire version as its core.
    pub struct ActionCertifiedRecord (ActionCertifiedRecordKind = "action_certified_record") {
        /// The hash of the core.
        pub record_hash: RecordHash,
        /// The record.
        pub record_core: RecordCore,
        /// The anchor that the core refers to by hash.
        pub router_anchor: RouterAnchor,
        /// The members' signatures on the action.
        pub action_certificate: ActionCertificate,
    }
}

closed_value! {
    /// A record that enough members have confirmed storing. It has the same wire version as its core.
    pub struct CertifiedRecord (CertifiedRecordKind = "certified_record") {
        /// The record with its signatures.
        pub action_certified_record: ActionCertifiedRecord,
        /// The members' votes confirming that they stored the record.
        pub durability_certificate: DurabilityCertificate,
    }
}
