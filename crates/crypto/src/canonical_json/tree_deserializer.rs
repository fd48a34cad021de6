//! A serde `Deserializer` over a parsed JSON tree that deserialises structs only from objects.
//!
//! `serde_json` also accepts an array of fields for a struct. None of our formats allows that, and the code
//! to support it would be compiled into the client once per struct (decision 0043).

use serde::de::{
    DeserializeOwned, Deserializer, Error as _, IntoDeserializer, Visitor,
    value::{MapDeserializer, SeqDeserializer},
};
use serde_json::{Error, Map, Value};

/// Deserialises a `T` from `value`.
///
/// # Errors
///
/// Fails if `value` is not a valid `T`. An array in place of a struct is an error at any depth, except inside
/// an enum.
pub fn from_tree<T: DeserializeOwned>(value: Value) -> Result<T, Error> {
    T::deserialize(TreeDeserializer(value))
}

struct TreeDeserializer(Value);

impl IntoDeserializer<'_, Error> for TreeDeserializer {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

fn visit_members<'de, V: Visitor<'de>>(members: Map<String, Value>, visitor: V) -> Result<V::Value, Error> {
    MapDeserializer::new(members.into_iter().map(wrap_member)).deserialize_any(visitor)
}

fn visit_items<'de, V: Visitor<'de>>(items: Vec<Value>, visitor: V) -> Result<V::Value, Error> {
    SeqDeserializer::new(items.into_iter().map(TreeDeserializer)).deserialize_any(visitor)
}

// This is a named function because a closure inside a generic function would be a distinct type, and so
// generate more code, for each visitor.
fn wrap_member((name, value): (String, Value)) -> (String, TreeDeserializer) {
    (name, TreeDeserializer(value))
}

/// Forwards the listed `Deserializer` methods, which handle scalar values, to `serde_json`.
macro_rules! scalars {
    ($($method:ident)+) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.0.$method(visitor)
        }
    )+};
}

impl<'de> Deserializer<'de> for TreeDeserializer {
    type Error = Error;

    scalars! {
        deserialize_bool deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_u8 deserialize_u16
        deserialize_u32 deserialize_u64 deserialize_f32 deserialize_f64 deserialize_char deserialize_str deserialize_string
        deserialize_bytes deserialize_byte_buf deserialize_unit deserialize_identifier deserialize_ignored_any deserialize_any
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0 {
            Value::Null => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0 {
            Value::Array(items) => visit_items(items, visitor),
            _ => Err(Error::custom("not a JSON array")),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0 {
            Value::Object(members) => visit_members(members, visitor),
            _ => Err(Error::custom("not a JSON object")),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_map(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.0.deserialize_enum(name, variants, visitor)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[derive(Debug, PartialEq, serde::Deserialize)]
    struct Node {
        id: (u8, String),
        next: Option<Vec<Node>>,
    }

    #[test]
    fn from_tree_deserializes_objects_the_same_way_as_serde_json() {
        let value = json!({ "id": [1, "a"], "next": [{ "id": [2, "b"], "next": null }, { "id": [3, "c"] }] });
        let expected: Node = serde_json::from_value(value.clone()).expect("a node");
        assert_eq!(from_tree::<Node>(value).ok(), Some(expected));
    }

    #[test]
    fn from_tree_rejects_an_array_in_place_of_a_struct_at_any_depth() {
        let fields = json!([[2, "b"], null]);
        for value in [json!({ "id": [1, "a"], "next": [fields] }), fields] {
            assert!(serde_json::from_value::<Node>(value.clone()).is_ok());
            assert!(from_tree::<Node>(value).is_err());
        }
    }

    #[test]
    fn from_tree_rejects_a_tuple_with_an_extra_element() {
        assert!(from_tree::<Node>(json!({ "id": [1, "a", 0] })).is_err());
    }
}
