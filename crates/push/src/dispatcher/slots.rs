//! Concurrency limits for attempts, so that one slow host or one account cannot take all slots.
//!
//! A recipient has one attempt at a time. An account has one at each host, so it never takes both slots of a host that
//! others share, such as a browser's push service.

/// Cloudflare lets one invocation wait for six answers. A seventh request would spend its deadline in a queue.
const ATTEMPTS_MAX: usize = 6;
const HOST_ATTEMPTS_MAX: usize = 2;
const ACCOUNT_ATTEMPTS_MAX: usize = 2;

/// Who has one running attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Slot {
    /// The recipient's id, in upper-case hexadecimal.
    pub(super) recipient: String,
    pub(super) account: String,
    pub(super) host: String,
}

#[derive(Debug, Default)]
pub(super) struct Slots {
    taken: Vec<Slot>,
    last_turn: u64,
}

impl Slots {
    pub(super) fn is_idle(&self) -> bool {
        self.taken.is_empty()
    }

    /// The recipients, accounts, hosts and pairs `account host` that must wait. `None` if everybody must.
    pub(super) fn busy(&self) -> Option<Vec<String>> {
        let count = |is_same: &dyn Fn(&Slot) -> bool| self.taken.iter().filter(|slot| is_same(slot)).count();
        let mut busy = Vec::new();
        for slot in &self.taken {
            busy.extend([slot.recipient.clone(), format!("{} {}", slot.account, slot.host)]);
            if count(&|other| other.host == slot.host) >= HOST_ATTEMPTS_MAX {
                busy.push(slot.host.clone());
            }
            if count(&|other| other.account == slot.account) >= ACCOUNT_ATTEMPTS_MAX {
                busy.push(slot.account.clone());
            }
        }
        (self.taken.len() < ATTEMPTS_MAX).then_some(busy)
    }

    /// A number that puts an account behind all that were served before. The clock carries it across restarts.
    pub(super) fn next_turn(&mut self, now_ms: u64) -> u64 {
        self.last_turn = now_ms.max(self.last_turn + 1);
        self.last_turn
    }

    pub(super) fn take(&mut self, slot: Slot) {
        self.taken.push(slot);
    }

    pub(super) fn free(&mut self, slot: &Slot) {
        self.taken.retain(|taken| taken != slot);
    }
}
