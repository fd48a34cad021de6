//! A member's signed statement of where its history ends, and the messages used to request one (decision
//! 0039).

use conclave_crypto::{AgentId, AgentKey, IssuedAt, Signature};

use super::cipher::{take_array, with_domain_separator};
use crate::membership::Membership;
use crate::values::RecordHash;

pub(super) const HEAD_REQUEST: u8 = 0x10;
const HEAD_MARKER: u8 = 0x11;
pub(super) const HEAD_RESPONSE: u8 = 0x12;

/// The end of a certified history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryHead {
    /// The number of certified records.
    pub records: u64,
    /// The hash of the last certified record.
    pub record_hash: RecordHash,
}

impl HistoryHead {
    /// The head of an empty history.
    pub const EMPTY: Self = Self {
        records: 0,
        record_hash: RecordHash::from_bytes([0; 32]),
    };
}

/// A summary of the uncertified posts that a member holds beyond its head. It is signed along with the head,
/// because other members could otherwise block a post's certification to make it appear that the member had
/// said nothing more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PendingPostSummary {
    /// The number of the member's own posts that are not certified.
    pub unfinished: u32,
    /// Whether the member has voted for a record after the head. Others may have certified that record.
    pub is_staged: bool,
}

impl PendingPostSummary {
    fn parse(rest: &mut &[u8]) -> Option<Self> {
        let unfinished = u32::from_be_bytes(take_array(rest)?);
        let [staged] = take_array::<1>(rest)?;
        (staged <= 1).then_some(Self {
            unfinished,
            is_staged: staged == 1,
        })
    }
}

/// The role in which a member signs a head. The signature covers the role, so a member that only confirmed
/// cannot be presented as the exporter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeadSignerRole {
    /// The member that creates the export.
    Exporter,
    /// A member that responds to the exporter's request for confirmation.
    Confirmer,
}

/// A member's signed claim: "At this time, I had no certified record after this one, and these posts were
/// pending." It is well formed, but not verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeadStatement {
    /// The signer.
    pub member: AgentId,
    /// The end of the signer's history.
    pub head: HistoryHead,
    /// The signer's uncertified posts beyond its head.
    pub pending: PendingPostSummary,
    /// The time of signing by the signer's clock, rounded down to the second.
    pub time: IssuedAt,
    /// The signature over the role, the membership's hash, the head, the time and the pending posts.
    pub signature: Signature,
}

impl HeadStatement {
    /// Signs a head, dated `unix_ms`. Returns `None` if `key` does not belong to a member, or if the time is
    /// after the year 9999.
    pub fn sign(
        role: HeadSignerRole,
        membership: &Membership,
        head: HistoryHead,
        pending: PendingPostSummary,
        unix_ms: u64,
        key: &AgentKey,
    ) -> Option<Self> {
        let time = IssuedAt::from_unix_seconds(unix_ms / 1_000)?;
        Some(Self {
            member: membership.card_with_key(&key.public_key())?.agent_id(),
            head,
            pending,
            time,
            signature: key.sign(&signed_bytes(
                role,
                membership,
                &encode_claim(head, time, pending),
            )),
        })
    }

    /// Returns whether the statement was validly signed by its `member`, in `role` and for this conversation.
    pub fn is_valid(&self, role: HeadSignerRole, membership: &Membership) -> bool {
        let signed = signed_bytes(
            role,
            membership,
            &encode_claim(self.head, self.time, self.pending),
        );
        let card = membership.card(&self.member);
        card.is_some_and(|card| card.public_key().verify(&signed, &self.signature).is_ok())
    }
}

fn signed_bytes(role: HeadSignerRole, membership: &Membership, claim: &[u8]) -> Vec<u8> {
    let purpose = match role {
        HeadSignerRole::Exporter => "export-ending",
        HeadSignerRole::Confirmer => "export-confirmation",
    };
    with_domain_separator(purpose, &[membership.hash().as_bytes(), claim])
}

fn encode_claim(head: HistoryHead, time: IssuedAt, pending: PendingPostSummary) -> Vec<u8> {
    [
        &head.records.to_be_bytes()[..],
        head.record_hash.as_bytes(),
        &time.unix_seconds().to_be_bytes(),
        &pending.unfinished.to_be_bytes(),
        &[pending.is_staged.into()],
    ]
    .concat()
}

/// A message of the exchange in which members confirm their heads for an export. Only the response is signed,
/// because any member may send a request and only members hold the topic's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeadMessage {
    /// Asks members to sign their heads.
    Request {
        /// The exporter.
        requester: AgentId,
        /// The members that should respond: bit `i` selects the member at index `i`.
        member_mask: u32,
        /// The time of the request by the exporter's clock, in milliseconds. Only the exporter uses it.
        requested_ms: u64,
    },
    /// Random bytes that a member publishes before it signs its head. Once it reads its own marker back, it
    /// has read everything published earlier.
    Marker([u8; 16]),
    /// The response to a request: a head statement signed in the role [`HeadSignerRole::Confirmer`].
    Response(HeadStatement),
}

impl HeadMessage {
    /// Encodes the message as the content of an envelope.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Request {
                requester,
                member_mask,
                requested_ms,
            } => [
                &[HEAD_REQUEST][..],
                requester.as_bytes(),
                &member_mask.to_be_bytes(),
                &requested_ms.to_be_bytes(),
            ]
            .concat(),
            Self::Marker(random) => [&[HEAD_MARKER][..], random].concat(),
            Self::Response(response) => [
                &[HEAD_RESPONSE][..],
                response.member.as_bytes(),
                &encode_claim(response.head, response.time, response.pending),
                response.signature.as_bytes(),
            ]
            .concat(),
        }
    }

    pub(super) fn parse(mut content: &[u8]) -> Option<Self> {
        let rest = &mut content;
        let message = match take_array(rest)? {
            [HEAD_REQUEST] => Self::Request {
                requester: AgentId::from_bytes(take_array(rest)?),
                member_mask: u32::from_be_bytes(take_array(rest)?),
                requested_ms: u64::from_be_bytes(take_array(rest)?),
            },
            [HEAD_MARKER] => Self::Marker(take_array(rest)?),
            [HEAD_RESPONSE] => Self::Response(HeadStatement {
                member: AgentId::from_bytes(take_array(rest)?),
                head: HistoryHead {
                    records: u64::from_be_bytes(take_array(rest)?),
                    record_hash: RecordHash::from_bytes(take_array(rest)?),
                },
                time: IssuedAt::from_unix_seconds(u64::from_be_bytes(take_array(rest)?))?,
                pending: PendingPostSummary::parse(rest)?,
                signature: Signature::from_bytes(take_array(rest)?).ok()?,
            }),
            _ => return None,
        };
        rest.is_empty().then_some(message)
    }
}
