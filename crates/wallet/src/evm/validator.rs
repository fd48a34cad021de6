//! The EVM program that a node runs to check a signature according to ERC-6492. Start at `LISTING`.
//!
//! No published validator is usable here. None of them distinguishes an invalid signature (API-271) from a
//! node that allows too little gas (API-231), and each either reverts on some valid signature or accepts an
//! invalid one. `docs/decisions/0007-identity-update-validation.md` lists the cases.
//!
//! The program is the creation code of a contract that is never deployed: an `eth_call` without a recipient
//! runs it and returns its output. The arguments are appended to the code, so that the program finds them in
//! the same place whether it runs as creation code or as an account's code. They are the account (left-padded
//! to 32 bytes), the hash (32 bytes) and the signature (the remaining bytes).
//!
//! The steps follow the order of ERC-6492:
//!
//! 1. A signature that ends in the magic word is a wrapper around a factory address, call data for the
//!    factory and an inner signature. If the account has no code yet, call the factory, then query the
//!    account (ERC-1271). If it has code, query it first; if it rejects the signature, call the factory and
//!    query it again. The signature is invalid if the wrapper is malformed, the factory call fails or the
//!    account still has no code.
//! 2. Otherwise, if the account has code, query it.
//! 3. Otherwise, expect a 65-byte recoverable ECDSA signature by the account's own key, ending in 27 or 28.
//!
//! The program never reverts. It returns [`OUTPUT_BYTES`] bytes: the verdict and the chain id. If a call
//! starts with little gas, uses most of it and fails, the cause may be the node's gas limit rather than the
//! wallet, so the result is [`UNDECIDED`]. Any other failure makes the signature invalid.

/// The verdict byte for a signature that the account rejects.
pub const INVALID: u8 = 0;
/// The verdict byte for a signature that the account accepts.
pub const VALID: u8 = 1;
/// The verdict byte returned when the node's gas limit is too low to decide.
pub const UNDECIDED: u8 = 2;
/// The length of the validator's output: one verdict byte, followed by the chain id as 32 big-endian bytes.
pub const OUTPUT_BYTES: usize = 33;

/// Returns the 32-byte suffix that marks an ERC-6492 wrapped signature: 0x6492 repeated sixteen times.
const fn erc6492_magic_suffix() -> [u8; 32] {
    let mut magic = [0x64; 32];
    let mut index = 1;
    while index < magic.len() {
        magic[index] = 0x92;
        index += 2;
    }
    magic
}

/// The assembled EVM bytecode of the signature validator.
pub const VALIDATOR: [u8; bytecode_length(LISTING)] = assemble(LISTING);

/// Returns the validator's bytecode with its arguments appended.
#[must_use]
pub fn bytecode_with_arguments(account: &[u8; 20], hash: &[u8; 32], signature: &[u8]) -> Vec<u8> {
    [&VALIDATOR[..], &[0; 12], account, hash, signature].concat()
}

/// A jump target or, for `Arguments`, the offset of the arguments.
#[derive(Clone, Copy)]
enum JumpLabel {
    ReadTail,
    DataRead,
    InnerRead,
    Prepare,
    AskDeployed,
    Ask,
    Plain,
    Recover,
    Invalid,
    Undecided,
    Valid,
    ReturnVerdict,
    Arguments,
}

const LABELS: usize = JumpLabel::Arguments as usize + 1;

/// One element of the EVM assembly listing.
#[derive(Clone, Copy)]
enum AsmLine {
    /// An instruction without an operand.
    Op(u8),
    /// A PUSH1 instruction with its one-byte operand.
    Byte(u8),
    /// A PUSH2 instruction with its two-byte operand.
    Word(u16),
    /// A PUSH4 instruction with its four-byte operand.
    Four([u8; 4]),
    /// A PUSH32 instruction that pushes the ERC-6492 magic word.
    Magic,
    /// A PUSH2 instruction that pushes a label's offset plus the given number of bytes.
    PushLabel(JumpLabel, u16),
    /// Defines the label at this position, and emits a JUMPDEST.
    At(JumpLabel),
    /// Marks the end of the program and the start of its arguments.
    End,
}

use AsmLine::{At, Byte, End, Four, Magic, Op, PushLabel, Word};
use JumpLabel::{
    Arguments, Ask, AskDeployed, DataRead, InnerRead, Invalid, Plain, Prepare, ReadTail, Recover,
    ReturnVerdict, Undecided, Valid,
};

// Opcodes. All are available since the Istanbul upgrade of 2019.
const ADD: AsmLine = Op(0x01);
const SUB: AsmLine = Op(0x03);
const LT: AsmLine = Op(0x10);
const GT: AsmLine = Op(0x11);
const EQ: AsmLine = Op(0x14);
const ISZERO: AsmLine = Op(0x15);
const AND: AsmLine = Op(0x16);
const NOT: AsmLine = Op(0x19);
const SHL: AsmLine = Op(0x1b);
const SHR: AsmLine = Op(0x1c);
const CODESIZE: AsmLine = Op(0x38);
const CODECOPY: AsmLine = Op(0x39);
const EXTCODESIZE: AsmLine = Op(0x3b);
const RETURNDATASIZE: AsmLine = Op(0x3d);
const CHAINID: AsmLine = Op(0x46);
const MLOAD: AsmLine = Op(0x51);
const MSTORE: AsmLine = Op(0x52);
const MSTORE8: AsmLine = Op(0x53);
const JUMP: AsmLine = Op(0x56);
const JUMPI: AsmLine = Op(0x57);
const GAS: AsmLine = Op(0x5a);
const JUMPDEST: u8 = 0x5b;
const PUSH1: u8 = 0x60;
const PUSH2: u8 = 0x61;
const PUSH4: u8 = 0x63;
const PUSH32: u8 = 0x7f;
const DUP2: AsmLine = Op(0x81);
const SWAP1: AsmLine = Op(0x90);
const SWAP2: AsmLine = Op(0x91);
const CALL: AsmLine = Op(0xf1);
const RETURN: AsmLine = Op(0xf3);
const STATICCALL: AsmLine = Op(0xfa);

// The program's memory layout. The "position" of an argument is its offset in the code.
/// The memory slot for temporary words, call results and the program's output.
const SCRATCH: AsmLine = Byte(0x00);
const ACCOUNT: AsmLine = Byte(0x20);
const HASH: AsmLine = Byte(0x40);
/// The memory slot that holds the code offset of the signature to check.
const SIGNATURE: AsmLine = Byte(0x60);
/// The memory slot that holds the signature's length. While an ERC-6492 wrapper is being parsed, it holds the
/// wrapper's length without the magic word.
const SIGNATURE_LENGTH: AsmLine = Byte(0x80);
/// The memory slot that holds the factory address, which is the first word of an ERC-6492 wrapper.
const FACTORY: AsmLine = Byte(0xa0);
/// The memory slot that holds the code offset of the factory's call data. Initially it holds the wrapper's
/// second word, which is the offset of that data within the wrapper.
const MESSAGE: AsmLine = Byte(0xc0);
/// The memory slot that holds the wrapper's third word: the offset of the inner signature.
const INNER: AsmLine = Byte(0xe0);
/// The memory slot that holds the length of the factory's call data.
const MESSAGE_LENGTH: AsmLine = Word(0x100);
/// The memory slot that records how much gas was left before a call.
const GAS_BEFORE: AsmLine = Word(0x120);
/// The start of the memory area for the `isValidSignature` call data: a right-aligned selector, followed by
/// the other `ASKED_*` fields. The area is reused for ECRECOVER's input.
const ASKED_SELECTOR: AsmLine = Word(0x140);
const ASKED: AsmLine = Word(0x15c);
const ASKED_HASH: AsmLine = Word(0x160);
const ASKED_OFFSET: AsmLine = Word(0x180);
const ASKED_LENGTH: AsmLine = Word(0x1a0);
const ASKED_SIGNATURE: AsmLine = Word(0x1c0);
/// The length of the `isValidSignature` call data that precedes the signature.
const ASKED_HEAD_BYTES: AsmLine = Byte(0x64);
/// The memory address of ECRECOVER's input: hash, v, r and s, 32 bytes each.
const RECOVER_INPUT: AsmLine = ASKED_HASH;
const RECOVER_V_LAST_BYTE: AsmLine = Word(0x19f);
const RECOVER_R: AsmLine = ASKED_LENGTH;
const RECOVER_INPUT_BYTES: AsmLine = Byte(0x80);
const ECRECOVER: AsmLine = Byte(1);

/// The selector of `isValidSignature(bytes32,bytes)`. That function returns the same value, left-aligned, for
/// a valid signature.
const IS_VALID_SIGNATURE: AsmLine = Four([0x16, 0x26, 0xba, 0x7e]);

/// The right shift that gives the threshold for suspecting that a call ran out of gas: less than 1/2^4 of the
/// initial gas is left. The EVM holds back 1/64 of the gas at each call, so even four nested calls that all
/// run out leave less than that.
const SCARCE_GAS_SHIFT: AsmLine = Byte(4);

/// The amount of gas that is considered enough for any call: 2^23. No transaction may use more than twice
/// that (EIP-7825).
const PLENTY_OF_GAS: AsmLine = Four([0x00, 0x80, 0x00, 0x00]);

/// The validator's assembly listing. The comments on the right show the stack, with its top last.
#[rustfmt::skip]
const LISTING: &[AsmLine] = &[
    // Load the account and the hash. The remaining bytes are the signature.
    Byte(64), PushLabel(Arguments, 0), ACCOUNT, CODECOPY,
    PushLabel(Arguments, 64), SIGNATURE, MSTORE,
    PushLabel(Arguments, 64), CODESIZE, SUB, SIGNATURE_LENGTH, MSTORE,

    // Check whether the signature is wrapped.
    Byte(32), SIGNATURE_LENGTH, MLOAD, LT, PushLabel(Plain, 0), JUMPI,
    Byte(32), Byte(32), CODESIZE, SUB, SCRATCH, CODECOPY,
    SCRATCH, MLOAD, Magic, EQ, ISZERO, PushLabel(Plain, 0), JUMPI,

    // Parse the wrapper: three words, then the byte strings that the second and third point to.
    Byte(32), SIGNATURE_LENGTH, MLOAD, SUB, SIGNATURE_LENGTH, MSTORE,
    Byte(96), SIGNATURE_LENGTH, MLOAD, LT, PushLabel(Invalid, 0), JUMPI,
    Byte(96), PushLabel(Arguments, 64), FACTORY, CODECOPY,
    FACTORY, MLOAD, Byte(160), SHR, PushLabel(Invalid, 0), JUMPI,
    PushLabel(DataRead, 0), MESSAGE, MLOAD, PushLabel(ReadTail, 0), JUMP,
    At(DataRead),                                                // Stack: position length
    MESSAGE_LENGTH, MSTORE, MESSAGE, MSTORE,
    PushLabel(InnerRead, 0), INNER, MLOAD, PushLabel(ReadTail, 0), JUMP,
    At(InnerRead),                                               // Stack: position length
    SIGNATURE_LENGTH, MSTORE, SIGNATURE, MSTORE,
    ACCOUNT, MLOAD, EXTCODESIZE, PushLabel(AskDeployed, 0), JUMPI,

    // Call the factory to deploy or prepare the account, then query the account.
    At(Prepare),
    MESSAGE_LENGTH, MLOAD, MESSAGE, MLOAD, CODESIZE, ASKED_SIGNATURE, ADD, CODECOPY,
    GAS, GAS_BEFORE, MSTORE,
    Byte(0), Byte(0), MESSAGE_LENGTH, MLOAD, CODESIZE, ASKED_SIGNATURE, ADD, Byte(0), FACTORY, MLOAD, GAS, CALL,
    ACCOUNT, MLOAD, EXTCODESIZE, ISZERO, ISZERO, AND,            // Stack: (called and deployed)
    PushLabel(Invalid, 0), SWAP1, PushLabel(Ask, 0), JUMPI,      // Stack: Invalid
    SCARCE_GAS_SHIFT, GAS_BEFORE, MLOAD, SWAP1, SHR, GAS, LT,
    PLENTY_OF_GAS, GAS_BEFORE, MLOAD, LT, AND,
    ACCOUNT, MLOAD, EXTCODESIZE, ISZERO, AND, PushLabel(Undecided, 0), JUMPI,
    JUMP,

    At(AskDeployed),
    PushLabel(Prepare, 0), PushLabel(Ask, 0), JUMP,

    // The signature is not wrapped, so the signer is either a deployed contract or a plain key.
    At(Plain),
    PushLabel(Invalid, 0),                                       // Stack: Invalid
    ACCOUNT, MLOAD, EXTCODESIZE, ISZERO, PushLabel(Recover, 0), JUMPI,

    // Call the account's `isValidSignature`. Jump to Valid, to Undecided or, on rejection, to the return
    // address `back`.
    At(Ask),                                                     // Stack: back
    IS_VALID_SIGNATURE, ASKED_SELECTOR, MSTORE,
    HASH, MLOAD, ASKED_HASH, MSTORE,
    Byte(0x40), ASKED_OFFSET, MSTORE,
    SIGNATURE_LENGTH, MLOAD, ASKED_LENGTH, MSTORE,
    SIGNATURE_LENGTH, MLOAD, SIGNATURE, MLOAD, ASKED_SIGNATURE, CODECOPY,
    GAS, GAS_BEFORE, MSTORE,
    Byte(32), SCRATCH,
    Byte(31), NOT, SIGNATURE_LENGTH, MLOAD, Byte(31), ADD, AND, ASKED_HEAD_BYTES, ADD,
    ASKED, ACCOUNT, MLOAD, GAS, STATICCALL,                      // Stack: back called
    Byte(31), RETURNDATASIZE, GT, AND,                           // Stack: back answered
    IS_VALID_SIGNATURE, Byte(224), SHL, SCRATCH, MLOAD, EQ, AND, // Stack: back accepted
    PushLabel(Valid, 0), JUMPI,                                  // Stack: back
    SCARCE_GAS_SHIFT, GAS_BEFORE, MLOAD, SWAP1, SHR, GAS, LT,
    PLENTY_OF_GAS, GAS_BEFORE, MLOAD, LT, AND, PushLabel(Undecided, 0), JUMPI,
    JUMP,

    // Read the length word at `offset`, and check that the wrapper has that many bytes after it.
    At(ReadTail),                                                // Stack: back offset
    Byte(32), SIGNATURE_LENGTH, MLOAD, SUB, DUP2, GT, PushLabel(Invalid, 0), JUMPI,
    Byte(32), DUP2, PushLabel(Arguments, 64), ADD, SCRATCH, CODECOPY, SCRATCH, MLOAD, // back offset length
    DUP2, Byte(32), SIGNATURE_LENGTH, MLOAD, SUB, SUB, DUP2, GT, PushLabel(Invalid, 0), JUMPI,
    SWAP1, PushLabel(Arguments, 96), ADD,                        // Stack: back length position
    SWAP2, JUMP,                                                 // Stack: position length

    // Check that the recovered address is the account.
    At(Recover),                                                 // Stack: Invalid
    Byte(65), SIGNATURE_LENGTH, MLOAD, SUB, PushLabel(Invalid, 0), JUMPI,
    HASH, MLOAD, RECOVER_INPUT, MSTORE,
    Byte(1), Byte(1), CODESIZE, SUB, RECOVER_V_LAST_BYTE, CODECOPY,
    Byte(64), SIGNATURE, MLOAD, RECOVER_R, CODECOPY,
    Byte(32), SCRATCH, RECOVER_INPUT_BYTES, RECOVER_INPUT, ECRECOVER, GAS, STATICCALL,
    ISZERO, PushLabel(Undecided, 0), JUMPI,
    Byte(31), RETURNDATASIZE, GT, SCRATCH, MLOAD, ACCOUNT, MLOAD, EQ, AND, PushLabel(Valid, 0), JUMPI,

    At(Invalid), Byte(INVALID), PushLabel(ReturnVerdict, 0), JUMP,
    At(Undecided), Byte(UNDECIDED), PushLabel(ReturnVerdict, 0), JUMP,
    At(Valid), Byte(VALID),
    At(ReturnVerdict),                                                  // Stack: verdict
    SCRATCH, MSTORE8, CHAINID, Byte(1), MSTORE, Byte(33), SCRATCH, RETURN,
    End,
];

const fn bytecode_length(listing: &[AsmLine]) -> usize {
    let mut length = 0;
    let mut index = 0;
    while index < listing.len() {
        length += line_length(listing[index]);
        index += 1;
    }
    length
}

const fn line_length(line: AsmLine) -> usize {
    match line {
        Op(_) | At(_) => 1,
        Byte(_) => 2,
        Word(_) | PushLabel(..) => 3,
        Four(_) => 5,
        Magic => 33,
        End => 0,
    }
}

#[allow(clippy::cast_possible_truncation, reason = "a program of less than 64 KiB")]
const fn label_offsets(listing: &[AsmLine]) -> [u16; LABELS] {
    let mut label_offsets = [0; LABELS];
    let mut at = 0;
    let mut index = 0;
    while index < listing.len() {
        match listing[index] {
            At(label) => label_offsets[label as usize] = at as u16,
            End => label_offsets[Arguments as usize] = at as u16,
            _ => {}
        }
        at += line_length(listing[index]);
        index += 1;
    }
    label_offsets
}

const fn assemble<const N: usize>(listing: &[AsmLine]) -> [u8; N] {
    let label_offsets = label_offsets(listing);
    let mut code = [0; N];
    let mut at = 0;
    let mut index = 0;
    while index < listing.len() {
        match listing[index] {
            Op(op) => code[at] = op,
            At(_) => code[at] = JUMPDEST,
            Byte(value) => write_instruction(&mut code, at, PUSH1, &[value]),
            Word(value) => write_instruction(&mut code, at, PUSH2, &value.to_be_bytes()),
            PushLabel(label, more) => {
                write_instruction(
                    &mut code,
                    at,
                    PUSH2,
                    &(label_offsets[label as usize] + more).to_be_bytes(),
                );
            }
            Four(value) => write_instruction(&mut code, at, PUSH4, &value),
            Magic => write_instruction(&mut code, at, PUSH32, &erc6492_magic_suffix()),
            End => {}
        }
        at += line_length(listing[index]);
        index += 1;
    }
    code
}

const fn write_instruction(code: &mut [u8], at: usize, op: u8, operand: &[u8]) {
    code[at] = op;
    let mut index = 0;
    while index < operand.len() {
        code[at + 1 + index] = operand[index];
        index += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the offset and opcode of each instruction.
    fn instructions() -> Vec<(usize, u8)> {
        let mut at = 0;
        let mut found = Vec::new();
        while let Some(op) = VALIDATOR.get(at) {
            found.push((at, *op));
            at += match op {
                PUSH1..=PUSH32 => 2 + usize::from(op - PUSH1),
                _ => 1,
            };
        }
        assert_eq!(at, VALIDATOR.len());
        found
    }

    #[test]
    fn labels_match_the_jumpdest_instructions_in_the_bytecode() {
        let label_offsets = label_offsets(LISTING);
        let destinations: Vec<usize> = instructions()
            .into_iter()
            .filter_map(|(at, op)| (op == JUMPDEST).then_some(at))
            .collect();
        let named: Vec<usize> = label_offsets[..Arguments as usize]
            .iter()
            .map(|at| usize::from(*at))
            .collect();
        assert_eq!(usize::from(label_offsets[Arguments as usize]), VALIDATOR.len());
        assert_eq!(destinations.len(), named.len());
        assert!(named.iter().all(|at| destinations.contains(at)));
    }

    #[test]
    fn the_account_hash_and_signature_are_appended_to_the_bytecode_in_order() {
        let program = bytecode_with_arguments(&[0xaa; 20], &[0xbb; 32], &[0xcc; 3]);
        let (code, arguments) = program.split_at(VALIDATOR.len());
        assert_eq!(code, VALIDATOR);
        assert_eq!(
            arguments,
            [&[0; 12][..], &[0xaa; 20], &[0xbb; 32], &[0xcc; 3]].concat()
        );
    }
}
