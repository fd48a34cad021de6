//! Limits the unary calls on one WebSocket (docs/decisions/0012-streams-and-websocket-calls.md). Start at
//! [`CallBudget`].

/// The subprotocol of a Subscribe WebSocket that starts with a head frame and can carry calls.
pub const SUBPROTOCOL: &str = "conclave.calls";
/// Maximum number of calls in flight on one WebSocket.
pub const RUNNING_MAX: u32 = 8;
/// Maximum size of a call on a WebSocket, including its head frame, in bytes. Larger calls use HTTP.
pub const CALL_BYTES_MAX: usize = 128 << 10;

/// The reason why a call on a WebSocket was rejected. Any of these violations ends the stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallRejection {
    /// The call is larger than [`CALL_BYTES_MAX`].
    #[error("a WebSocket call must be at most {CALL_BYTES_MAX} bytes")]
    TooLong,
    /// [`RUNNING_MAX`] calls are already in flight.
    #[error("a WebSocket allows at most {RUNNING_MAX} concurrent calls")]
    TooMany,
    /// The socket's call budget is exhausted, and the client has already been told to stop sending calls.
    #[error("this WebSocket no longer accepts calls")]
    Exhausted,
}

/// Limits the number of calls on one WebSocket, both in total and in flight.
///
/// The total is limited because all calls share the subrequest quota of one Worker invocation. The first
/// failed call also exhausts the budget, so that retries use HTTP, where a proxy can see the rejections and
/// throttle the caller.
#[derive(Debug)]
pub struct CallBudget {
    /// The number of calls still allowed, including an allowance for those already in flight when the client
    /// is told to stop.
    left: u32,
    running: u32,
}

impl CallBudget {
    /// Creates a budget of `calls` calls. With 0, every call is rejected.
    #[must_use]
    pub fn new(calls: u32) -> Self {
        let left = if calls == 0 {
            0
        } else {
            calls.saturating_add(RUNNING_MAX)
        };
        Self { left, running: 0 }
    }

    /// Records the arrival of a call of `bytes` bytes.
    ///
    /// # Errors
    /// [`CallRejection`] if the call exceeds a limit, which never happens to a well-behaved client.
    pub fn start_call(&mut self, bytes: usize) -> Result<(), CallRejection> {
        if bytes > CALL_BYTES_MAX {
            return Err(CallRejection::TooLong);
        }
        if self.running == RUNNING_MAX {
            return Err(CallRejection::TooMany);
        }
        self.left = self.left.checked_sub(1).ok_or(CallRejection::Exhausted)?;
        self.running += 1;
        Ok(())
    }

    /// Records that a call has been answered. A failed call exhausts the budget.
    pub fn finish_call(&mut self, has_succeeded: bool) {
        self.running = self.running.saturating_sub(1);
        if !has_succeeded {
            self.left = self.left.min(RUNNING_MAX);
        }
    }

    /// Returns whether the budget is exhausted, in which case the client must be told to stop sending calls
    /// on this socket.
    #[must_use]
    pub fn is_exhausted(&self) -> bool {
        self.left <= RUNNING_MAX
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    #[test]
    fn start_call_enforces_the_size_concurrency_and_total_call_limits() {
        assert_eq!(CallBudget::new(0).start_call(0), Err(CallRejection::Exhausted));
        let mut budget = CallBudget::new(1_000);
        assert_eq!(budget.start_call(CALL_BYTES_MAX + 1), Err(CallRejection::TooLong));
        for _ in 0..2 {
            (0..RUNNING_MAX).for_each(|_| budget.start_call(CALL_BYTES_MAX).expect("has room"));
            assert_eq!(budget.start_call(0), Err(CallRejection::TooMany));
            (0..RUNNING_MAX).for_each(|_| budget.finish_call(false));
        }
        assert_eq!(budget.start_call(0), Err(CallRejection::Exhausted));
    }

    proptest::proptest! {
        #[test]
        fn calls_are_never_rejected_if_the_client_stops_once_told_that_the_budget_is_exhausted(calls in 1u32..20, steps in proptest::collection::vec(0u8..40, 400)) {
            let mut budget = CallBudget::new(calls);
            let mut responses = VecDeque::new();
            let mut pending = 0;
            let mut is_told = false;
            for step in steps {
                match step {
                    0..20 if !is_told && pending < RUNNING_MAX => {
                        pending += 1;
                        proptest::prop_assert_eq!(budget.start_call(0), Ok(()));
                    }
                    20..32 if budget.running > 0 => {
                        budget.finish_call(step != 20);
                        responses.push_back(budget.is_exhausted());
                    }
                    32.. if !responses.is_empty() => {
                        pending -= 1;
                        is_told |= responses.pop_front() == Some(true);
                    }
                    _ => {}
                }
            }
        }
    }
}
