//! A minimal blocking gRPC-Web client for health and status checks. Opens one plain HTTP/1.1 connection per call.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use bytes::{Bytes, BytesMut};
use conclave_grpc_web::{Encoding, Frame, FrameDecoder, FrameError, Status, frame};
use conclave_proto::Rpc;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{Request, Response, http::request::Builder};
use hyper_util::{client::legacy::Client, rt::TokioExecutor};
use prost::Message;

/// Maximum response size. The expected responses have a few hundred bytes.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

/// A deployment's address, and the credential to send to it.
#[derive(Clone, Eq, PartialEq)]
pub(crate) struct Origin {
    authority: String,
    credential: Option<String>,
}

impl std::fmt::Debug for Origin {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{self}")
    }
}

impl Origin {
    /// Parses `http://host:port`. Fails on any other form.
    pub(crate) fn parse(url: &str) -> anyhow::Result<Self> {
        let Some(rest) = url.strip_prefix("http://") else {
            bail!(
                "`{url}` is not of the form http://HOST:PORT (this tool speaks no TLS: ask through a local proxy)"
            );
        };
        let authority = rest.trim_end_matches('/');
        ensure!(
            !authority.is_empty() && !authority.contains(['/', '@', '?']),
            "`{url}` is not of the form http://HOST:PORT"
        );
        let has_port = authority
            .rsplit_once(':')
            .is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        Ok(Self {
            authority: if has_port {
                authority.to_owned()
            } else {
                format!("{authority}:80")
            },
            credential: None,
        })
    }

    /// Adds an API key or token to every call.
    ///
    /// # Errors
    /// Fails if the credential is invalid in a header, or if the host is remote, because calls are not encrypted.
    pub(crate) fn with_credential(self, credential: String) -> anyhow::Result<Self> {
        ensure!(
            !credential.is_empty() && credential.bytes().all(|byte| byte.is_ascii_graphic()),
            "the credential is empty or has characters other than visible ASCII"
        );
        ensure!(
            self.is_this_machine(),
            "a credential is not sent to {self}: this tool does not support TLS, so anyone on the network could read it. Ask through a \
             proxy on this machine"
        );
        Ok(Self {
            credential: Some(credential),
            ..self
        })
    }

    fn is_this_machine(&self) -> bool {
        let host = self
            .authority
            .rsplit_once(':')
            .map_or(&*self.authority, |(host, _)| host);
        let address: Option<std::net::IpAddr> = host.trim_matches(['[', ']']).parse().ok();
        host.eq_ignore_ascii_case("localhost") || address.is_some_and(|address| address.is_loopback())
    }
}

impl std::fmt::Display for Origin {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "http://{}", self.authority)
    }
}

/// An error response from the deployment.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Refused(pub(crate) String);

/// Calls a unary RPC.
///
/// # Errors
/// Fails if no response arrives within `timeout`. An error status is returned as [`Refused`].
pub(crate) fn unary<R: Rpc>(
    origin: &Origin,
    request: &R::Request,
    timeout: Duration,
) -> anyhow::Result<R::Response> {
    let mut body = BytesMut::new();
    frame::put_message(&mut body, request);
    let head = Request::post(format!("{origin}{}", R::PATH))
        .header("content-type", Encoding::Binary.content_type())
        .header("x-grpc-web", "1")
        .header("grpc-timeout", format!("{}m", timeout.as_millis()));
    let response = exchange(origin, head, body.freeze(), timeout)?;
    read_message(&response).map_err(|status| Refused(format!("{} answers {status}", R::PATH)).into())
}

/// Runs the operator's command "status". Fails unless the credential is the operator's token.
pub(crate) fn operator_status(origin: &Origin, timeout: Duration) -> anyhow::Result<serde_json::Value> {
    let response = exchange(
        origin,
        Request::post(format!("{origin}/operator/status")),
        Bytes::new(),
        timeout,
    )?;
    ensure!(
        response.status().is_success(),
        "HTTP status {}",
        response.status()
    );
    Ok(serde_json::from_slice(response.body())?)
}

fn exchange(
    origin: &Origin,
    mut head: Builder,
    body: Bytes,
    timeout: Duration,
) -> anyhow::Result<Response<Bytes>> {
    if let Some(credential) = &origin.credential {
        head = head.header("authorization", format!("Bearer {credential}"));
    }
    let request = head.body(Full::new(body))?;
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(async { tokio::time::timeout(timeout, send(request)).await? })
        .with_context(|| format!("{origin} does not answer"))
}

async fn send(request: Request<Full<Bytes>>) -> anyhow::Result<Response<Bytes>> {
    let client = Client::builder(TokioExecutor::new()).build_http();
    let (head, body) = client.request(request).await?.into_parts();
    let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
    let body = body.map_err(anyhow::Error::from_boxed)?.to_bytes();
    Ok(Response::from_parts(head, body))
}

/// The one message of a response whose trailers report success.
fn read_message<M: Message + Default>(response: &Response<Bytes>) -> Result<M, Status> {
    let header = |name: &str| response.headers().get(name)?.to_str().ok();
    if let Some(status) = Status::from_head(response.status().as_u16(), header) {
        return Err(status);
    }
    let mut decoder = FrameDecoder::new(Encoding::Binary, RESPONSE_BYTES_MAX);
    decoder.push(response.body());
    let mut messages = Vec::new();
    let status = loop {
        match decoder.next_frame().map_err(FrameError::to_response_status)? {
            Some(Frame::Message(message)) => messages.push(message),
            Some(Frame::Trailers(trailers)) => break trailers.status(),
            None => break None,
        }
    };
    match (status, &messages[..]) {
        (None, _) => Err(Status::unavailable("the response ended without a status")),
        (Some(status), _) if !status.is_ok() => Err(status),
        (_, [message]) => M::decode(&message[..]).map_err(|error| Status::internal(error.to_string())),
        _ => Err(Status::internal("the response must have exactly one message")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_credential_does_not_leave_this_machine_unencrypted() -> anyhow::Result<()> {
        for url in ["http://127.0.0.1:8787", "http://localhost", "http://[::1]:8787"] {
            assert!(
                Origin::parse(url)?.with_credential("secret".to_owned()).is_ok(),
                "{url}"
            );
        }
        for url in [
            "http://talk.example",
            "http://10.0.0.1:8787",
            "http://127.0.0.1.talk.example",
            "http://localhost.talk.example:80",
        ] {
            let error = Origin::parse(url)?
                .with_credential("secret".to_owned())
                .expect_err(url);
            assert!(!error.to_string().contains("secret"), "{error}");
        }
        Ok(())
    }

    #[test]
    fn an_origin_is_http_with_a_host() -> anyhow::Result<()> {
        assert_eq!(
            Origin::parse("http://127.0.0.1:8787/")?.to_string(),
            "http://127.0.0.1:8787"
        );
        assert_eq!(Origin::parse("http://localhost")?.authority, "localhost:80");
        for wrong in [
            "https://example.org",
            "127.0.0.1:8787",
            "http://",
            "http://a/b",
            "http://user@host:1",
        ] {
            assert!(Origin::parse(wrong).is_err(), "{wrong}");
        }
        Ok(())
    }

    #[test]
    fn only_one_valid_message_and_an_ok_trailer_are_a_success() {
        use conclave_grpc_web::Code;
        let read = |body: &[u8]| {
            let head = Response::builder().header("content-type", "application/grpc-web");
            let response = head.body(Bytes::copy_from_slice(body)).expect("a response");
            read_message::<String>(&response).map_err(|status| status.code)
        };
        let message = &b"\0\0\0\0\x04\x0a\x02hi"[..];
        let ok = &b"\x80\0\0\0\x0dgrpc-status:0"[..];
        let whole = [message, ok].concat();
        assert_eq!(read(&whole), Ok("hi".to_owned()));
        for end in 0..whole.len() {
            assert_eq!(read(&whole[..end]), Err(Code::Unavailable), "cut at {end}");
        }
        assert_eq!(read(b"\x80\0\0\0\x0dgrpc-status:5"), Err(Code::NotFound));
        for messages in [&b""[..], &message.repeat(2), b"\0\0\0\0\x01\xff"] {
            assert_eq!(read(&[messages, ok].concat()), Err(Code::Internal));
        }
    }
}
