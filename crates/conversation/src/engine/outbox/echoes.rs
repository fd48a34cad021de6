//! Remembers the messages that the engine has just published, so that it need not open and verify their echoes.
//!
//! Only a message with exactly the published hint and bytes is an echo. Any other takes the usual path, and so does an echo
//! that was forgotten.

use std::collections::VecDeque;

use crate::binding::HintedMessage;
use crate::engine::io::limits::{ECHOES_BYTES_MAX, ECHOES_MAX};
use crate::outer_message::OuterMessage;

/// A message as the engine published it, and as it would open.
#[derive(Clone, Debug)]
pub(super) struct Echo {
    pub(super) published: HintedMessage,
    pub(super) opened: OuterMessage,
}

/// The expected echoes.
#[derive(Clone, Debug, Default)]
pub(super) struct Echoes {
    oldest_first: VecDeque<Echo>,
    bytes: usize,
}

impl Echoes {
    pub(super) fn expect(&mut self, echo: Echo) {
        self.bytes += echo.published.form().len();
        self.oldest_first.push_back(echo);
        while self.oldest_first.len() > ECHOES_MAX || self.bytes > ECHOES_BYTES_MAX {
            self.remove(0);
        }
    }

    pub(super) fn take(&mut self, message: &HintedMessage) -> Option<OuterMessage> {
        let mut echoes = self.oldest_first.iter();
        let index = echoes.position(|echo| echo.published == *message)?;
        self.remove(index)
    }

    fn remove(&mut self, index: usize) -> Option<OuterMessage> {
        let echo = self.oldest_first.remove(index)?;
        self.bytes -= echo.published.form().len();
        Some(echo.opened)
    }
}
