//! Sample rows and transitions for store tests. Ids are derived from readable labels, and nothing is signed.

use conclave_crypto::{AgentId, MessageId, RouterInstanceId};

use crate::store::Transition;
use crate::store::rows::*;
use crate::store::transition::*;
use crate::values::{
    ActionHash, AnchorHash, ConversationId, DeliveryToken, MembershipHash, PostId, RecordHash,
};

/// The label of the local agent.
pub const LOCAL: &str = "agt_local";
/// The label of another member.
pub const OTHER: &str = "agt_other";
/// The label of the conversation.
pub const CONVERSATION: &str = "cnv_1";

/// An id that can be built from a readable label.
pub trait FromLabel {
    /// Returns the id whose bytes are `label` padded with zeros. Panics if the label is too long.
    fn from_label(label: &str) -> Self;
}

macro_rules! labelled {
    ($($id:ty),+) => {$(
        impl FromLabel for $id {
            fn from_label(label: &str) -> Self {
                let mut bytes = [0; size_of::<$id>()];
                bytes[..label.len()].copy_from_slice(label.as_bytes());
                Self::from_bytes(bytes)
            }
        }
    )+};
}
labelled!(AgentId, ConversationId, DeliveryToken, MessageId, PostId);
labelled!(
    ActionHash,
    AnchorHash,
    MembershipHash,
    RecordHash,
    RouterInstanceId
);

/// Builds an id from a readable label.
pub fn id<T: FromLabel>(label: &str) -> T {
    T::from_label(label)
}

/// Builds the transition that binds the store to `agent`.
pub fn identity(agent: &str) -> BindIdentity {
    BindIdentity {
        identity: IdentityBindingRow {
            agent_id: id(agent),
            canonical_agent_card: format!("card of {agent}"),
            key_used_elsewhere: false,
        },
    }
}

/// Builds the rows of an empty conversation with the given membership and the genesis anchor `anc_1`.
pub fn foundation(membership: &str) -> GenesisRows {
    GenesisRows {
        membership: MembershipRow {
            conversation_id: id(CONVERSATION),
            membership_hash: id(&format!("hash of {membership}")),
            canonical_membership: membership.to_owned(),
        },
        anchor: AnchorRow {
            conversation_id: id(CONVERSATION),
            anchor_hash: id("anc_1"),
            position: 0,
            previous_anchor_hash: None,
            selected_record_hash: None,
            canonical_anchor: "anchor".to_owned(),
        },
    }
}

/// Builds the row of a pending post by the local agent.
pub fn intent(post: &str, number: u64) -> PostIntentRow {
    PostIntentRow {
        author_agent_id: id(LOCAL),
        post_id: id(post),
        intent_sequence: number,
        conversation_id: id(CONVERSATION),
        membership_hash: id("hash of members"),
        canonical_intent: format!("intent of {post}"),
        send_key: None,
    }
}

/// Builds the row that locks `action` as the successor of the record `previous`.
pub fn lock(previous: Option<&str>, action: &str) -> ProposalLockRow {
    ProposalLockRow {
        conversation_id: id(CONVERSATION),
        predecessor_key: ProposalLockRow::predecessor_key(previous.map(id)),
        previous_record_hash: previous.map(id),
        action_hash: id(action),
        canonical_action_core: format!("core of {action}"),
    }
}

/// Builds the staged record for `action`, with the label `record of <action>`.
pub fn record(previous: Option<&str>, action: &str, author: &str, post: &str) -> StagedRecordRow {
    StagedRecordRow {
        conversation_id: id(CONVERSATION),
        record_hash: id(&format!("record of {action}")),
        previous_record_hash: previous.map(id),
        membership_hash: id("hash of members"),
        anchor_hash: id("anc_1"),
        action_hash: id(action),
        author_agent_id: id(author),
        post_id: id(post),
        canonical_record_core: format!("record core of {action}"),
    }
}

/// Builds the row for `signer`'s signature or vote on `subject`.
pub fn evidence(subject: impl Into<EvidenceSubjectId>, signer: &str) -> EvidenceRow {
    let subject = subject.into();
    EvidenceRow {
        conversation_id: id(CONVERSATION),
        evidence_kind: subject.kind(),
        subject_id: subject,
        evidence_key: id(signer),
        canonical_evidence: format!("{signer} on {subject}"),
    }
}

/// Builds an action signature and a durability vote from each signer.
pub fn signatures_and_votes(record: &StagedRecordRow, signers: &[&str]) -> Vec<EvidenceRow> {
    signers
        .iter()
        .flat_map(|signer| {
            [
                evidence(record.action_hash, signer),
                evidence(record.record_hash, signer),
            ]
        })
        .collect()
}

/// Builds the obligation to send a copy of `record`.
pub fn obligation(record: &StagedRecordRow, number: u64) -> DisseminationObligationRow {
    DisseminationObligationRow {
        conversation_id: record.conversation_id,
        record_hash: record.record_hash,
        obligation_sequence: number,
        outbound_id: None,
    }
}

/// Builds an unacknowledged delivery with the token `dlv_<number>`.
pub fn delivery(number: u64) -> PostCompletion {
    PostCompletion::Delivery(DeliveryState {
        delivery_token: id(&format!("dlv_{number}")),
        delivery_sequence: number,
        acknowledged: false,
    })
}

/// Builds a dummy packed signature for the member at index `member`.
pub fn packed_statement(member: u8) -> PackedStatement {
    PackedStatement {
        member,
        form: StatementForm::Signature([member; 64]),
    }
}

/// Builds the transition that certifies a staged record with the signatures and votes of both sample agents,
/// which are members 0 and 2.
pub fn certify_transition(
    record: &StagedRecordRow,
    ordinal: u64,
    completion: PostCompletion,
) -> CertifyRecord {
    CertifyRecord {
        record: record.clone(),
        ordinal,
        evidence: signatures_and_votes(record, &[LOCAL, OTHER]),
        packed: PackedRecord {
            action: PackedAction::Text(record.canonical_record_core.clone().into_bytes()),
            signatures: [0, 2].map(packed_statement).to_vec(),
            votes: [0, 2].map(packed_statement).to_vec(),
        },
        completion,
        received_whole: false,
    }
}

/// Builds the transition that adds member 1's late vote to the certified record of `action`.
pub fn late_vote(action: &str, ordinal: u64, signer: &str) -> AddLateEvidence {
    AddLateEvidence {
        conversation_id: id(CONVERSATION),
        ordinal,
        record_hash: id(&format!("record of {action}")),
        kind: EvidenceKind::Durability,
        signer: id(signer),
        statement: packed_statement(1),
    }
}

/// Builds an outbox row with the id `msg_<number>`.
pub fn outbound(number: u64) -> OutboundRow {
    OutboundRow {
        outbound_sequence: number,
        outbound_id: id(&format!("msg_{number}")),
        conversation_id: id(CONVERSATION),
        canonical_signed_message: format!("envelope {number}"),
        epoch: crate::binding::RetentionEpoch::GENESIS,
        attempted: false,
        disposition: OutboundState::Pending,
        wire_version: conclave_crypto::WIRE_VERSION,
    }
}

/// Builds a re-anchor candidate that would replace the anchor `anc_1` at the GENESIS record.
pub fn candidate(anchor: &str, instance: &str) -> ReanchorRow {
    ReanchorRow {
        conversation_id: id(CONVERSATION),
        anchor_hash: id(anchor),
        previous_anchor_hash: id("anc_1"),
        router_instance_id: id(instance),
        selected_record_hash: id("record of genesis"),
        canonical_body: format!("body of {anchor}"),
        canonical_completed_reanchor: None,
    }
}

/// Builds a `HeadLock` for `action` and its record.
pub fn head_lock(action: &str) -> HeadLock {
    HeadLock {
        action_hash: id(action),
        record_hash: id(&format!("record of {action}")),
    }
}

/// Builds the transition that completes a staged re-anchor candidate.
pub fn leave_anchor(candidate: &ReanchorRow, released: Option<HeadLock>) -> SwitchAnchor {
    let completed = format!("completed {}", candidate.anchor_hash);
    SwitchAnchor {
        reanchor: ReanchorRow {
            canonical_completed_reanchor: Some(completed.clone()),
            ..candidate.clone()
        },
        anchor: AnchorRow {
            conversation_id: id(CONVERSATION),
            anchor_hash: candidate.anchor_hash,
            position: 1,
            previous_anchor_hash: Some(candidate.previous_anchor_hash),
            selected_record_hash: Some(candidate.selected_record_hash),
            canonical_anchor: completed,
        },
        released,
        adopted: false,
    }
}

/// Builds the transition that locks `action` as the successor of the record `previous`.
pub fn lock_transition(previous: Option<&str>, action: &str) -> LockProposal {
    LockProposal {
        lock: lock(previous, action),
    }
}

/// Builds the transition that stages `record`, together with the obligation to send its copy.
pub fn stage_transition(record: &StagedRecordRow, obligation_number: u64) -> StageRecord {
    StageRecord {
        obligation: obligation(record, obligation_number),
        record: record.clone(),
    }
}

/// Builds the transition that adds envelope `number` to the outbox.
pub fn enqueue_transition(number: u64) -> EnqueueOutbound {
    EnqueueOutbound {
        outbound: outbound(number),
    }
}

/// Builds the transitions that bind the store to the local agent and certify a GENESIS written by the other
/// agent.
pub fn certified_genesis() -> Vec<Transition> {
    let genesis = record(None, "genesis", OTHER, "post 0");
    vec![
        identity(LOCAL).into(),
        LockGenesis {
            genesis_rows: foundation("members"),
            lock: lock(None, "genesis"),
        }
        .into(),
        stage_transition(&genesis, 0).into(),
        certify_transition(&genesis, 0, delivery(0)).into(),
    ]
}

/// The label of the head after [`certified_genesis`].
pub const HEAD: Option<&str> = Some("record of genesis");
