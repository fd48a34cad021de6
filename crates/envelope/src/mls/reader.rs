//! Reads integers and vectors in the MLS wire encoding.

/// A parse error and its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not an MLS message: {problem} at byte {offset}")]
pub struct MalformedMls {
    /// The byte offset from the start of the outermost structure.
    pub offset: usize,
    /// A description of the problem at `offset`.
    pub problem: &'static str,
}

/// A forward-only cursor over a byte slice.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    rest: &'a [u8],
    offset: usize,
}

impl<'a> Reader<'a> {
    /// Creates a reader positioned at the start of `bytes`.
    #[must_use]
    pub const fn new(bytes: &'a [u8]) -> Reader<'a> {
        Reader {
            rest: bytes,
            offset: 0,
        }
    }

    /// Returns the current position, in bytes from the start of the outermost structure.
    #[must_use]
    pub const fn offset(&self) -> usize {
        self.offset
    }

    /// Returns whether all of the input has been consumed.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    /// Creates an error at the current position.
    #[must_use]
    pub const fn malformed_error(&self, problem: &'static str) -> MalformedMls {
        MalformedMls {
            offset: self.offset,
            problem,
        }
    }

    /// Reads one byte.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedMls`] if the input ends too early.
    pub fn u8(&mut self) -> Result<u8, MalformedMls> {
        self.array::<1>().map(|[byte]| byte)
    }

    /// Reads a big-endian `u16`.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedMls`] if the input ends too early.
    pub fn u16(&mut self) -> Result<u16, MalformedMls> {
        self.array().map(u16::from_be_bytes)
    }

    /// Reads a big-endian `u32`.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedMls`] if the input ends too early.
    pub fn u32(&mut self) -> Result<u32, MalformedMls> {
        self.array().map(u32::from_be_bytes)
    }

    /// Reads a big-endian `u64`.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedMls`] if the input ends too early.
    pub fn u64(&mut self) -> Result<u64, MalformedMls> {
        self.array().map(u64::from_be_bytes)
    }

    /// Reads a length-prefixed MLS vector and returns its contents.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedMls`] if the length header is invalid or not in its shortest form, or if the vector
    /// runs past the end of the enclosing structure.
    pub fn vec(&mut self) -> Result<&'a [u8], MalformedMls> {
        self.vec_reader().map(|content| content.rest)
    }

    /// Reads an MLS vector, calling `element` repeatedly until its contents are exactly consumed.
    ///
    /// # Errors
    ///
    /// Fails under the same conditions as [`Reader::vec`], or if `element` fails.
    pub fn for_each_in_vec(
        &mut self,
        mut element: impl FnMut(&mut Reader<'a>) -> Result<(), MalformedMls>,
    ) -> Result<(), MalformedMls> {
        let mut content = self.vec_reader()?;
        while !content.is_empty() {
            element(&mut content)?;
        }
        Ok(())
    }

    /// Reads an optional structure: a presence byte, followed by a value that `present` reads if the byte
    /// is 1.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedMls`] if the presence byte is neither 0 nor 1, or if `present` fails.
    pub fn read_optional(
        &mut self,
        present: impl FnOnce(&mut Reader<'a>) -> Result<(), MalformedMls>,
    ) -> Result<(), MalformedMls> {
        let here = self.clone();
        match self.u8()? {
            0 => Ok(()),
            1 => present(self),
            _ => Err(here.malformed_error("a presence byte that is neither 0 nor 1")),
        }
    }

    /// Advances past a vector and returns a reader over its contents.
    fn vec_reader(&mut self) -> Result<Reader<'a>, MalformedMls> {
        let here = self.clone();
        let first = self.u8()?;
        let low = u32::from(first & 0x3f);
        let (length, shortest) = match first >> 6 {
            0 => (low, 0),
            1 => (low << 8 | u32::from(self.u8()?), 1 << 6),
            2 => {
                let [a, b, c] = self.array::<3>()?;
                (u32::from_be_bytes([first & 0x3f, a, b, c]), 1 << 14)
            }
            _ => return Err(here.malformed_error("an invalid vector header")),
        };
        if length < shortest {
            return Err(here.malformed_error("a non-minimal vector header"));
        }
        let start = self.offset;
        let length =
            usize::try_from(length).map_err(|_| here.malformed_error("a vector that is too long"))?;
        let content = self
            .take(length)
            .ok_or(here.malformed_error("a vector longer than its container"))?;
        Ok(Reader {
            rest: content,
            offset: start,
        })
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], MalformedMls> {
        let error = self.malformed_error("an unexpected end of input");
        self.take(N).and_then(|bytes| bytes.try_into().ok()).ok_or(error)
    }

    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        self.offset += length;
        Some(taken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn vec_length(header: &[u8], available: usize) -> Result<usize, &'static str> {
        let bytes = [header, &vec![0; available]].concat();
        Reader::new(&bytes)
            .vec()
            .map(<[u8]>::len)
            .map_err(|error| error.problem)
    }

    #[test]
    fn vec_reads_one_two_and_four_byte_length_headers() {
        for (header, length) in [
            (&[0x25][..], 37),
            (&[0x3f], 63),
            (&[0x40, 0x40], 64),
            (&[0x7b, 0xbd], 15_293),
            (&[0x7f, 0xff], 16_383),
            (&[0x80, 0x00, 0x40, 0x00], 16_384),
        ] {
            assert_eq!(vec_length(header, length), Ok(length), "{header:x?}");
            assert_eq!(
                vec_length(header, length - 1),
                Err("a vector longer than its container")
            );
        }
    }

    #[test]
    fn vec_rejects_a_huge_declared_length_that_exceeds_the_input() {
        assert_eq!(
            vec_length(&[0x9d, 0x7f, 0x3e, 0x7d], 4),
            Err("a vector longer than its container")
        );
        assert_eq!(
            vec_length(&[0xbf, 0xff, 0xff, 0xff], 4),
            Err("a vector longer than its container")
        );
    }

    #[test]
    fn vec_rejects_non_minimal_and_invalid_length_headers() {
        for header in [
            &[0x40, 0x10][..],
            &[0x40, 0x3f],
            &[0x80, 0, 0x3f, 0xff],
            &[0x80, 0, 0, 1],
        ] {
            assert_eq!(vec_length(header, 20_000), Err("a non-minimal vector header"));
        }
        for first in 0xc0..=0xff {
            assert_eq!(vec_length(&[first], 100), Err("an invalid vector header"));
        }
    }

    #[test]
    fn an_element_cannot_extend_past_the_end_of_its_vector() {
        let pairs = |bytes: &[u8]| Reader::new(bytes).for_each_in_vec(|element| element.u16().map(drop));
        assert_eq!(pairs(&[4, 0, 1, 0, 2]), Ok(()));
        assert_eq!(pairs(&[3, 0, 1, 0, 2]).expect_err("odd").offset, 3);
    }

    #[test]
    fn read_optional_requires_a_presence_byte_of_0_or_1() {
        let read = |bytes: &[u8]| Reader::new(bytes).read_optional(|present| present.u8().map(drop));
        assert_eq!((read(&[0]), read(&[1, 9])), (Ok(()), Ok(())));
        assert_eq!(read(&[2, 9]).expect_err("neither").offset, 0);
        assert_eq!(read(&[1]).expect_err("missing").offset, 1);
    }
}
