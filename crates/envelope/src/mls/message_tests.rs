//! Tests group message framing: minimal inputs, every structure of a PublicMessage, truncation at every byte.

use proptest::prelude::*;

use super::*;

const HEAD_PRIVATE: &str = "00010002 10 11111111111111111111111111111111 0000000000000000";
const HEAD_MEMBER: &str = "00010001 10 11111111111111111111111111111111 0000000000000000 0100000000 00";
/// A leaf node from a key package, with one capability of each kind and one extension.
const LEAF: &str = "01aa 01bb 0001 02cccc 020001 020003 02000a 020007 020001 \
     01 0000000000000001 00000000000000ff 05f00002dddd 01ee";

fn decode_hex_parts(parts: &[&str]) -> Vec<u8> {
    let text: String = parts.concat().split_whitespace().collect();
    hex::decode(text).expect("hexadecimal")
}

/// Builds a PublicMessage from member 0 that contains the hex-encoded `proposal`.
fn with_proposal(proposal: &str) -> Vec<u8> {
    decode_hex_parts(&[HEAD_MEMBER, "02", proposal, "00 00"])
}

/// Builds a PublicMessage from member 0 that contains the hex-encoded `commit`.
fn with_commit(commit: &str) -> Vec<u8> {
    decode_hex_parts(&[HEAD_MEMBER, "03", commit, "00 00 00"])
}

/// Asserts that `bytes` is exactly one message: truncations fail, and trailing bytes are ignored.
fn assert_is_whole(bytes: &[u8], content_type: ContentType) {
    let framing =
        MessageFraming::parse(bytes).unwrap_or_else(|error| panic!("{error}: {}", hex::encode(bytes)));
    assert_eq!(
        (framing.group_id, framing.content_type, framing.length),
        (&[0x11; 16][..], content_type, bytes.len())
    );
    for length in 0..bytes.len() {
        assert!(
            MessageFraming::parse(&bytes[..length]).is_err(),
            "cut at {length}: {}",
            hex::encode(bytes)
        );
    }
    let continued = [bytes, b"\xff after the message"].concat();
    assert_eq!(
        MessageFraming::parse(&continued),
        Ok(framing),
        "what follows is left unread"
    );
}

/// Prefixes the hex-encoded `content` with an MLS vector length header.
fn vector(content: &str) -> String {
    let length = decode_hex_parts(&[content]).len();
    match length {
        0..64 => format!("{length:02x}{content}"),
        64..16384 => format!("{:04x}{content}", 0x4000 | length),
        _ => format!(
            "{:08x}{content}",
            0x8000_0000_u32 | u32::try_from(length).expect("short")
        ),
    }
}

// API-230
#[test]
fn parse_accepts_minimal_private_and_public_messages() {
    let private = |content_type: &str| decode_hex_parts(&[HEAD_PRIVATE, content_type, "00 00 00"]);
    assert_eq!(private("01").len(), 33);
    assert_is_whole(&private("01"), ContentType::Application);
    assert_is_whole(&private("02"), ContentType::Proposal);
    assert_is_whole(&private("03"), ContentType::Commit);
    let public = decode_hex_parts(&[HEAD_MEMBER, "01 00 00 00"]);
    assert_eq!(public.len(), 39);
    assert_is_whole(&public, ContentType::Application);
    let remove = with_proposal("0003 00000001");
    assert_eq!(remove.len(), 44);
    assert_is_whole(&remove, ContentType::Proposal);
    let commit = with_commit("00 00");
    assert_eq!(commit.len(), 41);
    assert_is_whole(&commit, ContentType::Commit);
}

// API-230
#[test]
fn parse_accepts_each_known_sender_type_and_rejects_unknown_ones() {
    let group = "00010001 10 11111111111111111111111111111111 0000000000000000";
    // Members and external senders have an index, and only members have a membership tag.
    for (sender, tags) in [("01 00000007", "00"), ("02 00000007", ""), ("03", ""), ("04", "")] {
        let message = decode_hex_parts(&[group, sender, "00 01 02aabb 01cc", tags]);
        assert_is_whole(&message, ContentType::Application);
    }
    for sender in ["00", "05", "ff"] {
        let message = decode_hex_parts(&[group, sender, "00 01 00 00 00 00 00 00"]);
        assert_eq!(
            MessageFraming::parse(&message).expect_err("unknown").problem,
            "an unknown sender type"
        );
    }
}

// API-230
#[test]
fn parse_finds_the_exact_length_of_every_proposal_type() {
    let key_package = format!("0001 0003 01ff {LEAF} 05f00102aaaa 02bbbb");
    let update = LEAF.replace("01 0000000000000001 00000000000000ff", "02");
    let proposals = [
        format!("0001 {key_package}"),
        format!("0002 {update}"),
        "0003 00000001".to_owned(),
        "0004 01 02aaaa 01bb".to_owned(),
        "0004 02 01 02aaaa 0000000000000009 01bb".to_owned(),
        "0005 02aaaa 0001 0003 04f0010100".to_owned(),
        "0006 03aabbcc".to_owned(),
        "0007 00".to_owned(),
        "0007 08 f00100 f0020201ff".to_owned(),
        "0008 c000 01 02aabb".to_owned(),
        "0008 c000 02".to_owned(),
        "0009 c000 02aabb".to_owned(),
        "000a".to_owned(),
        "f0ff 03aabbcc".to_owned(),
    ];
    for proposal in &proposals {
        assert_is_whole(&with_proposal(proposal), ContentType::Proposal);
        // Also test the proposal inside a commit, which lists one proposal by value and one by reference.
        let list = vector(&format!("01 {proposal} 02 02aabb"));
        assert_is_whole(&with_commit(&format!("{list} 00")), ContentType::Commit);
    }
}

// API-230
#[test]
fn parse_finds_the_exact_length_of_a_commit_with_an_update_path() {
    let leaf = LEAF.replace("01 0000000000000001 00000000000000ff", "03 02abcd");
    let ciphertexts = vector("01aa 02bbbb 00 00");
    let nodes = vector(&format!("01cc {ciphertexts} 00 00"));
    assert_is_whole(
        &with_commit(&format!("00 01 {leaf} {nodes}")),
        ContentType::Commit,
    );
}

// API-230
#[test]
fn parse_rejects_unknown_type_tags_and_overlong_vectors() {
    let problem = |bytes: &[u8]| MessageFraming::parse(bytes).expect_err("malformed").problem;
    assert_eq!(
        problem(&with_proposal("0004 03 00 00")),
        "an unknown pre-shared key type"
    );
    assert_eq!(
        problem(&with_proposal("0008 c000 03")),
        "an unknown application data operation"
    );
    assert_eq!(
        problem(&with_proposal("0007 03 f00101")),
        "a vector longer than its container"
    );
    assert_eq!(problem(&with_commit("01 03 00")), "an unknown ProposalOrRef type");
    assert_eq!(
        problem(&with_commit("00 02")),
        "a presence byte that is neither 0 nor 1"
    );
    let bad_source = LEAF.replace("01 0000000000000001 00000000000000ff", "04");
    assert_eq!(
        problem(&with_proposal(&format!("0002 {bad_source}"))),
        "an unknown leaf node source"
    );
    for content_type in ["00", "04", "ff"] {
        let message = decode_hex_parts(&[HEAD_PRIVATE, content_type, "00 00 00"]);
        assert_eq!(problem(&message), "an unknown content type");
    }
}

// API-230
#[test]
fn parse_accepts_only_mls_1_0_public_and_private_messages() {
    let message = decode_hex_parts(&[HEAD_PRIVATE, "01 00 00 00"]);
    for wire_format in [0u8, 3, 4, 5, 6, 0xff] {
        let mut other = message.clone();
        other[3] = wire_format;
        assert_eq!(
            MessageFraming::parse(&other).expect_err("other").problem,
            "an unexpected wire format for a group message"
        );
    }
    for version in [0u8, 2, 0xff] {
        let mut other = message.clone();
        other[1] = version;
        assert_eq!(
            MessageFraming::parse(&other).expect_err("other").problem,
            "a version other than MLS 1.0"
        );
    }
    assert!(MessageFraming::parse(&[]).is_err());
}

proptest! {
    #[test]
    fn parse_does_not_panic_on_arbitrary_bytes(bytes in proptest::collection::vec(0u8.., 0..200)) {
        let _ = MessageFraming::parse(&bytes);
    }

    #[test]
    fn parsing_a_corrupt_message_never_panics_or_reports_a_length_beyond_the_input(
        edits in proptest::collection::vec((0usize..200, 0u8..), 1..4),
        which in 0usize..3,
    ) {
        let leaf = LEAF.replace("01 0000000000000001 00000000000000ff", "03 02abcd");
        let mut bytes = match which {
            0 => with_proposal(&format!("0001 0001 0003 01ff {LEAF} 05f00102aaaa 02bbbb")),
            1 => with_commit(&format!("00 01 {leaf} 00")),
            _ => decode_hex_parts(&[HEAD_PRIVATE, "01 02aabb 01cc 03ddeeff"]),
        };
        for (at, value) in edits {
            if let Some(byte) = bytes.get_mut(at) {
                *byte = value;
            }
        }
        if let Ok(framing) = MessageFraming::parse(&bytes) {
            prop_assert!(framing.length <= bytes.len());
        }
    }
}
