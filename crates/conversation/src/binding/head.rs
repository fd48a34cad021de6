//! A member's signed statement of where its history ends, and the messages that ask for one (decision 0039).

use conclave_crypto::{AgentId, AgentKey, IssuedAt, Signature};

use super::cipher::{separated, take};
use crate::membership::Membership;
use crate::values::RecordHash;

pub(super) const HEAD_REQUEST: u8 = 0x10;
const HEAD_MARKER: u8 = 0x11;
pub(super) const HEAD_ANSWER: u8 = 0x12;

/// The end of a certified history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    /// The number of certified records.
    pub records: u64,
    /// The hash of the last one.
    pub record_hash: RecordHash,
}

impl Head {
    /// The end of a history without records.
    pub const EMPTY: Self = Self {
        records: 0,
        record_hash: RecordHash::from_bytes([0; 32]),
    };
}

/// The posts that a member has beyond its head. Others can keep a post from being certified, so a head alone would let them show
/// that a member said nothing more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Pending {
    /// The number of the member's own posts that are not certified.
    pub unfinished: u32,
    /// Whether the member has voted for a record after the head. Others may have certified that record.
    pub is_staged: bool,
}

impl Pending {
    fn parse(rest: &mut &[u8]) -> Option<Self> {
        let unfinished = u32::from_be_bytes(take(rest)?);
        let [staged] = take::<1>(rest)?;
        (staged <= 1).then_some(Self {
            unfinished,
            is_staged: staged == 1,
        })
    }
}

/// Why a member signs a head. The signature covers it, so a member that only confirmed cannot be shown as the exporter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeadRole {
    /// The member writes an export.
    Exporter,
    /// The member answers an exporter's request.
    Confirmer,
}

/// "At this time, I had no certified record after this one, and these posts pending." Well formed, but not verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeadStatement {
    /// The signer.
    pub member: AgentId,
    /// The end of the signer's history.
    pub head: Head,
    /// The signer's posts beyond that end.
    pub pending: Pending,
    /// The signer's clock, rounded down.
    pub time: IssuedAt,
    /// The signature over the role, the membership's hash, the head, the time and the pending posts.
    pub signature: Signature,
}

impl HeadStatement {
    /// Signs a head at `unix_ms`. Returns `None` if `key` is no member's, or the time is after the year 9999.
    pub fn sign(
        role: HeadRole,
        membership: &Membership,
        head: Head,
        pending: Pending,
        unix_ms: u64,
        key: &AgentKey,
    ) -> Option<Self> {
        let time = IssuedAt::from_unix_seconds(unix_ms / 1_000)?;
        Some(Self {
            member: membership.card_with_key(&key.public_key())?.agent_id(),
            head,
            pending,
            time,
            signature: key.sign(&signed(role, membership, &claim(head, time, pending))),
        })
    }

    /// Whether the named member signed the statement in this role, for this conversation.
    pub fn verifies(&self, role: HeadRole, membership: &Membership) -> bool {
        let signed = signed(role, membership, &claim(self.head, self.time, self.pending));
        let card = membership.card(&self.member);
        card.is_some_and(|card| card.public_key().verify(&signed, &self.signature).is_ok())
    }
}

fn signed(role: HeadRole, membership: &Membership, claim: &[u8]) -> Vec<u8> {
    let purpose = match role {
        HeadRole::Exporter => "export-ending",
        HeadRole::Confirmer => "export-confirmation",
    };
    separated(purpose, &[membership.hash().as_bytes(), claim])
}

fn claim(head: Head, time: IssuedAt, pending: Pending) -> Vec<u8> {
    [
        &head.records.to_be_bytes()[..],
        head.record_hash.as_bytes(),
        &time.unix_seconds().to_be_bytes(),
        &pending.unfinished.to_be_bytes(),
        &[pending.is_staged.into()],
    ]
    .concat()
}

/// One step of confirming a head. Only the answer is signed: any member may ask, and only members have the topic's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeadMessage {
    /// Asks members to sign their heads.
    Request {
        /// The exporter.
        asker: AgentId,
        /// Bit `i` is set if the member at index `i` is asked.
        member_mask: u32,
        /// The exporter's clock, in milliseconds. Only the exporter uses it.
        asked_ms: u64,
    },
    /// Random bytes. A member that reads its own marker has read everything that was published before it.
    Marker([u8; 16]),
    /// A statement in the role [`HeadRole::Confirmer`].
    Answer(HeadStatement),
}

impl HeadMessage {
    /// Encodes the message as the content of an envelope.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Request {
                asker,
                member_mask,
                asked_ms,
            } => [
                &[HEAD_REQUEST][..],
                asker.as_bytes(),
                &member_mask.to_be_bytes(),
                &asked_ms.to_be_bytes(),
            ]
            .concat(),
            Self::Marker(random) => [&[HEAD_MARKER][..], random].concat(),
            Self::Answer(answer) => [
                &[HEAD_ANSWER][..],
                answer.member.as_bytes(),
                &claim(answer.head, answer.time, answer.pending),
                answer.signature.as_bytes(),
            ]
            .concat(),
        }
    }

    pub(super) fn parse(mut content: &[u8]) -> Option<Self> {
        let rest = &mut content;
        let message = match take(rest)? {
            [HEAD_REQUEST] => Self::Request {
                asker: AgentId::from_bytes(take(rest)?),
                member_mask: u32::from_be_bytes(take(rest)?),
                asked_ms: u64::from_be_bytes(take(rest)?),
            },
            [HEAD_MARKER] => Self::Marker(take(rest)?),
            [HEAD_ANSWER] => Self::Answer(HeadStatement {
                member: AgentId::from_bytes(take(rest)?),
                head: Head {
                    records: u64::from_be_bytes(take(rest)?),
                    record_hash: RecordHash::from_bytes(take(rest)?),
                },
                time: IssuedAt::from_unix_seconds(u64::from_be_bytes(take(rest)?))?,
                pending: Pending::parse(rest)?,
                signature: Signature::from_bytes(take(rest)?).ok()?,
            }),
            _ => return None,
        };
        rest.is_empty().then_some(message)
    }
}
