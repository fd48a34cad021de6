//! The handlers for the engine's inputs and timers, to which `dispatch` dispatches. Start at `receiving`.
//!
//! They are methods of `Engine` with no state of their own. Each passes facts to some of the engine's parts,
//! and acts on their decisions.
//!
//! | file | handles |
//! | - | - |
//! | `receiving` | a delivered envelope: opens it and dispatches its content |
//! | `record_look_ahead` | the unread envelopes after it, which may contain missed records |
//! | `post_preview` | the newest envelopes of a feed that is far behind, to show their posts early |
//! | `invitations` | invitations, secrets and topic signatures |
//! | `post_notices` | post notices and nudges |
//! | `post_reports` | the changes to a post that the protocol does not report itself |
//! | `send_requests` | the user's posts |
//! | `consent` | the user's decisions about agents and invitations |
//! | `deletion` | the user's deletion of a direct conversation |
//! | `publishing` | the start of each publish, and its outcome |
//! | `connection` | connections to the Router, and its restarts |
//! | `watched_conversations` | a changed entry of `topics`: persists it, and opens or closes its feed |

mod connection;
mod consent;
mod deletion;
mod invitations;
mod post_notices;
mod post_preview;
mod post_reports;
mod publishing;
mod receiving;
mod record_look_ahead;
mod send_requests;
mod watched_conversations;
