//! Template-based encoders for the five values that a member hashes or signs most often.
//!
//! A member encodes these values dozens of times per post, and startup encodes every stored post intent.
//! `serde_jcs` allocates for each field and sorts the fields every time. In a template the fields are already
//! sorted, and the only one that can contain escapes is the content, which is already canonical text.
//! `tests/values/encoding.rs` compares each template with `serde_jcs`.

use conclave_crypto::canonical_json;

use super::{
    ActionCore, ActionSignatureStatement, DurabilityVoteStatement, EvidenceStatement, PostActionCore,
    PostIntent, PostRecordCore, RecordCore, content_splicing,
};

pub(super) fn encode_intent(intent: &PostIntent) -> Vec<u8> {
    intent_text(intent).into_bytes()
}

pub(super) fn encode_post_action(action: &PostActionCore) -> Vec<u8> {
    post_action_text(action).into_bytes()
}

pub(super) fn encode_action(action: &ActionCore) -> Vec<u8> {
    match action {
        ActionCore::Post(post) => encode_post_action(post),
        ActionCore::Genesis(_) => content_splicing::encode(action),
    }
}

pub(super) fn encode_record(record: &RecordCore) -> Vec<u8> {
    match record {
        RecordCore::Post(post) => post_record_text(post).into_bytes(),
        RecordCore::Genesis(_) => content_splicing::encode(record),
    }
}

pub(super) fn encode_statement(statement: &EvidenceStatement) -> Vec<u8> {
    match statement {
        EvidenceStatement::ActionSignature(signature) => signature_text(signature).into_bytes(),
        EvidenceStatement::DurabilityVote(vote) => vote_text(vote).into_bytes(),
        EvidenceStatement::ReanchorVote(_) | EvidenceStatement::CatchUpAttestation(_) => {
            canonical_json::encode(statement)
        }
    }
}

fn intent_text(intent: &PostIntent) -> String {
    format!(
        r#"{{"authorAgentId":"{}","content":{},"conversationId":"{}","kind":"post_intent","membershipHash":"{}","postId":"{}","sharnessVersion":"{}"}}"#,
        intent.author_agent_id,
        intent.content.as_str(),
        intent.conversation_id,
        intent.membership_hash,
        intent.post_id,
        intent.sharness_version,
    )
}

fn post_action_text(action: &PostActionCore) -> String {
    format!(
        r#"{{"anchorHash":"{}","conversationId":"{}","kind":"POST","membershipHash":"{}","postIntent":{},"postIntentHash":"{}","previousRecordHash":"{}","sharnessVersion":"{}"}}"#,
        action.anchor_hash,
        action.conversation_id,
        action.membership_hash,
        intent_text(&action.post_intent),
        action.post_intent_hash,
        action.previous_record_hash,
        action.sharness_version,
    )
}

fn post_record_text(record: &PostRecordCore) -> String {
    format!(
        r#"{{"action":{},"actionHash":"{}","anchorHash":"{}","kind":"record_core","membershipHash":"{}","sharnessVersion":"{}"}}"#,
        post_action_text(&record.action),
        record.action_hash,
        record.anchor_hash,
        record.membership_hash,
        record.sharness_version,
    )
}

fn signature_text(signature: &ActionSignatureStatement) -> String {
    format!(
        r#"{{"actionHash":"{}","kind":"action_signature","sharnessVersion":"{}","signerAgentId":"{}"}}"#,
        signature.action_hash, signature.sharness_version, signature.signer_agent_id,
    )
}

fn vote_text(vote: &DurabilityVoteStatement) -> String {
    format!(
        r#"{{"conversationId":"{}","kind":"durability_vote","membershipHash":"{}","recordHash":"{}","sharnessVersion":"{}","signerAgentId":"{}"}}"#,
        vote.conversation_id,
        vote.membership_hash,
        vote.record_hash,
        vote.sharness_version,
        vote.signer_agent_id,
    )
}
