//! Reads certified history from the store, page by page.
//!
//! The engine plans a page, the store reads its rows, and the engine verifies them. The page is returned to
//! JavaScript as lines of text: a JSON header, the membership, then the canonical encoding of each item. An
//! export contains these lines unchanged.

use conclave_conversation::address::ParsedAddress;
use conclave_conversation::engine::history::{
    HistoryCursor, HistoryError, HistoryPage, HistoryPlan, HistorySnapshot, HistoryStart,
};
use conclave_conversation::store::{RowRead, Snapshot};
use conclave_conversation::values::{ClosedSchemaValue, RecordHash};
use conclave_crypto::AgentName;
use serde::Deserialize;
use serde_json::json;
use wasm_bindgen::prelude::*;

use super::driver::Driver;
use super::endpoint_handle::EndpointHandle;
use crate::error_codes::Code;
use crate::failure::{Failure, corrupt_failure};

/// A request for one page of history. Mirrors `PageQuery` in `ts/store/history.ts`. A history
/// cursor is a pair: the number of records and the number of re-anchors.
#[derive(Deserialize)]
pub(super) struct PageQuery {
    start: PageStart,
    /// The name or address of the post's author, if the page starts at a post id.
    author: Option<String>,
    /// The end cursor reported by an earlier page. Together with `head`, it pins this page to the same
    /// snapshot of the history.
    end: Option<[u64; 2]>,
    head: Option<RecordHash>,
    limit: usize,
}

impl PageQuery {
    /// Returns the number of records before the page, and the page's size limit. Returns `None` if the page
    /// starts at a record hash or a post id.
    pub(super) fn range(&self) -> Option<(u64, usize)> {
        match self.start {
            PageStart::Cursor([records, _]) | PageStart::Position(records) => Some((records, self.limit)),
            PageStart::After(_) | PageStart::Post(_) => None,
        }
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum PageStart {
    Cursor([u64; 2]),
    /// Start after this many records.
    Position(u64),
    /// Start after the record with this hash.
    After(String),
    /// Start at the post with this id.
    Post(String),
}

#[wasm_bindgen]
impl EndpointHandle {
    /// Reads and verifies a page of the certified history at `address`. `query` is a `PageQuery` as JSON.
    pub async fn history(&self, address: String, query: String) -> Result<String, Failure> {
        let address = ParsedAddress::parse(&address, self.card.agent_name())
            .map_err(|error| Failure::new(Code::InvalidAddress, error))?
            .canonical();
        let query: PageQuery =
            serde_json::from_str(&query).map_err(|error| Failure::new(Code::InvalidOptions, error))?;
        let author = query.author.as_deref().map(parse_author).transpose()?;
        let plan = self.with_conversation_at(address, move |driver, address| {
            driver.plan_page(address, query, author)
        });
        let plan = plan.await?.map_err(|error| match error {
            HistoryError::ForeignSnapshot => Failure::new(Code::InvalidOptions, error),
            HistoryError::UnknownConversation | HistoryError::UnknownRecord | HistoryError::UnknownPost => {
                Failure::new(Code::NotFound, error)
            }
        })?;
        encode_page(&self.read_page(plan).await?)
    }
}

impl EndpointHandle {
    /// Reads and verifies the rows of a page.
    pub(super) async fn read_page(&self, plan: HistoryPlan) -> Result<HistoryPage, Failure> {
        let rows = self.read_rows(plan.store_reads().to_vec()).await?;
        let page = self.with_conversation(plan.conversation_id(), move |driver| {
            // The conversation may have been deleted since the page was planned.
            if driver.engine.conversation(&plan.conversation_id()).is_none() {
                return Err(Failure::new(Code::NotFound, HistoryError::UnknownConversation));
            }
            let page = driver.engine.read_history(plan, &rows);
            page.map_err(|error| Failure::new(Code::Corrupt, error))
        });
        page.await?
    }

    pub(super) async fn read_rows(&self, reads: Vec<RowRead>) -> Result<Snapshot, Failure> {
        let rows = self.store.read(reads).await;
        rows.map_err(|cause| Failure::new(Code::PersistenceFailed, &cause).with_cause(cause.into()))
    }
}

impl Driver {
    fn plan_page(
        &self,
        address: &str,
        query: PageQuery,
        author: Option<AgentName>,
    ) -> Result<HistoryPlan, HistoryError> {
        let membership = self
            .find_membership(address)
            .ok_or(HistoryError::UnknownConversation)?;
        let cursor = |[records, reanchors]: [u64; 2]| HistoryCursor { records, reanchors };
        let start = match query.start {
            PageStart::Cursor(from) => HistoryStart::Cursor(cursor(from)),
            PageStart::Position(records) => HistoryStart::AfterRecords(records),
            PageStart::After(hash) => {
                HistoryStart::After(hash.parse().map_err(|_| HistoryError::UnknownRecord)?)
            }
            PageStart::Post(post) => {
                let post = post.parse().map_err(|_| HistoryError::UnknownPost)?;
                let card = author.map(|name| membership.card_named(&name).ok_or(HistoryError::UnknownPost));
                HistoryStart::Post(post, card.transpose()?.map(|card| card.agent_id()))
            }
        };
        let snapshot = query.end.map(|end| HistorySnapshot {
            end: cursor(end),
            head: query.head,
        });
        self.engine
            .plan_history(membership.conversation_id(), snapshot, start, query.limit)
    }
}

fn parse_author(author: &str) -> Result<AgentName, Failure> {
    let name = author.strip_prefix("agent:").unwrap_or(author);
    name.parse()
        .map_err(|error| Failure::new(Code::InvalidAddress, error))
}

pub(super) fn encode_page(page: &HistoryPage) -> Result<String, Failure> {
    let pair = |cursor: HistoryCursor| [cursor.records, cursor.reanchors];
    let head = json!({
        "end": pair(page.snapshot.end),
        "head": page.snapshot.head.map(|head| head.to_string()),
        "from": pair(page.start),
        "next": pair(page.next),
    });
    let mut text = head.to_string().into_bytes();
    text.push(b'\n');
    text.extend(page.membership.descriptor().encode());
    for item in &page.items {
        text.push(b'\n');
        text.extend(item.encode());
    }
    // Canonical JSON is always UTF-8.
    String::from_utf8(text).map_err(|error| corrupt_failure(error.to_string()))
}
