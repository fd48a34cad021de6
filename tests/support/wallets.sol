// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.20;

// Well-behaved and faulty smart contract wallets for tests. tests/support/evm.mjs compiles them.

bytes4 constant ACCEPTED = 0x1626ba7e;
bytes4 constant REFUSED = 0xffffffff;

/// Accepts signatures made by its owner's key. The owner can be changed.
contract OwnedWallet {
    address public owner;

    constructor(address first) {
        owner = first;
    }

    function setOwner(address next) external {
        owner = next;
    }

    function isValidSignature(bytes32 hash, bytes calldata signature) external view virtual returns (bytes4) {
        return accepts(hash, signature) ? ACCEPTED : REFUSED;
    }

    function accepts(bytes32 hash, bytes calldata signature) internal view returns (bool) {
        if (signature.length != 65) return false;
        address signer = ecrecover(hash, uint8(signature[64]), bytes32(signature[0:32]), bytes32(signature[32:64]));
        return signer != address(0) && signer == owner;
    }
}

/// Reverts until `prepare` has been called, and then accepts its owner's signatures.
contract PreparedWallet is OwnedWallet {
    bool public prepared;

    constructor(address first) OwnedWallet(first) {}

    function prepare() external {
        prepared = true;
    }

    function isValidSignature(bytes32 hash, bytes calldata signature) external view override returns (bytes4) {
        require(prepared, "not prepared");
        return accepts(hash, signature) ? ACCEPTED : REFUSED;
    }
}

/// Accepts a signature of any length whose Keccak-256 digest equals `hash`.
contract HashWallet {
    function isValidSignature(bytes32 hash, bytes calldata signature) external pure returns (bytes4) {
        return keccak256(signature) == hash ? ACCEPTED : REFUSED;
    }
}

/// Reverts on every call, with the ERC-1271 magic value as the revert data.
contract FailingWallet {
    fallback() external {
        assembly {
            mstore(0, shl(224, 0x1626ba7e))
            revert(0, 32)
        }
    }
}

/// Returns the magic value as 4 bytes instead of a full 32-byte word.
contract ShortWallet {
    fallback() external {
        assembly {
            mstore(0, shl(224, 0x1626ba7e))
            return(0, 4)
        }
    }
}

/// Returns the magic value right-aligned in the word instead of left-aligned.
contract MisalignedWallet {
    fallback() external {
        assembly {
            mstore(0, 0x1626ba7e)
            return(0, 32)
        }
    }
}

/// Returns the magic value, but first writes to storage, which a static call forbids.
contract WritingWallet {
    uint256 public asked;

    fallback() external {
        asked += 1;
        assembly {
            mstore(0, shl(224, 0x1626ba7e))
            return(0, 32)
        }
    }
}

/// Loops until it runs out of gas.
contract EndlessWallet {
    fallback() external {
        assembly {
            for {} 1 {} {}
        }
    }
}
