//! An HTTP request wrapper that caches headers, so that each is read from the runtime only once.
//!
//! Every call on a WebSocket looks up a dozen of the handshake's headers, most of which are absent.

use std::{cell::RefCell, collections::BTreeMap};

use worker::{Request, web_sys};

use crate::bindings;

/// The maximum length of a cached header value. Longer values are reread each time, so that a caller cannot
/// exhaust memory with large headers.
const CACHED_BYTES_MAX: usize = 256;

/// The cache key for the request's URL. No header can have this name.
const URL: &str = ":url";

/// The HTTP request that carries one call, or the handshake of a WebSocket that carries many. Caches header
/// lookups.
pub(crate) struct CachedRequest {
    request: Request,
    /// The cached header values, by name. The names come from our own code, so the map stays small.
    cache: RefCell<BTreeMap<String, Option<String>>>,
}

impl CachedRequest {
    pub(crate) fn new(request: Request) -> Self {
        Self {
            request,
            cache: RefCell::default(),
        }
    }

    pub(crate) fn inner(&self) -> &web_sys::Request {
        self.request.inner()
    }

    pub(crate) fn url(&self) -> String {
        self.get_or_read(URL, &|| Some(self.inner().url()))
            .unwrap_or_default()
    }

    /// Returns the value of a header. `name` must be a valid header name.
    pub(crate) fn header(&self, name: &str) -> Option<String> {
        self.get_or_read(name, &|| bindings::header(&self.request, name))
    }

    fn get_or_read(&self, name: &str, read: &dyn Fn() -> Option<String>) -> Option<String> {
        if let Some(value) = self.cache.borrow().get(name) {
            return value.clone();
        }
        let value = read();
        if value.as_ref().is_none_or(|value| value.len() <= CACHED_BYTES_MAX) {
            self.cache.borrow_mut().insert(name.to_owned(), value.clone());
        }
        value
    }
}
