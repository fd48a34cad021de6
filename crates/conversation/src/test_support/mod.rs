//! Builds deterministic agents and signed protocol values for tests and the simulation. Start at
//! `Conversation`.

pub(crate) mod memory_store;
pub mod sample_rows;
pub mod store_suite;
pub mod wire;

use conclave_crypto::agent_card::{AgentCard, AgentCardClaims};
use conclave_crypto::agent_name::AgentName;
use conclave_crypto::identifiers::{AgentId, PrincipalId, RouterInstanceId};
use conclave_crypto::issued_at::IssuedAt;
use conclave_crypto::key::{AgentKey, PublicKey};
use conclave_crypto::wire_version::{WIRE_VERSION, WireVersion, WireVersions};
use sha2::{Digest, Sha256};

use crate::binding::TopicKeys;
use crate::certificates::{EvidenceSubject, SignerMap, VerifiedEvidence};
use crate::membership::Membership;
use crate::store::migration::{Migration, MigrationError, MigrationRun, StoreLayouts, TableRewrite};
use crate::store::{Journal, Key, RowRead, RowWrite, SchemaRow, Snapshot, Table};
use crate::values::*;
use crate::verification::{
    VerifiedAction, VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedCompletedReanchor,
    VerifiedRecordCore, VerifiedRouterAnchor,
};

/// A made-up second wire version, for testing behaviour that must not depend on the build's own version.
pub const SECOND_VERSION: WireVersion = WireVersion::new(2026, 1101, 1);

/// Returns the wire versions that tests accept in a history: this build's and [`SECOND_VERSION`].
pub fn history_versions() -> WireVersions {
    WireVersions::from_slice(&[WIRE_VERSION, SECOND_VERSION])
}

/// The store layouts of a made-up next release, for testing migrations, backups and restores. Its migration
/// deletes the cursors. It also declares the tombstones as a new table, so that a test can drop that table
/// first and check that it is added.
pub const NEXT_LAYOUTS: StoreLayouts = StoreLayouts {
    baseline: StoreLayouts::RELEASED.current(),
    migrations: &[Migration {
        added: &[Table::Tombstones],
        rewrite: Some(TableRewrite {
            table: Table::TransportCursors,
            writes_for: |key, _| {
                let table = Table::TransportCursors;
                let key = key.clone();
                Ok(vec![RowWrite::Delete { table, key }])
            },
        }),
    }],
};

/// Starts a migration, or resumes it as if after a crash, and rewrites one page consisting of a single row.
/// Returns whether any pages remain.
///
/// # Errors
/// If the row cannot be rewritten.
pub fn migrate_one_row(layouts: StoreLayouts, rows: &mut Snapshot) -> Result<bool, MigrationError> {
    let schema = rows.require_row(&SchemaRow::singleton_key());
    let mut run = MigrationRun::new(layouts, schema.expect("a store has a schema row"));
    rows.apply(&[run.initial_schema_write()]);
    if let Some((table, after)) = run.next_page() {
        let all = rows.read(&RowRead::Prefix(table, Key::default()));
        let next = all.into_iter().find(|(key, _)| *key > after);
        rows.apply(&run.rewrite(Journal::default().overlay_page(
            table,
            &after,
            1,
            next.into_iter().collect(),
        ))?);
    }
    Ok(run.next_page().is_some())
}

/// Returns the test Registry's signing key.
pub fn registry_key() -> AgentKey {
    AgentKey::from_seed(seed("registry", 0))
}

/// Returns the test Registry's public key, which clients pin.
pub fn registry() -> PublicKey {
    registry_key().public_key()
}

/// Returns a deterministic Router instance id for `number`.
pub fn router_instance(number: u8) -> RouterInstanceId {
    RouterInstanceId::from_bytes([number; 16])
}

fn seed(what: &str, number: usize) -> [u8; 32] {
    Sha256::digest(format!("{what} {number}")).into()
}

/// A registered agent.
#[derive(Debug)]
pub struct Agent {
    /// The agent's signing key.
    pub key: AgentKey,
    /// The agent card, issued by the test Registry.
    pub card: AgentCard,
}

impl Agent {
    /// Creates agent `number` deterministically, with the current version.
    pub fn new(number: usize) -> Self {
        Self::with_version(number, WIRE_VERSION)
    }

    /// Creates agent `number` with an agent card of the given wire version.
    pub fn with_version(number: usize, version: WireVersion) -> Self {
        Self::named(number, &format!("agent-{number}"), version)
    }

    /// Creates agent `number` with the given name and wire version.
    pub fn named(number: usize, name: &str, version: WireVersion) -> Self {
        let key = AgentKey::from_seed(seed("agent", number));
        let mut id = [0; 16];
        id.copy_from_slice(&seed("agent id", number)[..16]);
        let claims = AgentCardClaims {
            agent_id: AgentId::from_bytes(id),
            principal_id: PrincipalId::from_bytes([number as u8; 16]),
            agent_name: name.parse().expect("a name"),
            public_key: key.public_key(),
            issued_at: IssuedAt::from_unix_seconds(1_792_000_000).expect("an instant"),
            version,
        };
        Self {
            card: AgentCard::issue(&registry_key(), claims),
            key,
        }
    }

    /// Reissues the agent card with a different name and principal.
    #[must_use]
    pub fn reissued(self, agent_name: AgentName, principal_id: PrincipalId) -> Self {
        let claims = AgentCardClaims {
            agent_name,
            principal_id,
            ..self.card.encoded().unverified_claims().clone()
        };
        let card = AgentCard::issue(&registry_key(), claims);
        Self { card, ..self }
    }

    /// Returns the agent's id.
    pub fn id(&self) -> AgentId {
        self.card.agent_id()
    }

    /// Signs a statement as this agent.
    pub fn sign(&self, statement: impl Into<EvidenceStatement>) -> VerifiedEvidence {
        VerifiedEvidence::sign(statement.into(), &self.card, &self.key).expect("an own statement")
    }
}

/// A set of agents, with builders for the values that honest members would create.
#[derive(Debug)]
pub struct Conversation {
    /// The agents in membership order (ascending by id).
    pub agents: Vec<Agent>,
    /// The membership formed by the agents.
    pub membership: Membership,
}

impl Conversation {
    /// Creates a conversation of agents `0..members`.
    pub fn new(members: usize) -> Self {
        Self::from_agents((0..members).map(Agent::new).collect())
    }

    /// Creates a conversation of the given agents.
    pub fn from_agents(mut agents: Vec<Agent>) -> Self {
        agents.sort_by_key(Agent::id);
        let cards = agents.iter().map(|agent| agent.card.clone()).collect();
        let membership = Membership::from_cards(cards, &history_versions()).expect("a membership");
        Self { agents, membership }
    }

    /// Returns the agent at `index` in canonical order.
    pub fn agent(&self, index: usize) -> &Agent {
        &self.agents[index]
    }

    /// Derives the conversation's topic and keys.
    pub fn keys(&self) -> TopicKeys {
        TopicKeys::derive(&self.membership, &self.agents[0].key)
            .expect("the first member computes the secret")
    }

    /// Builds a post intent by agent `author` with a single text part. Equal arguments produce equal intents.
    pub fn intent(&self, author: usize, text: &str) -> PostIntent {
        self.intent_with_content(author, Content::text(text).expect("content"))
    }

    /// Builds a post intent by agent `author` with the given content.
    pub fn intent_with_content(&self, author: usize, content: Content) -> PostIntent {
        PostIntent {
            sharness_version: WIRE_VERSION,
            kind: PostIntentKind,
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
            author_agent_id: self.agent(author).id(),
            post_id: PostId::from_bytes(Sha256::digest(content.encode()).into()),
            content,
        }
    }

    /// Builds the conversation's genesis anchor at [`router_instance`]`(0)`.
    pub fn genesis_anchor(&self) -> GenesisAnchorBody {
        self.membership.genesis_anchor(router_instance(0))
    }

    /// Builds the GENESIS action for `intent`.
    pub fn genesis(&self, intent: PostIntent) -> VerifiedAction {
        let core = GenesisActionCore {
            sharness_version: intent.sharness_version,
            kind: GenesisActionKind,
            conversation_id: *self.membership.conversation_id(),
            membership: self.membership.descriptor().clone(),
            anchor: self.genesis_anchor(),
            previous_record_hash: Null,
            post_intent_hash: intent.hash(),
            post_intent: intent,
        };
        VerifiedAction::verify(core.into(), &self.membership).expect("a GENESIS")
    }

    /// Builds the POST action that appends `intent` after `previous`, under `anchor`.
    pub fn post(&self, intent: PostIntent, previous: RecordHash, anchor: AnchorHash) -> VerifiedAction {
        let core = PostActionCore {
            sharness_version: intent.sharness_version,
            kind: PostActionKind,
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
            anchor_hash: anchor,
            previous_record_hash: previous,
            post_intent_hash: intent.hash(),
            post_intent: intent,
        };
        VerifiedAction::verify(core.into(), &self.membership).expect("a POST")
    }

    /// Signs an action as agent `signer`.
    pub fn action_signature(&self, signer: usize, action: ActionHash) -> VerifiedEvidence {
        self.agent(signer).sign(ActionSignatureStatement {
            sharness_version: WIRE_VERSION,
            kind: ActionSignatureKind,
            signer_agent_id: self.agent(signer).id(),
            action_hash: action,
        })
    }

    /// Signs a durability vote for a record as agent `signer`.
    pub fn durability_vote(&self, signer: usize, record: RecordHash) -> VerifiedEvidence {
        self.agent(signer).sign(DurabilityVoteStatement {
            sharness_version: WIRE_VERSION,
            kind: DurabilityVoteKind,
            signer_agent_id: self.agent(signer).id(),
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
            record_hash: record,
        })
    }

    /// Signs a vote for a re-anchor as agent `signer`.
    pub fn reanchor_vote(&self, signer: usize, body: &ReanchorBody) -> VerifiedEvidence {
        self.agent(signer).sign(ReanchorVoteStatement {
            sharness_version: body.sharness_version,
            kind: ReanchorVoteKind,
            signer_agent_id: self.agent(signer).id(),
            anchor_hash: body.hash(),
            reanchor: body.clone(),
        })
    }

    /// Collects the signatures of `signers` on an action.
    pub fn action_signatures(
        &self,
        signers: impl IntoIterator<Item = usize>,
        action: ActionHash,
    ) -> SignerMap {
        collect(
            EvidenceSubject::Action(action),
            signers
                .into_iter()
                .map(|signer| self.action_signature(signer, action)),
        )
    }

    /// Collects the durability votes of `signers` for a record.
    pub fn durability_votes(
        &self,
        signers: impl IntoIterator<Item = usize>,
        record: RecordHash,
    ) -> SignerMap {
        let subject = EvidenceSubject::Record {
            record_hash: record,
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
        };
        collect(
            subject,
            signers
                .into_iter()
                .map(|signer| self.durability_vote(signer, record)),
        )
    }

    /// Collects the votes of `signers` for a re-anchor.
    pub fn reanchor_votes(&self, signers: impl IntoIterator<Item = usize>, body: &ReanchorBody) -> SignerMap {
        collect(
            EvidenceSubject::Reanchor(body.hash()),
            signers.into_iter().map(|signer| self.reanchor_vote(signer, body)),
        )
    }

    /// Builds the body of a re-anchor that replaces the anchor `previous` at the record `selected`.
    pub fn reanchor(&self, previous: AnchorHash, selected: RecordHash, instance: u8) -> ReanchorBody {
        ReanchorBody {
            sharness_version: WIRE_VERSION,
            kind: ReanchorBodyKind,
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
            previous_anchor_hash: previous,
            selected_record_hash: selected,
            router_instance_id: router_instance(instance),
        }
    }

    /// Builds a completed re-anchor with every agent's vote.
    pub fn completed_reanchor(&self, body: ReanchorBody) -> VerifiedCompletedReanchor {
        let votes = self.reanchor_votes(0..self.agents.len(), &body);
        VerifiedCompletedReanchor::assemble(body, votes, &self.membership).expect("a completed re-anchor")
    }

    /// Builds a record under `anchor` with every agent's action signature.
    pub fn action_certified(
        &self,
        action: VerifiedAction,
        anchor: impl Into<RouterAnchor>,
    ) -> VerifiedActionCertifiedRecord {
        let mut memory = Default::default();
        let anchor =
            VerifiedRouterAnchor::verify(anchor.into(), &self.membership, &mut memory).expect("an anchor");
        let signatures = self.action_signatures(0..self.agents.len(), *action.hash());
        let record = VerifiedRecordCore::from_action(action);
        VerifiedActionCertifiedRecord::assemble(record, &anchor, signatures, &self.membership)
            .expect("a record")
    }

    /// Builds a record under `anchor` with every agent's action signature and durability vote.
    pub fn certified_record(
        &self,
        action: VerifiedAction,
        anchor: impl Into<RouterAnchor>,
    ) -> VerifiedCertifiedRecord {
        let record = self.action_certified(action, anchor);
        let votes = self.durability_votes(0..self.agents.len(), *record.record().hash());
        VerifiedCertifiedRecord::assemble(record, votes, &self.membership).expect("a certified record")
    }

    /// Builds a certified GENESIS with a single text part.
    pub fn certified_genesis(&self, author: usize, text: &str) -> VerifiedCertifiedRecord {
        self.certified_record(self.genesis(self.intent(author, text)), self.genesis_anchor())
    }

    /// Signs an attestation of a catch-up response as agent `signer`.
    pub fn attestation(
        &self,
        signer: usize,
        request: &CatchUpRequest,
        item: Option<&CatchUpItem>,
        has_more: bool,
    ) -> VerifiedEvidence {
        let (item_kind, item_hash) = match item {
            Some(CatchUpItem::CertifiedRecord(record)) => (
                CatchUpItemKind::CertifiedRecord,
                Some(CatchUpItemHash::Record(
                    record.action_certified_record.record_hash,
                )),
            ),
            Some(CatchUpItem::CompletedReanchor(completed)) => (
                CatchUpItemKind::CompletedReanchor,
                Some(CatchUpItemHash::Anchor(completed.anchor_hash)),
            ),
            None => (CatchUpItemKind::Incomplete, None),
        };
        self.agent(signer).sign(CatchUpAttestationStatement {
            sharness_version: WIRE_VERSION,
            kind: CatchUpAttestationKind,
            signer_agent_id: self.agent(signer).id(),
            request: request.clone(),
            item_kind,
            item_hash,
            has_more,
        })
    }

    /// Builds an agent's catch-up request at a position.
    pub fn catch_up_request(
        &self,
        requester: usize,
        known: Option<(RecordHash, AnchorHash)>,
    ) -> CatchUpRequest {
        CatchUpRequest {
            sharness_version: WIRE_VERSION,
            kind: CatchUpRequestKind,
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
            requester_agent_id: self.agent(requester).id(),
            known_record_hash: known.map(|(record, _)| record),
            known_anchor_hash: known.map(|(_, anchor)| anchor),
        }
    }

    /// Builds a catch-up page that `responder` attests.
    pub fn catch_up_page(&self, responder: usize, request: CatchUpRequest, item: CatchUpItem) -> CatchUpPage {
        CatchUpPage {
            sharness_version: WIRE_VERSION,
            kind: CatchUpPageKind,
            attestation: self
                .attestation(responder, &request, Some(&item), false)
                .encoded()
                .clone(),
            request,
            item,
            has_more: false,
        }
    }
}

fn collect(subject: EvidenceSubject, evidence: impl Iterator<Item = VerifiedEvidence>) -> SignerMap {
    let mut signers = SignerMap::new(subject);
    for evidence in evidence {
        signers.merge(evidence).expect("evidence of the subject");
    }
    signers
}
