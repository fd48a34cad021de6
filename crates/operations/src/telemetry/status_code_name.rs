//! The names of status codes.

use conclave_grpc_web::Code;

/// Returns a code's name for logs and metrics, such as `OK` or `InvalidArgument`.
pub(crate) fn code_name(code: Code) -> String {
    if code == Code::Ok {
        return code.name().to_owned();
    }
    let words = code.name().split('_').map(|word| word.split_at(1));
    words
        .map(|(first, rest)| first.to_owned() + &rest.to_ascii_lowercase())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_code_names_match_the_metrics_catalogue() {
        assert_eq!(code_name(Code::Ok), "OK");
        assert_eq!(code_name(Code::InvalidArgument), "InvalidArgument");
        assert_eq!(code_name(Code::Unauthenticated), "Unauthenticated");
        assert_eq!(code_name(Code::DataLoss), "DataLoss");
    }
}
