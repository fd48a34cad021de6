//! The allowlist of users whose invitations may wake a browser (decision 0062). It is needed because a
//! browser must show a notification for every push, and anyone can publish an invitation.
//!
//! Each entry is stored as a subscription to a topic derived with [`invitation_topic::allowlist_topic`], so
//! entries are limited, charged and renewed like any other subscription.

use bytes::Bytes;
use conclave_crypto::{PrincipalId, invitation_topic};
use conclave_envelope::TopicKind;
use conclave_sql::{Sql, SqlError, Value};

use crate::event::{HMAC_KEY_BYTES, PushEvent};

/// The list of users whose invitations may wake one browser.
pub(super) struct Allowlist<'a> {
    recipient: &'a Bytes,
    key: &'a [u8; HMAC_KEY_BYTES],
}

impl<'a> Allowlist<'a> {
    pub(super) const fn new(recipient: &'a Bytes, key: &'a [u8; HMAC_KEY_BYTES]) -> Self {
        Self { recipient, key }
    }

    /// Returns the kind and due time of the delivery that `invitations` trigger, or `None` if none of them
    /// may wake the browser.
    ///
    /// An invitation from an allowlisted user is pushed immediately, like a post. Other invitations are
    /// pushed only if the list allows everyone, and no earlier than `welcome_ms`.
    pub(super) fn plan_delivery<'e>(
        &self,
        sql: &impl Sql,
        invitations: impl Iterator<Item = &'e PushEvent>,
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

    /// Returns whether the allowlist has an entry for `user`. Pass `None` to check for the entry that allows
    /// everyone.
    fn allows(&self, sql: &impl Sql, user: Option<PrincipalId>) -> Result<bool, SqlError> {
        let topic = invitation_topic::allowlist_topic(self.key, user);
        let rows = sql.query(
            "SELECT 1 FROM subscription WHERE topic = ? AND recipient = ?",
            &[topic.as_slice().into(), Value::Blob(self.recipient.clone())],
        )?;
        Ok(!rows.is_empty())
    }
}
