//! Checks that a block is fresh, and that the node's headers are recent and consistent (IDENT-062).

use conclave_identity::signature::wallet::{ChainBlock, is_recent_block};

use crate::evm::rpc::NodeFault;

/// The maximum age of a node's newest block, in seconds. Equal to the age limit for a fresh block, because a
/// node that lags further behind would make stale blocks look fresh.
pub const HEAD_AGE_SECONDS_MAX: u64 = conclave_identity::signature::wallet::MAX_BLOCK_AGE_SECONDS;
/// The maximum age of a node's newest block, in seconds, at which the node still counts as up to date. Only
/// then is it trusted when it reports that a later block does not exist. This is five blocks on the slowest
/// chain in use.
pub const HEAD_CURRENT_SECONDS: u64 = 60;

/// A block header, as reported by a chain node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockHeader {
    /// The block's number and timestamp.
    pub block: ChainBlock,
    /// The block's hash, which permanently identifies its state.
    pub hash: [u8; 32],
}

/// Returns whether block `number` is recent enough for a wallet signature in an identity update. `head` is
/// the node's newest block, which must have been read before `block`.
///
/// # Errors
/// [`NodeFault`] if `block` could not be read, the node lags too far behind, or its blocks contradict each
/// other.
pub fn check_block_freshness(
    head: BlockHeader,
    number: u64,
    block: Result<BlockHeader, NodeFault>,
    now_seconds: u64,
) -> Result<bool, NodeFault> {
    let age_seconds = now_seconds.saturating_sub(head.block.timestamp_seconds);
    if age_seconds > HEAD_AGE_SECONDS_MAX {
        return Err(NodeFault::StaleHead { age_seconds });
    }
    match block {
        Err(NodeFault::NoSuchBlock { .. }) if number > head.block.number => {
            if age_seconds > HEAD_CURRENT_SECONDS {
                return Err(NodeFault::StaleHead { age_seconds });
            }
            Ok(false)
        }
        Err(fault) => Err(fault),
        // The block was mined after `head` was fetched, so it is fresh.
        Ok(block) if block.block.number > head.block.number => Ok(true),
        Ok(block) => {
            let is_later = block.block.timestamp_seconds > head.block.timestamp_seconds;
            let is_other = block.block.number == head.block.number && block.hash != head.hash;
            if is_later || is_other {
                return Err(NodeFault::Contradiction);
            }
            Ok(is_recent_block(head.block, block.block))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_800_000_000;

    fn header(number: u64, age_seconds: u64) -> BlockHeader {
        BlockHeader {
            block: ChainBlock {
                number,
                timestamp_seconds: NOW - age_seconds,
            },
            hash: [u8::try_from(number).expect("a small number"); 32],
        }
    }

    fn missing(number: u64) -> Result<BlockHeader, NodeFault> {
        Err(NodeFault::NoSuchBlock { number })
    }

    // API-230
    #[test]
    fn a_block_is_fresh_if_at_most_30_minutes_older_than_the_chain_head() {
        let judge =
            |head, block: BlockHeader| check_block_freshness(head, block.block.number, Ok(block), NOW);
        assert_eq!(judge(header(9, 5), header(9, 5)), Ok(true));
        assert_eq!(judge(header(9, 5), header(2, 1_805)), Ok(true));
        assert_eq!(judge(header(9, 5), header(2, 1_806)), Ok(false));
        assert_eq!(judge(header(9, 5), header(10, 3)), Ok(true));
    }

    // API-231
    #[test]
    fn a_future_block_is_rejected_only_if_the_node_is_up_to_date() {
        assert_eq!(
            check_block_freshness(header(9, 60), 10, missing(10), NOW),
            Ok(false)
        );
        assert_eq!(
            check_block_freshness(header(9, 61), 10, missing(10), NOW),
            Err(NodeFault::StaleHead { age_seconds: 61 })
        );
    }

    // API-231
    #[test]
    fn a_stale_head_missing_block_or_inconsistent_header_is_a_node_fault() {
        let head = header(9, 1_801);
        assert_eq!(
            check_block_freshness(head, 9, Ok(head), NOW),
            Err(NodeFault::StaleHead { age_seconds: 1_801 })
        );
        assert_eq!(
            check_block_freshness(header(9, 5), 8, missing(8), NOW),
            missing(8).map(|_| true)
        );
        assert_eq!(
            check_block_freshness(header(9, 5), 8, Ok(header(8, 4)), NOW),
            Err(NodeFault::Contradiction)
        );
        let other = BlockHeader {
            hash: [0; 32],
            ..header(9, 5)
        };
        assert_eq!(
            check_block_freshness(header(9, 5), 9, Ok(other), NOW),
            Err(NodeFault::Contradiction)
        );
    }
}
