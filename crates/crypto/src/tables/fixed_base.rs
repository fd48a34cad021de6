//! Fixed-base scalar multiplication with signed windows, in variable time.
//!
//! The scalar is cut into windows of a few bits, and each window is one signed digit. The table has a row of multiples for
//! each window, so a product takes one addition for each window, and no doubling.

use curve25519_dalek::{edwards::EdwardsPoint, scalar::Scalar, traits::Identity};

/// A reduced scalar has 253 bits, and signed digits can carry into one more.
const RECODED_SCALAR_BITS: usize = 254;

/// For each digit of a scalar, the point times each positive value that the digit can stand for.
///
/// A lookup takes the scalar's digits as indexes, so its time reveals them. Never use it with a secret.
pub(super) struct FixedBaseTable {
    window_bits: usize,
    points: Vec<EdwardsPoint>,
}

impl FixedBaseTable {
    /// `window_bits` is 2 to 8. Each further bit nearly doubles the size, and saves some additions.
    pub(super) fn new(point: EdwardsPoint, window_bits: usize) -> Self {
        let (rows, row_length) = (RECODED_SCALAR_BITS.div_ceil(window_bits), 1 << (window_bits - 1));
        let mut points = Vec::with_capacity(rows * row_length);
        let mut unit = point;
        for _ in 0..rows {
            let mut multiple = EdwardsPoint::identity();
            for _ in 0..row_length {
                multiple += unit;
                points.push(multiple);
            }
            unit = multiple + multiple;
        }
        Self { window_bits, points }
    }

    /// The point times `scalar`.
    pub(super) fn times(&self, scalar: &Scalar) -> EdwardsPoint {
        let radix = 1 << self.window_bits;
        let byte = |index: usize| usize::from(scalar.as_bytes().get(index).copied().unwrap_or(0));
        let (mut sum, mut carry) = (EdwardsPoint::identity(), 0);
        for (window, row) in self.points.chunks(radix / 2).enumerate() {
            let bit = window * self.window_bits;
            let digit = ((byte(bit / 8) | byte(bit / 8 + 1) << 8) >> (bit % 8)) % radix + carry;
            // A large digit is taken as negative, and the next digit makes up for it. That halves the table.
            carry = usize::from(digit > radix / 2);
            match digit % radix {
                0 => {}
                _ if carry == 0 => sum += &row[digit - 1],
                _ => sum -= &row[radix - digit - 1],
            }
        }
        sum
    }
}
