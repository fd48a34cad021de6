//! Builds a group's envelopes in either edition of the wire, and runs the behaviour tests a second time in
//! the newest.

use std::env;

use conclave_proto::xmtp::{
    backend::v1::{ClientEnvelope, CommitLogEntry, GroupMessage, client_envelope::Payload},
    mls::message_contents::PlaintextCommitLogEntry,
};
use conclave_sim::backend::signer::{Signer, mls_vector};
use prost::Message as _;

use super::client::GroupId;

/// If this variable is set, the helpers in `client` build envelopes of the newest edition.
const NEWEST_VARIABLE: &str = "CONCLAVE_TEST_SIGNED_GROUPS";

#[derive(Clone, Copy, Debug)]
pub(crate) enum Edition {
    /// A group's name is its id.
    Contract,
    /// A group's name gives the key that is its id.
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

    /// The tests that do not run again, by a part of their names.
    const LEFT_OUT: &[&str] = &[
        "thorough::",
        // These name their editions, or are about identities, which are the same in both.
        "editions::",
        "associations::",
        "handles::",
        "inboxes::",
        "updates_at_once::",
        // One publish of these has more envelopes than may be signed.
        "deletion_is_bounded_per_turn",
        "a_publish_has_a_limited_number_of_envelopes",
        "two_thousand_five_hundred_envelopes",
        // These only repeat, with many faults or many rows, what other tests do once. Neither depends on the
        // edition.
        "_at_any_",
        "push_load::",
        "a_caller_at_its_limits_of_recipients",
        "a_catch_up_pauses",
        "a_pass_skips_unexpired_rows",
        "counting_adds_no_call",
        "every_call_may_be_lost",
        "every_step_of_a_backup",
        "nothing_is_ever_stored_at_or_below",
        "whatever_happens_a_stream_shows",
    ];

    #[test]
    fn the_behaviour_tests_pass_in_the_newest_edition_too() {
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
