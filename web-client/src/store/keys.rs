//! Converts keys and values for JavaScript: a key is an array of its parts, and a value is a `Uint8Array`.
//!
//! IndexedDB sorts numbers before strings before arrays, strings by UTF-16 code unit, and a prefix before a
//! longer array. [`Key`] sorts in the same way.

use conclave_conversation::store::{Key, KeyPart};
use js_sys::{Array, ArrayBuffer, Uint8Array};
use wasm_bindgen::prelude::*;

use super::failure::StoreFailure;
use crate::error_codes::Code;

#[wasm_bindgen]
extern "C" {
    /// A typed array or a `DataView`.
    type View;

    #[wasm_bindgen(method, getter, js_name = BYTES_PER_ELEMENT)]
    fn bytes_per_element(this: &View) -> Option<u32>;
}

pub(super) fn to_js(key: &Key) -> Array {
    key.parts()
        .iter()
        .map(|part| match part {
            // A numeric key part is at most 2^53 - 1, so an `f64` represents it exactly.
            KeyPart::Number(number) => JsValue::from_f64(*number as f64),
            KeyPart::Text(text) => JsValue::from_str(text),
        })
        .collect()
}

pub(super) fn from_js(value: &JsValue) -> Result<Key, StoreFailure> {
    let parts: &Array = value
        .dyn_ref()
        .ok_or_else(|| corrupt_failure("a key is not an array"))?;
    parts
        .iter()
        .map(|part| part_from_js(&part))
        .collect::<Result<Vec<_>, _>>()
        .map(Key::new)
}

fn part_from_js(part: &JsValue) -> Result<KeyPart, StoreFailure> {
    if let Some(text) = part.as_string() {
        return Ok(KeyPart::Text(text));
    }
    part.as_f64()
        .and_then(whole_number)
        .map(KeyPart::Number)
        .ok_or_else(|| corrupt_failure("a key part is neither a string nor an integer"))
}

/// Converts `number` if it is an integer in the range of a key part.
fn whole_number(number: f64) -> Option<u64> {
    let whole = number >= 0.0 && number.fract() == 0.0 && number <= KeyPart::NUMBER_MAX as f64;
    whole.then_some(number as u64)
}

pub(super) fn bytes_from_js(value: &JsValue) -> Result<Vec<u8>, StoreFailure> {
    // Avoid `dyn_ref`, because it uses `instanceof`, which rejects a `Uint8Array` from another JavaScript
    // realm.
    if ArrayBuffer::is_view(value) && value.unchecked_ref::<View>().bytes_per_element() == Some(1) {
        return Ok(value.unchecked_ref::<Uint8Array>().to_vec());
    }
    Err(corrupt_failure("a value is not a byte array"))
}

fn corrupt_failure(message: &str) -> StoreFailure {
    StoreFailure::new(Code::Corrupt, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_number_accepts_only_non_negative_safe_integers() {
        assert_eq!(whole_number(0.0), Some(0));
        assert_eq!(
            whole_number(KeyPart::NUMBER_MAX as f64),
            Some(KeyPart::NUMBER_MAX)
        );
        for rejected in [
            -1.0,
            0.5,
            f64::NAN,
            f64::INFINITY,
            KeyPart::NUMBER_MAX as f64 + 1.0,
        ] {
            assert_eq!(whole_number(rejected), None, "{rejected}");
        }
    }
}
