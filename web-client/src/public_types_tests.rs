//! Compares the wasm module's error codes and events with the package's public TypeScript types.
//!
//! The tests generate sample values from the TypeScript declarations, and round-trip them through the Rust
//! types with serde.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use crate::error_codes::Code;
use crate::events::Event;
use crate::failure::Failure;

const SOURCES: [&str; 3] = [
    include_str!("../ts/rules/error_codes.ts"),
    include_str!("../ts/rules/events.ts"),
    include_str!("../ts/rules/types.ts"),
];

/// The event types that originate in TypeScript, and so have no Rust counterpart.
const NOT_FROM_RUST: [&str; 7] = [
    "ConnectionEvent",
    "LimitEvent",
    "KeyChangeEvent",
    "StorageUseEvent",
    "RoleEvent",
    "PushStateEvent",
    "StoreChange",
];

/// Returns the TypeScript source between `start` and the next `end`, with doc comments removed.
fn declaration(start: &str, end: char) -> Option<String> {
    let (_, rest) = SOURCES.iter().find_map(|source| source.split_once(start))?;
    let code: String = rest
        .split("*/")
        .map(|piece| piece.split_once("/**").map_or(piece, |(code, _)| code))
        .collect();
    Some(code.split_once(end)?.0.to_owned())
}

/// Returns the fields of an interface, including those that it inherits from `Post`.
fn fields(name: &str) -> Option<String> {
    match declaration(&format!("export interface {name} extends Post {{"), '}') {
        Some(own) => Some(fields("Post")? + &own),
        None => declaration(&format!("export interface {name} {{"), '}'),
    }
}

fn alternatives(union: &str) -> impl Iterator<Item = &str> {
    union.split('|').map(str::trim).filter(|name| !name.is_empty())
}

/// Returns sample values of a TypeScript type, covering every alternative of every union in the type at least
/// once.
fn samples(union: &str) -> Vec<Value> {
    alternatives(union)
        .flat_map(|name| match name {
            _ if NOT_FROM_RUST.contains(&name) => Vec::new(),
            _ if name.starts_with('"') => vec![json!(name.trim_matches('"'))],
            "null" => vec![Value::Null],
            "boolean" => vec![json!(true)],
            "number" => vec![json!(1)],
            "string" | "Address" | "AgentAddress" => vec![json!("agent:bob")],
            "readonly AgentAddress[]" => vec![json!(["agent:bob"])],
            "readonly PostEvent[]" => vec![json!(samples("PostEvent"))],
            // The wasm module sends content as a JSON string.
            "Content" => vec![json!(r#"[{"text":"hello","type":"text"}]"#)],
            _ => match fields(name) {
                Some(fields) => objects(&fields),
                None => samples(&declaration(&format!("export type {name} ="), ';').expect(name)),
            },
        })
        .collect()
}

/// Returns one object for each sample value of each field, with the other fields set to their first sample.
fn objects(fields: &str) -> Vec<Value> {
    let fields: Vec<(String, Vec<Value>)> = fields
        .split(';')
        .filter_map(|field| field.split_once(':'))
        .map(|(name, union)| (name.replace("readonly ", "").trim().to_owned(), samples(union)))
        .collect();
    let first: Map<_, _> = fields
        .iter()
        .map(|(name, values)| (name.clone(), values[0].clone()))
        .collect();
    let mut objects = Vec::new();
    for (name, values) in fields {
        for value in values {
            let mut object = Value::Object(first.clone());
            object[&name] = value;
            objects.push(object);
        }
    }
    objects
}

/// Returns the JSON pointers of all fields of `value`, including those of nested objects.
fn pointers(value: &Value) -> Vec<String> {
    let mut all = Vec::new();
    for (name, inner) in value.as_object().into_iter().flatten() {
        all.push(format!("/{name}"));
        all.extend(pointers(inner).iter().map(|rest| format!("/{name}{rest}")));
    }
    all
}

/// Deserialises `event` after replacing the field at `pointer` with `value`.
fn read_with(event: &Value, pointer: &str, value: Value) -> Result<Event, serde_json::Error> {
    let mut event = event.clone();
    *event.pointer_mut(pointer).expect("a field") = value;
    serde_json::from_value(event)
}

#[test]
fn every_rust_error_code_is_declared_in_the_typescript_error_code_type() {
    for text in Code::TEXTS {
        assert!(
            SOURCES[0].contains(&format!("| \"{text}\"")),
            "ErrorCode lacks {text}"
        );
    }
}

#[test]
fn a_failure_serialises_with_its_code_and_nested_cause() {
    let cause = Failure::new(Code::QuotaExceeded, "full").retryable();
    assert_eq!(
        json!(Failure::new(Code::PersistenceFailed, "not stored").with_cause(cause)),
        json!({
            "code": "persistence-failed", "message": "not stored", "retryable": false,
            "cause": { "code": "quota-exceeded", "message": "full", "retryable": true },
        })
    );
}

#[test]
fn every_typescript_event_round_trips_through_the_rust_event_type() {
    for sample in samples("EndpointEvent") {
        let event: Event =
            serde_json::from_value(sample.clone()).unwrap_or_else(|error| panic!("{sample}: {error}"));
        assert_eq!(json!(event), sample);
    }
}

#[test]
fn rust_events_have_the_same_variants_and_nullable_fields_as_the_typescript_types() {
    let events = samples("EndpointEvent");
    assert!(!events.is_empty());
    for event in &events {
        for pointer in pointers(event) {
            let public: Vec<&Value> = events
                .iter()
                .filter(|other| pointer == "/kind" || other["kind"] == event["kind"])
                .filter_map(|other| other.pointer(&pointer))
                .collect();
            // A post's content is omitted rather than null, and the observer fills it in.
            let is_nullable = pointer != "/content" && read_with(event, &pointer, Value::Null).is_ok();
            assert_eq!(
                is_nullable,
                public.contains(&&Value::Null),
                "{pointer} of {event}"
            );

            // serde's error for an unknown variant lists all the variants of the enum.
            let rejection = read_with(event, &pointer, json!("?"))
                .err()
                .map(|error| error.to_string());
            if let Some(list) = rejection
                .as_ref()
                .and_then(|text| text.strip_prefix("unknown variant `?`"))
            {
                let variants: BTreeSet<&str> = list.split('`').skip(1).step_by(2).collect();
                let literals: BTreeSet<&str> = public.iter().filter_map(|value| value.as_str()).collect();
                assert_eq!(variants, literals, "{pointer} of {event}");
            }
        }
    }
}
