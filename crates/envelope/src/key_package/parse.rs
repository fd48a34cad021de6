//! Parses the structure of a key package.
//!
//! We treat extension bodies as opaque and allow any extension in either list (differences D5 and D6 from MLS
//! libraries). Neither RFC 9420 sections 7.3 and 10.1 nor the contract requires checking them, and API-230
//! forbids extra checks.

use std::ops::Range;

use crate::{
    mls::{MalformedMls, reader::Reader},
    topic::{Topic, TopicError, TopicKind},
};

/// The reason that a key package does not parse or has no valid topic. Reported as REASON_MALFORMED_PAYLOAD.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MalformedKeyPackage {
    /// The structure is truncated or malformed.
    #[error("malformed key package: {problem} at byte {offset}")]
    Structure {
        /// The byte offset from the start of the package.
        offset: usize,
        /// A description of the problem at `offset`.
        problem: &'static str,
    },
    /// The package is followed by this many trailing bytes.
    #[error("the key package has {0} trailing bytes")]
    LeftOver(usize),
    /// An extension list contains the same type twice, which RFC 9420 section 13.4 forbids and no client can
    /// parse (D4 in the `key_package` module's list of differences).
    #[error("the key package has a duplicate extension of type {0:#06x}")]
    RepeatedExtension(u16),
    /// The signature key has the wrong length for a topic (TOPIC-002).
    #[error(transparent)]
    Topic(#[from] TopicError),
}

impl From<MalformedMls> for MalformedKeyPackage {
    fn from(MalformedMls { offset, problem }: MalformedMls) -> MalformedKeyPackage {
        MalformedKeyPackage::Structure { offset, problem }
    }
}

/// A key package that has been parsed but not yet validated. Borrows from the input.
#[derive(Clone, Debug)]
pub struct ParsedKeyPackage<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) topic: Topic,
    pub(super) version: u16,
    pub(super) cipher_suite: u16,
    pub(super) init_key: &'a [u8],
    pub(super) leaf: LeafNode<'a>,
    /// The byte range that the package signature covers: everything before the signature.
    pub(super) signed: Range<usize>,
    pub(super) signature: &'a [u8],
}

/// The leaf node of a key package.
#[derive(Clone, Debug)]
pub(super) struct LeafNode<'a> {
    pub(super) encryption_key: &'a [u8],
    pub(super) signature_key: &'a [u8],
    pub(super) credential_type: u16,
    pub(super) credential: &'a [u8],
    /// The extension types listed in the leaf's capabilities, two bytes each.
    pub(super) capable_extensions: &'a [u8],
    pub(super) source: LeafNodeSource,
    /// The types of the leaf's extensions, in ascending order.
    pub(super) extension_types: Vec<u16>,
    /// The range of the package's bytes that the leaf signature covers.
    pub(super) signed: Range<usize>,
    pub(super) signature: &'a [u8],
}

/// The origin of a leaf node (RFC 9420, section 7.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LeafNodeSource {
    /// A key package, with its lifetime in seconds since the Unix epoch.
    KeyPackage { not_before: u64, not_after: u64 },
    /// An update proposal or a commit.
    Other,
}

impl<'a> ParsedKeyPackage<'a> {
    /// Parses exactly one key package, with no trailing bytes (API-230).
    ///
    /// # Errors
    ///
    /// Returns [`MalformedKeyPackage`] for any other input, or if the signature key is not 32 bytes long
    /// (TOPIC-002). A correctly signed package with a P-256 key therefore counts as malformed rather than
    /// invalid.
    pub fn parse(bytes: &'a [u8]) -> Result<ParsedKeyPackage<'a>, MalformedKeyPackage> {
        let mut reader = Reader::new(bytes);
        let version = reader.u16()?;
        let cipher_suite = reader.u16()?;
        let init_key = reader.vec()?;
        let leaf = read_leaf_node(&mut reader)?;
        let _extension_types = read_extension_types(&mut reader)?;
        let signed = 0..reader.offset();
        let signature = reader.vec()?;
        if !reader.is_empty() {
            return Err(MalformedKeyPackage::LeftOver(bytes.len() - reader.offset()));
        }
        Ok(ParsedKeyPackage {
            bytes,
            topic: Topic::from_identifier(TopicKind::KeyPackage, leaf.signature_key)?,
            version,
            cipher_suite,
            init_key,
            leaf,
            signed,
            signature,
        })
    }

    /// Returns the package's topic (TOPIC-001), whose identifier is the leaf's signature key, also known as
    /// the installation key.
    #[must_use]
    pub const fn topic(&self) -> &Topic {
        &self.topic
    }
}

fn read_leaf_node<'a>(reader: &mut Reader<'a>) -> Result<LeafNode<'a>, MalformedKeyPackage> {
    let start = reader.offset();
    let encryption_key = reader.vec()?;
    let signature_key = reader.vec()?;
    let credential_type = reader.u16()?;
    let credential = reader.vec()?;
    let _versions = read_u16_vector(reader)?;
    let _cipher_suites = read_u16_vector(reader)?;
    let capable_extensions = read_u16_vector(reader)?;
    let _proposals = read_u16_vector(reader)?;
    let _credentials = read_u16_vector(reader)?;
    let source = read_leaf_node_source(reader)?;
    let extension_types = read_extension_types(reader)?;
    let signed = start..reader.offset();
    let signature = reader.vec()?;
    Ok(LeafNode {
        encryption_key,
        signature_key,
        credential_type,
        credential,
        capable_extensions,
        source,
        extension_types,
        signed,
        signature,
    })
}

/// Reads a vector of two-byte numbers and returns its raw bytes.
fn read_u16_vector<'a>(reader: &mut Reader<'a>) -> Result<&'a [u8], MalformedMls> {
    let here = reader.clone();
    let content = reader.vec()?;
    if content.len() % 2 != 0 {
        return Err(here.malformed_error("an odd-length vector of 16-bit values"));
    }
    Ok(content)
}

fn read_leaf_node_source(reader: &mut Reader<'_>) -> Result<LeafNodeSource, MalformedMls> {
    let here = reader.clone();
    match reader.u8()? {
        1 => Ok(LeafNodeSource::KeyPackage {
            not_before: reader.u64()?,
            not_after: reader.u64()?,
        }),
        2 => Ok(LeafNodeSource::Other),
        3 => {
            let _parent_hash = reader.vec()?;
            Ok(LeafNodeSource::Other)
        }
        _ => Err(here.malformed_error("an unknown leaf node source")),
    }
}

/// Reads an extension list and returns its types, sorted. Fails on a duplicate type.
fn read_extension_types(reader: &mut Reader<'_>) -> Result<Vec<u16>, MalformedKeyPackage> {
    let mut types = Vec::new();
    reader.for_each_in_vec(|extension| {
        types.push(extension.u16()?);
        let _body = extension.vec()?;
        Ok(())
    })?;
    types.sort_unstable();
    match types.windows(2).find(|pair| pair[0] == pair[1]) {
        Some(pair) => Err(MalformedKeyPackage::RepeatedExtension(pair[0])),
        None => Ok(types),
    }
}
