//! Writes the bytes that a signature covers, as MLS vectors (RFC 9420, section 2.1.2).

/// The maximum size of an MLS vector's length header, in bytes.
const HEADER_BYTES_MAX: usize = 4;

/// Encodes each of `contents` as an MLS vector with the shortest possible length header, then appends `tail`
/// unchanged. The contents come from a request, so their lengths always fit in 30 bits.
pub(crate) fn encode_vectors(contents: &[&[u8]], tail: &[u8]) -> Vec<u8> {
    let bytes: usize = contents
        .iter()
        .map(|content| HEADER_BYTES_MAX + content.len())
        .sum();
    let mut out = Vec::with_capacity(bytes + tail.len());
    for content in contents {
        let length = u32::try_from(content.len()).unwrap_or(u32::MAX);
        match length {
            0..0x40 => out.extend_from_slice(&length.to_be_bytes()[3..]),
            0x40..0x4000 => out.extend_from_slice(&(length | 0x4000).to_be_bytes()[2..]),
            _ => out.extend_from_slice(&(length | 0x8000_0000).to_be_bytes()),
        }
        out.extend_from_slice(content);
    }
    out.extend_from_slice(tail);
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mls::reader::Reader;

    /// The reader rejects any header that is longer than necessary, so a round trip shows that the writer
    /// uses the shortest form.
    #[test]
    fn written_vectors_round_trip_at_each_header_size_boundary() {
        for length in [0, 63, 64, 16_383, 16_384] {
            let content = vec![7; length];
            let written = encode_vectors(&[&content], &[9]);
            let mut reader = Reader::new(&written);
            assert_eq!((reader.vec(), reader.u8()), (Ok(&content[..]), Ok(9)));
            assert!(reader.is_empty());
        }
    }
}
