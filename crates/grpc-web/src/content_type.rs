//! Maps a `content-type` header to a gRPC-Web encoding.

/// The wire encoding of a gRPC-Web body.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Encoding {
    /// Raw bytes.
    Binary,
    /// Base64-encoded frames, for clients that cannot stream binary data.
    Text,
}

impl Encoding {
    /// Parses a `content-type` header, ignoring case and parameters.
    ///
    /// Returns `None` for anything but `application/grpc-web`, `application/grpc-web-text` and their `+proto`
    /// forms. A request of any other type must not run an RPC, because browsers send some types without a
    /// CORS preflight. The only exception is described in [`crate::head_frame`].
    #[must_use]
    pub fn from_content_type(header: &str) -> Option<Encoding> {
        let media_type = header.split(';').next().unwrap_or_default().trim();
        let is = |name: &str| media_type.eq_ignore_ascii_case(name);
        if is("application/grpc-web+proto") || is("application/grpc-web") {
            Some(Encoding::Binary)
        } else if is("application/grpc-web-text+proto") || is("application/grpc-web-text") {
            Some(Encoding::Text)
        } else {
            None
        }
    }

    /// Returns the `content-type` value for a body in this encoding.
    #[must_use]
    pub const fn content_type(self) -> &'static str {
        match self {
            Encoding::Binary => "application/grpc-web+proto",
            Encoding::Text => "application/grpc-web-text+proto",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_type_matching_ignores_case_and_parameters() {
        for header in [
            "application/grpc-web",
            "application/grpc-web+proto",
            "Application/GRPC-Web+Proto",
            " application/grpc-web+proto ; charset=utf-8",
        ] {
            assert_eq!(
                Encoding::from_content_type(header),
                Some(Encoding::Binary),
                "{header}"
            );
        }
        for header in ["application/grpc-web-text", "APPLICATION/GRPC-WEB-TEXT+PROTO;x=y"] {
            assert_eq!(
                Encoding::from_content_type(header),
                Some(Encoding::Text),
                "{header}"
            );
        }
    }

    #[test]
    fn from_content_type_returns_none_for_unsupported_types() {
        for header in [
            "",
            "text/plain",
            "application/json",
            "application/grpc",
            "application/grpc+proto",
            "application/grpc-web+json",
            "application/grpc-web-texts",
            "text/plain; application/grpc-web",
        ] {
            assert_eq!(Encoding::from_content_type(header), None, "{header}");
        }
    }

    #[test]
    fn each_encoding_round_trips_through_its_content_type() {
        for encoding in [Encoding::Binary, Encoding::Text] {
            assert_eq!(
                Encoding::from_content_type(encoding.content_type()),
                Some(encoding)
            );
        }
    }
}
