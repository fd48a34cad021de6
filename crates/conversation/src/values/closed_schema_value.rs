//! The `ClosedSchemaValue` trait and the macros that declare closed values. A closed value has a literal
//! `kind`, a fixed set of fields and one canonical encoding.

use conclave_crypto::canonical_json::{self, CanonicalJsonError, Limits};
use conclave_crypto::test_hook::{self, CryptoOperation};
use conclave_crypto::wire_version::{WireVersion, WireVersions};
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::HasWireVersions;

/// An error from decoding a closed value (a protocol object with a fixed set of fields).
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    /// The bytes are not a canonical encoding of the expected type.
    #[error("not a {what}: {source}")]
    Malformed {
        /// The expected type's name in the specification.
        what: &'static str,
        /// The decoder's error.
        source: CanonicalJsonError,
    },
    /// The value or a nested value has a version that is not accepted.
    #[error("{what} has unsupported wire version {version}")]
    Version {
        /// The type's name in the specification.
        what: &'static str,
        /// The rejected wire version.
        version: WireVersion,
    },
}

/// A value with a closed schema (a fixed set of fields) and one canonical encoding.
pub trait ClosedSchemaValue: Serialize + DeserializeOwned + HasWireVersions + Clone + 'static {
    /// The type's name in the specification, for error messages.
    const NAME: &'static str;
    /// Maximum encoded length that the decoder accepts, in bytes.
    const BYTES_MAX: usize = super::PLAINTEXT_BYTES_MAX;
    /// Maximum nesting depth that the decoder accepts.
    const DEPTH_MAX: usize = super::VALUE_DEPTH_MAX;

    /// Decodes one value from bytes that must be exactly its canonical encoding.
    ///
    /// # Errors
    /// [`ValueError`] if the bytes exceed the limits or are not canonical JSON (RFC 8785), if a field is
    /// missing, unknown or malformed, if the `kind` is wrong, or if a version is outside
    /// [`HISTORY_WIRE_VERSIONS`](conclave_crypto::HISTORY_WIRE_VERSIONS).
    fn decode(bytes: &[u8]) -> Result<Self, ValueError> {
        Self::decode_with_versions(&WireVersions::for_stored_history(), bytes)
    }

    /// Like [`decode`](Self::decode), but accepts the given versions.
    ///
    /// # Errors
    /// As [`decode`](Self::decode).
    fn decode_with_versions(versions: &WireVersions, bytes: &[u8]) -> Result<Self, ValueError> {
        let limits = Limits {
            bytes_max: Self::BYTES_MAX,
            depth_max: Self::DEPTH_MAX,
        };
        let decoded = test_hook::run(CryptoOperation::Decode(Self::NAME, &[bytes]), || {
            canonical_json::decode(bytes, limits)
        });
        let value: Self = decoded.map_err(|source| ValueError::Malformed {
            what: Self::NAME,
            source,
        })?;
        let mut foreign = None;
        value.for_each_version(&mut |version| {
            if !versions.contains(version) {
                foreign = Some(version);
            }
        });
        foreign.map_or(Ok(value), |version| {
            Err(ValueError::Version {
                what: Self::NAME,
                version,
            })
        })
    }

    /// Encodes the value as canonical JSON (RFC 8785).
    fn encode(&self) -> Vec<u8> {
        // Cannot fail: fields are strings, integers, arrays and JSON values with finite numbers only.
        canonical_json::encode(self)
    }
}

/// A value whose `kind` field is a fixed string literal.
pub trait HasKind {
    /// The value of the `kind` field.
    const KIND: &'static str;
}

/// The JSON literal `null` where a schema allows nothing else.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Null;

impl Serialize for Null {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_none()
    }
}

impl<'de> Deserialize<'de> for Null {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match Option::<serde::de::IgnoredAny>::deserialize(deserializer)? {
            None => Ok(Null),
            Some(_) => Err(D::Error::custom("expected null")),
        }
    }
}

/// Deserializes a field that must be present but may be `null`. A plain `Option` field could also be absent.
pub(crate) fn deserialize_nullable<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    Option::<T>::deserialize(deserializer)
}

/// Deserializes a required [`Null`] field. A missing field would otherwise be accepted as `null`.
pub(crate) fn deserialize_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Null, D::Error> {
    Null::deserialize(deserializer)
}

/// Declares a unit type that stands for one literal `kind`.
macro_rules! kind_literal {
    ($name:ident = $literal:literal) => {
        #[doc = concat!("The literal `kind` \"", $literal, "\".")]
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
        pub struct $name;

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str($literal)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
                if text == $literal {
                    Ok($name)
                } else {
                    Err(serde::de::Error::custom(concat!(
                        "kind is not \"",
                        $literal,
                        "\""
                    )))
                }
            }
        }
    };
}
pub(crate) use kind_literal;

/// Declares a versioned closed value: the struct with its `kind` and `sharnessVersion`, and its exact schema.
///
/// Here and in the macros below, `encode_with_signature` names a function that overrides
/// [`ClosedSchemaValue::encode`].
macro_rules! closed_value {
    (
        $(#[$meta:meta])*
        pub struct $name:ident ($kind:ident = $literal:literal) {
            $( $(#[$field_meta:meta])* pub $field:ident : $type:ty ),+ $(,)?
        }
        $( encode_with_signature = $encode:path; )?
    ) => {
        crate::values::closed_schema_value::kind_literal!($kind = $literal);
        crate::values::closed_schema_value::closed_value_of_kind! {
            $(#[$meta])*
            pub struct $name ($kind = $literal) { $( $(#[$field_meta])* pub $field : $type ),+ }
            $( encode_with_signature = $encode; )?
        }
    };
}
pub(crate) use closed_value;

/// Like [`closed_value`], but reuses an existing `kind` type.
macro_rules! closed_value_of_kind {
    (
        $(#[$meta:meta])*
        pub struct $name:ident ($kind:ident = $literal:literal) {
            $( $(#[$field_meta:meta])* pub $field:ident : $type:ty ),+ $(,)?
        }
        $( encode_with_signature = $encode:path; )?
    ) => {
        $(#[$meta])*
        #[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        #[serde(rename_all = "camelCase", deny_unknown_fields)]
        pub struct $name {
            /// The wire version under which this value was created. May be any version that is still accepted
            /// in a history.
            pub sharness_version: conclave_crypto::wire_version::WireVersion,
            /// The string literal that identifies this schema.
            pub kind: $kind,
            $( $(#[$field_meta])* pub $field : $type ),+
        }

        impl crate::values::HasKind for $name {
            const KIND: &'static str = $literal;
        }

        impl crate::values::ClosedSchemaValue for $name {
            const NAME: &'static str = stringify!($name);
            $( fn encode(&self) -> Vec<u8> { $encode(self) } )?
        }

        impl crate::values::HasWireVersions for $name {
            fn for_each_version(&self, visit: &mut dyn FnMut(conclave_crypto::wire_version::WireVersion)) {
                visit(self.sharness_version);
                $( crate::values::HasWireVersions::for_each_version(&self.$field, visit); )+
            }
        }
    };
}
pub(crate) use closed_value_of_kind;

/// Declares a union that discriminates on `kind` alone.
macro_rules! kind_union {
    (
        $(#[$meta:meta])*
        pub enum $name:ident {
            $( $(#[$variant_meta:meta])* $variant:ident ( $type:ty ) ),+ $(,)?
        }
        $( encode_with_signature = $encode:path; )?
    ) => {
        $(#[$meta])*
        #[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
        #[serde(untagged)]
        pub enum $name {
            $( $(#[$variant_meta])* $variant(Box<$type>) ),+
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                // `#[serde(tag = "kind")]` would not work here: it strips `kind`, which each variant also
                // reads.
                let value = serde_json::Value::deserialize(deserializer)?;
                $(
                    if value["kind"] == <$type as crate::values::HasKind>::KIND {
                        return serde_json::from_value(value).map($name::$variant).map_err(serde::de::Error::custom);
                    }
                )+
                Err(serde::de::Error::custom(concat!("unknown kind of ", stringify!($name))))
            }
        }

        impl crate::values::ClosedSchemaValue for $name {
            const NAME: &'static str = stringify!($name);
            $( fn encode(&self) -> Vec<u8> { $encode(self) } )?
        }

        impl crate::values::HasWireVersions for $name {
            fn for_each_version(&self, visit: &mut dyn FnMut(conclave_crypto::wire_version::WireVersion)) {
                match self {
                    $( Self::$variant(inner) => crate::values::HasWireVersions::for_each_version(inner.as_ref(), visit) ),+
                }
            }
        }

        $(
            impl From<$type> for $name {
                fn from(inner: $type) -> Self {
                    $name::$variant(Box::new(inner))
                }
            }
        )+
    };
}
pub(crate) use kind_union;
