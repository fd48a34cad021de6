//! Defines how many signers each kind of certificate needs ("Certificates and certified records").

use conclave_crypto::identifiers::AgentId;

/// Returns `q(n)`, the quorum size for `n` members (2 to 32).
pub const fn quorum(members: usize) -> usize {
    if members < 4 {
        members
    } else {
        members - (members - 1) / 3
    }
}

/// Returns `f(n)`, the number of Byzantine members that a conversation of `n` members tolerates. It is zero
/// for fewer than four.
pub const fn tolerated_faults(members: usize) -> usize {
    if members < 4 { 0 } else { (members - 1) / 3 }
}

/// Returns how many *other* members must respond to confirm a catch-up position: `q(n) - 1`.
pub const fn catch_up_responses_needed(members: usize) -> usize {
    quorum(members) - 1
}

/// Returns how many durability votes a recovering member needs before it stages a successor to its head:
/// `n - q(n) + 1`.
pub const fn successor_votes_needed(members: usize) -> usize {
    members - quorum(members) + 1
}

/// The rule for which members must sign for a certificate to be complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CertificateRule {
    /// The action certificate of GENESIS, which every member must sign.
    GenesisAction,
    /// The action certificate of a POST, which needs a quorum that includes the author.
    PostAction {
        /// The post's author.
        author: AgentId,
    },
    /// A durability certificate, which needs a quorum.
    Durability,
    /// A re-anchor certificate, which needs a quorum.
    Reanchor,
}

impl CertificateRule {
    /// Returns the minimum number of signers for a conversation of `members` members.
    pub const fn signers_min(&self, members: usize) -> usize {
        match self {
            Self::GenesisAction => members,
            Self::PostAction { .. } | Self::Durability | Self::Reanchor => quorum(members),
        }
    }

    /// Returns whether `signers` distinct signers, out of `members` members, satisfy the rule. `has_signed`
    /// reports whether a given member is among the signers.
    pub(crate) fn is_met(
        &self,
        signers: usize,
        members: usize,
        has_signed: impl Fn(&AgentId) -> bool,
    ) -> bool {
        (self.signers_min(members)..=members).contains(&signers)
            && self.required_signer().is_none_or(has_signed)
    }

    /// Returns the member that must be among the signers, if any.
    pub const fn required_signer(&self) -> Option<&AgentId> {
        match self {
            Self::PostAction { author } => Some(author),
            Self::GenesisAction | Self::Durability | Self::Reanchor => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    // CONV-C02
    #[test]
    fn quorum_thresholds_match_the_expected_values_for_2_to_32_members() {
        let quorums = [
            2, 3, 3, 4, 5, 5, 6, 7, 7, 8, 9, 9, 10, 11, 11, 12, 13, 13, 14, 15, 15, 16, 17, 17, 18, 19, 19,
            20, 21, 21, 22,
        ];
        for (expected, members) in quorums.into_iter().zip(2..=32) {
            assert_eq!(quorum(members), expected, "q({members})");
            let expected_faults = if members < 4 { 0 } else { members - expected };
            assert_eq!(tolerated_faults(members), expected_faults, "f({members})");
            assert_eq!(catch_up_responses_needed(members), expected - 1);
            assert_eq!(successor_votes_needed(members), members - expected + 1);
            // Two quorums share more members than can be faulty, so they share an honest member.
            assert!(
                2 * quorum(members) - members > tolerated_faults(members),
                "intersection at {members}"
            );
        }
    }
}
