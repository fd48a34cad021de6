#![forbid(unsafe_code)]
//! Validates identity updates, the signed changes to the members of an inbox.
//!
//! The backend runs these checks before it stores an update (Backend API contract, sections 3.1 and 6;
//! IDENT). The crate has no I/O, clock or randomness: the caller passes in the verdicts on smart contract
//! wallet signatures, the current time, and the inbox that owns a claimed handle.
//!
//! The modules, in the order of validation:
//!
//! - [`update`]: parses the wire message into typed actions;
//! - [`signature_text`], [`timestamp`], [`inbox_id`]: build the text that every signature in an update
//!   covers;
//! - [`signature`]: verifies a signature, or prepares the blockchain query that will verify it;
//! - [`state`]: applies the actions to the inbox's association state;
//! - [`inbox_handle`]: parses handles and checks claims;
//! - [`history`]: replays an inbox's log; [`state_cache`] caches the results;
//! - [`validation`]: runs all steps for one update. Start here;
//! - [`update_conflicts`]: checks the updates of one request against each other;
//! - [`lookup`]: the lookup keys for identifiers and handles;
//! - [`failure`]: the errors and their reason codes;
//! - [`spec_interpretations`]: our decisions where the contract and IDENT are silent;
//! - `builder`: signs updates for tests (feature `building`).

#[cfg(feature = "building")]
pub mod builder;
pub mod failure;
pub mod history;
pub mod identifier;
pub mod inbox_handle;
pub mod inbox_id;
pub mod lookup;
pub mod signature;
pub mod signature_text;
pub mod spec_interpretations;
pub mod state;
pub mod state_cache;
pub mod timestamp;
pub mod update;
pub mod update_conflicts;
pub mod validation;

pub use failure::{IdentityFailure, Rejection};
pub use history::{History, HistoryEntry};
pub use identifier::{EthereumAddress, MemberIdentifier};
pub use inbox_handle::{HandleOwner, HandlePolicy, InboxHandle};
pub use lookup::{LookupError, LookupKey};
pub use signature::wallet::{AccountId, WalletQuery, WalletVerdict, WalletVerdicts};
pub use state::{AssociationChange, AssociationState, ChangeKind};
pub use state_cache::StateCache;
pub use validation::{CandidateUpdate, ValidatedUpdate, ValidationInputs};
