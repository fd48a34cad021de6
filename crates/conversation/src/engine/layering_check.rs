//! Tests that the engine's parts stay layered, which Rust's visibility cannot express, and that the parts of
//! a conversation keep their state private (decision 0041).

use std::fs;
use std::path::Path;

/// The engine's parts, from the lowest layer to the highest. Add a new part both here and to the table in
/// `mod.rs`.
const PARTS: [&str; 11] = [
    "io",
    "outbox",
    "protocol",
    "notices",
    "nudges",
    "topics",
    "contacts",
    "feeds",
    "lazy/cache",
    "history",
    "startup",
];

/// The folders whose top-level files wire the parts together, and so may import any of them.
const WIRING_FOLDERS: [&str; 3] = ["handlers", "queries", "lazy"];

/// Words that must not appear in the code or comments of `protocol`, so that the consensus logic can be
/// reviewed without knowing these concepts.
const FORBIDDEN_IN_PROTOCOL: [&str; 8] = [
    "contact",
    "stranger",
    "consent",
    "policy",
    "quota",
    "topickeys",
    "topic_keys",
    "conversationsecret",
];

/// The structs in `protocol` that are plain data, and so may have public fields.
const PLAIN_VALUES: [&str; 5] = [
    "SendKeyEntry",
    "PendingResponse",
    "PostDependency",
    "RecordLink",
    "RecordSizeEstimate",
];

/// Returns the rule violations in a file that implements one part of a conversation. Such a part must keep
/// its state private, and leave signing and sending to the conversation.
fn conversation_part_violations(path: &str, shipped: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut private_struct = None;
    for line in shipped
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
    {
        let words: Vec<_> = line.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
        for parent in ["Conversation", "SharedState"] {
            if words.contains(&parent) {
                found.push(format!("{path}: names `{parent}`"));
            }
        }
        let mut fields = &words[..];
        if let Some(at) = words.iter().position(|word| *word == "struct") {
            private_struct = Some(words[at + 1]).filter(|name| !PLAIN_VALUES.contains(name));
            fields = &words[at..];
        }
        if let Some(name) = private_struct.filter(|_| fields.contains(&"pub")) {
            found.push(format!("{path}: `{name}` has a visible field"));
        }
        if line == "}" || line.ends_with(';') {
            private_struct = None;
        }
    }
    found
}

/// Returns the layering violations in one source file. `path` is relative to the engine's folder.
fn layering_violations(path: &str, text: &str) -> Vec<String> {
    let (folder, _) = path.rsplit_once('/').unwrap();
    if WIRING_FOLDERS.contains(&folder) {
        return Vec::new();
    }
    let Some(row) = PARTS.iter().position(|part| Path::new(folder).starts_with(part)) else {
        return vec![format!("{path}: its folder is not in PARTS")];
    };
    let part = PARTS[row];
    let mut found = Vec::new();
    // Skip the unit tests, where `super` refers to the file itself.
    let shipped = text.split("\nmod tests {").next().unwrap();
    let depth = path[part.len()..].matches('/').count() - usize::from(path.ends_with("/mod.rs"));
    for line in shipped
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
    {
        if line.contains(&"super::".repeat(depth + 1)) {
            found.push(format!("{path}: leaves its part through `super`"));
        }
        for after in line
            .split("crate::engine")
            .skip(1)
            .filter(|after| !after.starts_with(')'))
        {
            let mut words = after
                .trim_start_matches("::")
                .split(|c: char| !c.is_alphanumeric() && c != '_');
            let name = words.next().unwrap();
            if !(PARTS[..=row].contains(&name) || (part, name) == ("startup", "Engine")) {
                found.push(format!("{path}: `crate::engine::{name}` is no part below it"));
            }
        }
    }
    if part == "protocol" {
        let text = text.to_lowercase();
        let named = FORBIDDEN_IN_PROTOCOL.iter().filter(|word| text.contains(*word));
        found.extend(named.map(|word| format!("{path}: names `{word}`")));
        let joins_parts = ["protocol/mod.rs", "protocol/conversation/", "protocol/stored/"];
        if !joins_parts.iter().any(|prefix| path.starts_with(prefix)) {
            found.extend(conversation_part_violations(path, shipped));
        }
    }
    found
}

/// Recursively appends the path of every file under `folder` to `paths`.
fn list_files(engine: &Path, folder: &str, paths: &mut Vec<String>) {
    for entry in fs::read_dir(engine.join(folder)).unwrap() {
        let path = format!("{folder}{}", entry.unwrap().file_name().display());
        if engine.join(&path).is_dir() {
            list_files(engine, &format!("{path}/"), paths);
        } else {
            paths.push(path);
        }
    }
}

#[test]
fn engine_source_files_have_no_layering_violations() {
    let engine = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/engine");
    let mut paths = Vec::new();
    list_files(&engine, "", &mut paths);
    assert!(PARTS.iter().all(|part| paths.contains(&format!("{part}/mod.rs"))));
    paths.retain(|path| path.contains('/') && path.ends_with(".rs"));
    let check = |path: &String| layering_violations(path, &fs::read_to_string(engine.join(path)).unwrap());
    assert_eq!(paths.iter().flat_map(check).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn the_layering_check_detects_each_kind_of_violation() {
    for (path, text) in [
        ("protocol/proposal_lock.rs", "use crate::engine::topics::Watched;"),
        (
            "protocol/proposal_lock.rs",
            "use crate::engine::{io::Step, topics::Watched};",
        ),
        ("protocol/proposal_lock.rs", "use super::super::topics::Watched;"),
        ("protocol/mod.rs", "use super::topics::Watched;"),
        ("protocol/proposal_lock.rs", "use crate::binding::TopicKeys;"),
        ("protocol/proposal_lock.rs", "// The contact's post waits."),
        ("protocol/proposal_lock.rs", "impl Conversation {}"),
        (
            "protocol/proposal_lock.rs",
            "fn sign(shared: &mut SharedState) {}",
        ),
        (
            "protocol/proposal_lock.rs",
            "pub(super) struct Voting {\n    pub(super) phase: Phase,\n}",
        ),
        (
            "protocol/early_applied_records.rs",
            "struct EarlyRecords(pub(super) Vec<RecordHash>);",
        ),
        ("feeds/rate_limiter.rs", "impl crate::engine::Engine {}"),
        ("startup/mod.rs", "use crate::engine::lazy::ConversationCache;"),
        ("lazy/cache/mod.rs", "use super::opening::VerifiedRows;"),
        ("lazy/cache/entry.rs", "impl crate::engine::Engine {}"),
        ("lazy/unlisted/mod.rs", ""),
        ("unlisted/mod.rs", ""),
    ] {
        assert_eq!(layering_violations(path, text).len(), 1, "{path}: {text}");
    }
}
