//! Remembers the envelopes that the engine has just published, so that it need not open and verify their echoes.
//!
//! Only an envelope with exactly the published bytes is an echo. Any other takes the usual path, and so does an echo
//! that was forgotten.

use conclave_crypto::MessageId;

use crate::engine::io::limits::ECHOES_MAX;

/// An envelope that the engine made, and the message inside it.
#[derive(Clone, Debug)]
pub(crate) struct Echo {
    pub(super) data: Vec<u8>,
    pub(crate) message_id: MessageId,
    pub(crate) plaintext: Vec<u8>,
}

/// The expected echoes, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct Echoes(Vec<Echo>);

impl Echoes {
    pub(super) fn expect(&mut self, echo: Echo) {
        if self.0.len() >= ECHOES_MAX {
            self.0.remove(0);
        }
        self.0.push(echo);
    }

    pub(super) fn take(&mut self, data: &[u8]) -> Option<Echo> {
        let place = self.0.iter().position(|echo| echo.data == data)?;
        Some(self.0.remove(place))
    }
}
