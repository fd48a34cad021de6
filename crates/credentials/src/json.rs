//! Parses JSON with `serde_json`, and rejects objects with duplicate member names.
//!
//! `serde_json::Value` would keep the last duplicate, while another parser reading the same token might keep
//! the first.

use std::{collections::BTreeMap, fmt};

use serde::{
    Deserialize, Deserializer,
    de::{Error, MapAccess, SeqAccess, Visitor},
};

#[derive(Clone, PartialEq)]
pub(crate) enum Json {
    Null,
    Bool(bool),
    Number(f64),
    Text(String),
    List(Vec<Json>),
    Object(Object),
}

pub(crate) type Object = BTreeMap<String, Json>;

impl Json {
    pub(crate) fn as_text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            _ => None,
        }
    }
}

/// Parses a JSON object. Returns `None` for any other input, for a duplicate member at any depth, and for
/// nesting deeper than 127 (the limit of `serde_json`).
pub(crate) fn parse_object(bytes: &[u8]) -> Option<Object> {
    match serde_json::from_slice(bytes) {
        Ok(Json::Object(object)) => Some(object),
        _ => None,
    }
}

/// Parses a JSON list, with the same rules as [`parse_object`].
pub(crate) fn parse_list(bytes: &[u8]) -> Option<Vec<Json>> {
    match serde_json::from_slice(bytes) {
        Ok(Json::List(list)) => Some(list),
        _ => None,
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(JsonVisitor)
    }
}

struct JsonVisitor;

impl<'de> Visitor<'de> for JsonVisitor {
    type Value = Json;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Json, E> {
        Ok(Json::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Json, E> {
        Ok(Json::Bool(value))
    }

    #[allow(
        clippy::cast_precision_loss,
        reason = "matches JSON parsers that read every number as a double"
    )]
    fn visit_i64<E>(self, number: i64) -> Result<Json, E> {
        Ok(Json::Number(number as f64))
    }

    #[allow(
        clippy::cast_precision_loss,
        reason = "matches JSON parsers that read every number as a double"
    )]
    fn visit_u64<E>(self, number: u64) -> Result<Json, E> {
        Ok(Json::Number(number as f64))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Json, E> {
        Ok(Json::Number(number))
    }

    fn visit_str<E>(self, text: &str) -> Result<Json, E> {
        Ok(Json::Text(text.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Json, A::Error> {
        let mut list = Vec::new();
        while let Some(value) = access.next_element()? {
            list.push(value);
        }
        Ok(Json::List(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Json, A::Error> {
        let mut object = Object::new();
        while let Some((name, value)) = access.next_entry()? {
            if object.insert(name, value).is_some() {
                return Err(A::Error::custom("duplicate object member"));
            }
        }
        Ok(Json::Object(object))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parser_reads_every_json_value_type() {
        let read = parse_object(
            br#"{"a":null,"b":true,"c":-1.5,"d":"\u00e9","e":[1,{"f":2}],"g":18446744073709551615}"#,
        )
        .expect("an object");
        assert!(read["a"] == Json::Null);
        assert!(read["b"] == Json::Bool(true));
        assert!(read["c"] == Json::Number(-1.5));
        assert_eq!(read["d"].as_text(), Some("é"));
        assert!(matches!(&read["e"], Json::List(list) if list.len() == 2));
        assert!(parse_list(b"[1, \"x\"]").is_some_and(|list| list[1].as_text() == Some("x")));
    }

    #[test]
    fn parse_object_rejects_duplicate_keys_at_any_depth() {
        assert!(parse_object(br#"{"a":1,"a":1}"#).is_none());
        assert!(parse_object(br#"{"a":1,"\u0061":2}"#).is_none());
        assert!(parse_object(br#"{"x":[{"a":1,"a":1}]}"#).is_none());
    }

    #[test]
    fn parse_object_rejects_non_objects_and_malformed_json() {
        let deep = format!("{{\"a\":{}{}}}", "[".repeat(200), "]".repeat(200));
        for bytes in [
            &b""[..],
            b"[]",
            b"\"a\"",
            b"null",
            b"{",
            b"{}{}",
            b"{\"a\":1e400}",
            b"{\"a\":\"\xff\"}",
            b"{a:1}",
            b"\xef\xbb\xbf{}",
            deep.as_bytes(),
        ] {
            assert!(
                parse_object(bytes).is_none(),
                "{:?}",
                String::from_utf8_lossy(bytes)
            );
        }
    }
}
