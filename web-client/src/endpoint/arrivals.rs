//! Stores when the backend got each post of another member, because a post's own date is only its author's word.
//!
//! The row is written in the commit that first stores its post. `ts/owner/arrivals.ts` reads and deletes it.

use conclave_conversation::engine::Arrival;
use conclave_conversation::store::Key;

use super::driver::Driver;

/// The first part of each key.
const SCOPE: &str = "arrival";

impl Driver {
    /// A lazy engine shows no page and pays for each row, so it stores none.
    pub(super) fn stored_arrivals<'a>(&self, arrivals: &'a [Arrival]) -> &'a [Arrival] {
        if self.engine.is_lazy() { &[] } else { arrivals }
    }

    /// The local values for these arrivals.
    pub(super) fn arrival_rows(&self, arrivals: &[Arrival]) -> Vec<(Key, Vec<u8>)> {
        let row = |arrival: &Arrival| {
            let (address, _) = self.address_and_members(&arrival.conversation_id)?;
            // A group's address can be long, and the hash covers the conversation anyway.
            let start = address.split(',').next()?;
            let key = Key::new([SCOPE, start, arrival.hash.to_string().as_str()]);
            Some((key, arrival.router_ms.to_string().into_bytes()))
        };
        self.stored_arrivals(arrivals).iter().filter_map(row).collect()
    }
}
