//! Fuzzes the reader of unary gRPC-Web request bodies, in both encodings, whole and in chunks. Also fuzzes
//! head frames.

use bytes::Bytes;
use conclave_grpc_web::{Code, Encoding, head_frame::CallHead, server::UnaryRequest};

const MAX_REQUEST_BYTES: usize = 4096;

fn read(encoding: Encoding, pieces: impl Iterator<Item = Vec<u8>>) -> Result<Bytes, Code> {
    let mut reader = UnaryRequest::new(encoding, MAX_REQUEST_BYTES);
    for piece in pieces {
        reader.push(piece.into());
    }
    reader.finish().map_err(|status| status.code)
}

/// Checks that splitting a body into chunks does not change the result. The first byte is the chunk size.
pub fn run(data: &[u8]) {
    let Some((piece_bytes, body)) = data.split_first() else {
        return;
    };
    if let Ok((head, length)) = CallHead::parse_head_frame(body) {
        assert_eq!(
            CallHead::parse_head_frame(&body[..length]),
            Ok((head.clone(), length))
        );
        assert!(
            head.headers()
                .flat_map(|(_, value)| value.bytes())
                .all(|byte| matches!(byte, b' '..=b'~'))
        );
    }
    for encoding in [Encoding::Binary, Encoding::Text] {
        let whole = read(encoding, std::iter::once(body.to_vec()));
        let cut = read(
            encoding,
            body.chunks(usize::from(*piece_bytes).max(1)).map(<[u8]>::to_vec),
        );
        assert_eq!(whole, cut);
        if let Ok(message) = whole {
            assert!(message.len() <= MAX_REQUEST_BYTES);
        }
    }
}
