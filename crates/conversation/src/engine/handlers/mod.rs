//! The handlers of the engine's inputs and timers, to which `run` dispatches. Start at `receiving`.
//!
//! They are methods of `Engine`, and have no state of their own. Each passes facts to some parts, and acts on their
//! decisions.
//!
//! | file | handles |
//! | - | - |
//! | `receiving` | a delivered envelope: opens it, and passes its content on |
//! | `look_ahead` | the envelopes behind that one, which may contain missed records |
//! | `preview` | the newest envelopes of a feed that is far behind, whose posts are shown early |
//! | `invitations` | invitations, secrets and topic signatures |
//! | `notices` | notices and nudges |
//! | `sends` | the owner's posts |
//! | `choices` | the owner's choices about agents and invitations |
//! | `forgetting` | the owner's deletion of a direct conversation |
//! | `publishing` | the start of each publish, and its outcome |
//! | `connection` | connections to the Router, and its restarts |
//! | `entries` | a changed entry of `topics`: stores it, and opens or closes its feed |

mod choices;
mod connection;
mod entries;
mod forgetting;
mod invitations;
mod look_ahead;
mod notices;
mod preview;
mod publishing;
mod receiving;
mod sends;
