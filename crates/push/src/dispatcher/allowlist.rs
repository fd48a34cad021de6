//! A browser must show a notification for each push, and anybody can publish an invitation. So a browser lists the users
//! whose invitations may wake it (decision 0062).
//!
//! Each entry of that allowlist is a subscription to a topic of [`invitation_topic::allowing`]. So entries are limited,
//! charged and renewed like all subscriptions.

use bytes::Bytes;
use conclave_crypto::{PrincipalId, invitation_topic};
use conclave_envelope::TopicKind;
use conclave_sql::{Sql, SqlError, Value};

use crate::event::{Event, HMAC_KEY_BYTES};

/// The allowlist of one browser.
pub(super) struct Allowlist<'a> {
    recipient: &'a Bytes,
    key: &'a [u8; HMAC_KEY_BYTES],
}

impl<'a> Allowlist<'a> {
    pub(super) const fn new(recipient: &'a Bytes, key: &'a [u8; HMAC_KEY_BYTES]) -> Self {
        Self { recipient, key }
    }

    /// The kind of the delivery that these invitations cause, and when it is due.
    ///
    /// A listed user's invitation counts as a post. If the list allows anybody, the others wait until `welcome_ms`.
    pub(super) fn delivery<'e>(
        &self,
        sql: &impl Sql,
        invitations: impl Iterator<Item = &'e Event>,
        now_ms: u64,
        welcome_ms: u64,
    ) -> Result<Option<(TopicKind, u64)>, SqlError> {
        let mut has_others = false;
        for invitation in invitations {
            match invitation.inviter() {
                Some(user) if self.allows(sql, Some(user))? => {
                    return Ok(Some((TopicKind::GroupMessage, now_ms)));
                }
                _ => has_others = true,
            }
        }
        let wakes = has_others && self.allows(sql, None)?;
        Ok(wakes.then_some((TopicKind::Welcome, now_ms.max(welcome_ms))))
    }

    /// `None` stands for anybody.
    fn allows(&self, sql: &impl Sql, user: Option<PrincipalId>) -> Result<bool, SqlError> {
        let topic = invitation_topic::allowing(self.key, user);
        let rows = sql.query(
            "SELECT 1 FROM subscription WHERE topic = ? AND recipient = ?",
            &[topic.as_slice().into(), Value::Blob(self.recipient.clone())],
        )?;
        Ok(!rows.is_empty())
    }
}
