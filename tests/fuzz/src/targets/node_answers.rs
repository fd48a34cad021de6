//! Fuzzes the parsers of responses from EVM chain nodes.

use conclave_wallet::blockchain_verifier::BlockChoice;
use conclave_wallet::evm::rpc::{NodeFault, parse_block, parse_verdict};

/// Checks that a response that is valid for one block or chain is rejected for any other.
pub fn run(data: &[u8]) {
    if let Ok(header) = parse_block(data, BlockChoice::Latest) {
        let number = header.block.number;
        assert_eq!(parse_block(data, BlockChoice::Number(number)), Ok(header));
        let other = number.wrapping_add(1);
        assert_eq!(
            parse_block(data, BlockChoice::Number(other)),
            Err(NodeFault::OtherBlock {
                requested: other,
                returned: number
            })
        );
    }
    let verdicts = [1, 2].map(|chain_id| parse_verdict(data, chain_id));
    assert!(verdicts.iter().any(Result::is_err));
}
