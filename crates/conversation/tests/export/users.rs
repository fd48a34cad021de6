//! Tests the user ids in an export's header.

use conclave_conversation::export::{ExportExtent, ExportProblem, ExportStart, ExportVerifier, MetadataLine};
use conclave_conversation::test_support::{Agent, Conversation, history_versions, registry};
use conclave_conversation::values::ClosedSchemaValue;
use conclave_crypto::user::{UserId, device_name};

/// A user id that needs every kind of JSON escaping.
const DANA: &str = "dana\"\\\n\0é@example.org";

fn id(text: &str) -> UserId {
    text.parse().unwrap()
}

fn header(users: &[&str]) -> String {
    let header = MetadataLine::Header {
        registry_key: registry(),
        rotations: Vec::new(),
        extent: ExportExtent::Whole {
            is_timestamped: false,
        },
        allows_checkpoints: true,
        users: users.iter().copied().map(id).collect(),
    };
    header.encode()
}

/// Verifies `header` followed by a two-member membership. One member is Dana's device, and the other is an
/// impostor whose agent card has a self-chosen name and Carol's principal id.
fn verify(header: &str) -> Result<(), ExportProblem> {
    let device = Agent::new(0).reissued(device_name(Agent::new(0).id()), id(DANA).principal_id());
    let impostor = Agent::new(1).reissued("mallory".parse().unwrap(), id("carol").principal_id());
    let descriptor = Conversation::from_agents(vec![device, impostor])
        .membership
        .descriptor()
        .encode();
    let mut verifier = ExportVerifier::new(registry(), history_versions(), ExportStart::Genesis);
    for line in [header.as_bytes(), &descriptor] {
        verifier.verify_line(line).map_err(|error| error.problem)?;
    }
    Ok(())
}

#[test]
fn a_header_is_rejected_if_it_lists_a_user_with_no_member_device() {
    assert_eq!(verify(&header(&[DANA])), Ok(()));
    for users in [&["dana@example.org"][..], &["carol"], &[DANA, "carol"]] {
        assert_eq!(verify(&header(users)), Err(ExportProblem::ForeignUser));
    }
}

#[test]
fn a_header_with_a_malformed_or_non_canonical_user_list_is_rejected() {
    let valid = header(&["dana"]);
    for (from, to) in [
        (r#"["dana"]"#, "[]"),
        (r#"["dana"]"#, r#""dana""#),
        (r#""dana""#, r#""""#),
        (r#""dana""#, r#""\u0064ana""#),
        (r#""dana""#, "1"),
    ] {
        assert_eq!(
            verify(&valid.replace(from, to)),
            Err(ExportProblem::MalformedMetadata),
            "{to}"
        );
    }
}
