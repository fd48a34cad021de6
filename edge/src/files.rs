//! Serves `/files/<digest>` over plain HTTP. No credential is needed (ATCH-027), so callers are identified by
//! IP address.

use std::cell::RefCell;

use conclave_grpc_web::{Code, Status, cors};
use conclave_limits::retry_delay_ms;
use conclave_operations::telemetry::Route;
use conclave_topiclog::{
    Backend, CallContext,
    configuration::FILE_BYTES_MAX,
    messages::files::{self, DOWNLOAD_HEADERS, Digest, TICKET_HEADER},
    worker::rpc::{Download, UploadRequestHead},
};
use js_sys::Uint8Array;
use wasm_bindgen::prelude::wasm_bindgen;
use worker::web_sys::Response;

use crate::{
    bindings::{RequestBodyReader, file_response},
    call_metadata::CallMetadata,
    caller, environment,
    platform::{ResponseBytes, WorkerPlatform},
    request_body::next_piece,
    request_recorder::RequestRecorder,
    response::{plain_response, to_headers},
};

/// The HTTP methods allowed on a file's path.
pub(crate) const METHODS: &str = "GET, HEAD, PUT, OPTIONS";

/// A request for one file.
pub(crate) struct FileRequest {
    head: CallMetadata,
    digest: Digest,
    platform: WorkerPlatform,
    context: CallContext,
    recorder: RequestRecorder,
}

impl FileRequest {
    pub(crate) async fn handle(
        method: &str,
        head: CallMetadata,
        digest: Digest,
        platform: WorkerPlatform,
    ) -> Response {
        // Logs and metrics use one of two fixed route names, so they never contain the digest.
        let route = match method {
            "PUT" => "/files/Upload",
            "GET" | "HEAD" => "/files/Download",
            _ => return plain_response(405, &[("allow", METHODS)], &[]),
        };
        let settings = environment::settings(&platform.env).ok();
        let request = Self {
            recorder: RequestRecorder::start(Route::from_path(Some(route)), &head, settings),
            context: CallContext::for_caller(caller::guest_caller(&head)),
            head,
            digest,
            platform,
        };
        match method {
            "PUT" => request.upload().await,
            "GET" => request.download().await,
            _ => request.respond_to_head().await,
        }
    }

    async fn admit(&self) -> Result<Backend<WorkerPlatform>, Status> {
        let settings = environment::settings(&self.platform.env)?;
        caller::check_access(&self.head, &settings)?;
        let backend = self.platform.backend(&settings.backend);
        // Pass an empty RPC path, which matches no RPC, so that the file request is charged as an ordinary
        // request.
        backend.admit("", &mut self.context.caller.clone(), None).await?;
        caller::check_location_limit(&self.platform, &self.context.caller, &settings).await?;
        Ok(backend)
    }

    async fn upload(self) -> Response {
        let body = RequestBodyReader::new(self.head.request());
        let head = UploadRequestHead {
            digest: self.digest,
            ticket: self.head.header(TICKET_HEADER).unwrap_or_default(),
            length: (self.head.header("content-length")).and_then(|length| length.parse().ok()),
        };
        let read = async |bytes| {
            let piece = next_piece(&body, bytes).await?;
            self.recorder.request_bytes.add(piece.len());
            Ok(piece)
        };
        let stored = async { self.admit().await?.put_file(head, read, &self.context).await };
        match stored.await {
            Ok(()) => self.respond(Code::Ok, 201, &[], &[]),
            Err(rejection) => {
                self.head
                    .discard_upload(&body, FILE_BYTES_MAX as usize, &self.platform)
                    .await;
                self.reject(&rejection)
            }
        }
    }

    async fn download(self) -> Response {
        let started = async {
            let backend = self.admit().await?;
            backend.get_file(self.digest, self.context.clone()).await
        };
        match started.await {
            Ok(download) => {
                let headers = to_headers(&self.response_headers(&DOWNLOAD_HEADERS));
                let length = download.length();
                let source = FileSource(RefCell::new(Some((download, self.recorder))));
                file_response(headers, length as f64, source)
            }
            Err(rejection) => self.reject(&rejection),
        }
    }

    async fn respond_to_head(self) -> Response {
        let found = async { self.admit().await?.file_length(self.digest, &self.context).await };
        match found.await.map(|length| length.to_string()) {
            Ok(length) => {
                let fields = [&DOWNLOAD_HEADERS[..], &[("content-length", &length)]].concat();
                self.respond(Code::Ok, 200, &fields, &[])
            }
            Err(rejection) => self.reject(&rejection),
        }
    }

    fn reject(&self, rejection: &Status) -> Response {
        let seconds = retry_delay_ms(rejection).map(|delay_ms| delay_ms.div_ceil(1_000).to_string());
        let mut fields = vec![
            ("content-type", "text/plain; charset=utf-8"),
            ("x-content-type-options", "nosniff"),
        ];
        fields.extend(seconds.as_deref().map(|seconds| ("retry-after", seconds)));
        if let Ok(settings) = environment::settings(&self.platform.env) {
            let backend = self.platform.backend(&settings.backend);
            backend.count_rejection(&self.context.caller, rejection);
        }
        let status = files::http_status(rejection);
        let text = rejection.message.as_bytes();
        self.respond(rejection.code, status, &fields, text)
    }

    fn respond(&self, code: Code, status: u16, fields: &[(&str, &str)], body: &[u8]) -> Response {
        self.recorder.record_status(code);
        plain_response(status, &self.response_headers(fields), body)
    }

    fn response_headers<'a>(&'a self, own: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
        let common = [
            ("access-control-allow-origin", "*"),
            ("access-control-expose-headers", "retry-after, x-request-id"),
            // A file that the operator deletes must not live on in a cache.
            ("cache-control", "no-store"),
            (cors::REQUEST_ID_HEADER, self.recorder.request_id()),
        ];
        [&common, own].concat()
    }
}

/// The source of a download's bytes. The inner value is `None` while a read is pending and after the download
/// ends.
#[wasm_bindgen]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
pub struct FileSource(RefCell<Option<(Download<WorkerPlatform>, RequestRecorder)>>);

#[wasm_bindgen]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
impl FileSource {
    /// Returns whether the download's memory has been evicted, in which case it must be aborted.
    #[wasm_bindgen(js_name = isEvicted)]
    pub fn is_evicted(&self) -> bool {
        let running = self.0.borrow();
        running
            .as_ref()
            .is_some_and(|(download, _)| download.is_evicted())
    }

    /// Returns the next bytes, or `undefined` after the last or after a failure. Calls must not overlap.
    pub async fn next(&self) -> Option<Uint8Array> {
        let (mut download, recorder) = self.0.take()?;
        let bytes = match download.read().await {
            Ok(Some(ResponseBytes::InJs(bytes))) => bytes,
            Ok(Some(ResponseBytes::InWasm(bytes))) => bytes[..].into(),
            ended => {
                recorder.record_status(ended.err().map_or(Code::Ok, |failure| failure.code));
                return None;
            }
        };
        recorder.record_sent(bytes.length() as usize);
        self.0.replace(Some((download, recorder)));
        Some(bytes)
    }
}
