//! Builds a group's envelopes in either edition of the wire format, and runs the behaviour tests a second
//! time in the newest edition.

use std::env;

use conclave_proto::xmtp::{
    backend::v1::{ClientEnvelope, CommitLogEntry, GroupMessage, client_envelope::Payload},
    mls::message_contents::PlaintextCommitLogEntry,
};
use conclave_sim::backend::signer::{Signer, mls_vector};
use prost::Message as _;

use super::client::GroupId;

/// The environment variable that makes the helpers in `client` build envelopes in the newest edition.
const NEWEST_VARIABLE: &str = "CONCLAVE_TEST_SIGNED_GROUPS";

#[derive(Clone, Copy, Debug)]
pub(crate) enum Edition {
    /// The edition in the Backend API contract. A test group's name is used directly as its id.
    Contract,
    /// The edition with signed envelopes. A test group's id is a public key derived from its name.
    Newest,
}

impl Edition {
    pub(crate) fn current() -> Self {
        env::var_os(NEWEST_VARIABLE).map_or(Self::Contract, |_| Self::Newest)
    }

    pub(crate) fn group_topic(self, group: &GroupId) -> Vec<u8> {
        match self {
            Self::Contract => [&[0][..], group].concat(),
            Self::Newest => [&[0][..], &Signer::from_name(group).id()].concat(),
        }
    }

    pub(crate) fn message(self, group: &GroupId, content_type: u8, ciphertext: &[u8]) -> ClientEnvelope {
        self.private_message(group, 0, content_type, b"", ciphertext)
    }

    /// Builds an MLS PrivateMessage. An application message without sender data is a conversation frame.
    pub(crate) fn private_message(
        self,
        group: &GroupId,
        epoch: u64,
        content_type: u8,
        sender_data: &[u8],
        ciphertext: &[u8],
    ) -> ClientEnvelope {
        let data = [
            &[0, 1, 0, 2][..],
            &mls_vector(&self.group_topic(group)[1..]),
            &epoch.to_be_bytes(),
            &[content_type, 0],
            &mls_vector(sender_data),
            &mls_vector(ciphertext),
        ];
        let message = GroupMessage {
            data: data.concat().into(),
            should_push: true,
            ..GroupMessage::default()
        };
        let message = match self {
            Self::Contract => message,
            Self::Newest => Signer::from_name(group).sign_message(message),
        };
        ClientEnvelope {
            payload: Some(Payload::GroupMessage(message)),
        }
    }

    pub(crate) fn commit_log_entry(self, group: &GroupId, sequence_id: u64) -> ClientEnvelope {
        let plaintext = PlaintextCommitLogEntry {
            group_id: group.to_vec().into(),
            commit_sequence_id: sequence_id,
            ..Default::default()
        };
        let payload = match self {
            Self::Contract => Payload::CommitLogEntry(CommitLogEntry {
                serialized_commit_log_entry: plaintext.encode_to_vec().into(),
                signature: None,
            }),
            Self::Newest => Payload::SealedCommitLogEntry(Signer::from_name(group).sealed_entry(sequence_id)),
        };
        ClientEnvelope {
            payload: Some(payload),
        }
    }
}

mod thorough {
    use std::process::Command;

    use super::*;

    /// Name substrings of the tests that are skipped in the run with the newest edition.
    const LEFT_OUT: &[&str] = &[
        "thorough::",
        // These tests either choose their edition explicitly or cover identities, which are the same in both
        // editions.
        "editions::",
        "associations::",
        "handles::",
        "inboxes::",
        "updates_at_once::",
        // These tests exceed the limit on signed envelopes per publish.
        "retention_pass_deletes_in_bounded_batches_and_finishes_despite_restarts",
        "publish_rejects_more_than_the_maximum_number_of_envelopes",
        "one_publish_can_store_2500_envelopes_across_1000_topics",
        // These tests are variants of other tests with many faults or many rows, and the handling of those
        // does not depend on the edition.
        "_at_any_",
        "push_load::",
        "recipient_and_subscriber_limits_apply_per_caller",
        "a_catch_up_pauses",
        "retention_pass_skips_unexpired_rows_in_one_step_and_deletes_them_once_they_expire",
        "usage_counting_adds_no_calls_and_under_three_percent_more_rows_and_statements",
        "cross_shard_publish_recovers_from_any_lost_or_duplicated_call",
        "backup_and_restore_succeed_when_every_call_is_duplicated",
        "nothing_is_ever_stored_at_or_below",
        "stream_delivers_a_gapless_prefix_of_each_topic_under_faults_and_eventually_catches_up",
    ];

    #[test]
    fn behaviour_tests_also_pass_with_the_newest_wire_format_edition() {
        let output = Command::new(env::current_exe().expect("this program"))
            .args(["behaviour::", "--test-threads", "1", "--quiet"])
            .args(LEFT_OUT.iter().flat_map(|name| ["--skip", name]))
            .env(NEWEST_VARIABLE, "1")
            .output()
            .expect("it starts");
        let report = String::from_utf8_lossy(&output.stdout);
        assert!(
            output.status.success() && !report.contains("ok. 0 passed"),
            "{report}"
        );
    }
}
