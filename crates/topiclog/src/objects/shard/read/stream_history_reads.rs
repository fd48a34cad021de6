//! Reads history for a stream: the next envelopes (a *run*) of each of many topics, in two statements.
//!
//! The first statement lists ids and lengths without loading a body. [`select_runs`] applies the request's
//! limits to that list. The second statement loads the chosen envelopes.

use conclave_proto::conclave::internal::v1::{
    StoredEnvelope, TopicPosition, from_shard::Run, to_shard::Read,
};
use conclave_sql::{Sql, SqlError, Value};

use super::concatenated_rows;
use crate::objects::shard::read;

/// The maximum number of rows that one history read lists, which bounds how long the read blocks other calls.
const ROWS_MAX: u32 = 2_048;

/// Lists the ids and sizes of the envelopes after each `[topic, cursor]` pair as one concatenated value: at
/// most `?2` per topic and `?3` in total.
pub(super) const CANDIDATES: &str = "SELECT \
     CAST(coalesce(group_concat(printf('%08x%016x%08x', topic_index, seq, size), ''), '') AS BLOB) \
     FROM (SELECT asked.key AS topic_index, envelope.seq, coalesce(envelope.archived_bytes, length(envelope.body)) AS size \
     FROM json_each(?1) AS asked \
     CROSS JOIN topic ON topic.topic = unhex(json_extract(asked.value, '$[0]')) \
     CROSS JOIN envelope ON envelope.seq IN (SELECT own.seq FROM envelope AS own \
       WHERE own.topic_id = topic.id AND own.seq > json_extract(asked.value, '$[1]') ORDER BY own.seq LIMIT +?2) \
     LIMIT +?3)";

macro_rules! chosen {
    () => {
        "SELECT json_extract(asked.value, '$[0]') AS topic_index, envelope.seq, envelope.server_ns, envelope.expiry_ns, \
         envelope.is_commit_or_proposal, envelope.hash, envelope.body FROM json_each(?1) AS asked \
         CROSS JOIN envelope ON envelope.seq = json_extract(asked.value, '$[1]')"
    };
}

/// Loads the envelopes identified by a list of `[topic index, sequence id]` pairs.
pub(super) const CHOSEN: &str = chosen!();

/// Like `CHOSEN`, but returns all rows as one concatenated value.
pub(super) const CHOSEN_CONCATENATED: &str = concat!(
    "SELECT ",
    concatenated_rows::joined_rows!(),
    " FROM (",
    chosen!(),
    ")"
);

/// An envelope that a read may return.
#[derive(Clone, Copy, Debug)]
struct CandidateEnvelope {
    /// The index of the envelope's topic in the request.
    topic_index: u64,
    sequence_id: u64,
    body_bytes: u64,
}

/// The envelopes selected for one topic's run, before their bodies are loaded.
struct SelectedEnvelopeRun<'a> {
    taken: &'a [CandidateEnvelope],
    has_more: bool,
}

/// Reads the next envelopes (a run) of each topic, in request order, until a limit is reached. Always reads
/// the first topic.
pub(in crate::objects::shard) fn read(sql: &impl Sql, request: &Read) -> Result<Vec<Run>, SqlError> {
    // Well below `ROWS_MAX`, so that the first topic is always listed in full.
    let run_max = request.max_envelopes.clamp(1, ROWS_MAX / 2);
    // One extra row shows whether the topic has more envelopes.
    let candidates = list_candidates(sql, &request.positions, run_max + 1)?;
    let choices = select_runs(&candidates, request, run_max as usize);
    let mut envelopes = load_selected_runs(sql, &choices, &request.positions)?.into_iter();
    let runs = choices.iter().map(|choice| Run {
        envelopes: envelopes.by_ref().take(choice.taken.len()).collect(),
        has_more: choice.has_more,
    });
    Ok(runs.collect())
}

fn list_candidates(
    sql: &impl Sql,
    positions: &[TopicPosition],
    per_topic: u32,
) -> Result<Vec<CandidateEnvelope>, SqlError> {
    let parameters = [
        read::positions_to_json(positions).into(),
        per_topic.into(),
        ROWS_MAX.into(),
    ];
    let mut listed = sql.query_blob(CANDIDATES, &parameters)?;
    let mut candidates = Vec::new();
    while !listed.is_empty() {
        candidates.push(CandidateEnvelope {
            topic_index: concatenated_rows::read_hex_number(
                &mut listed,
                concatenated_rows::TOPIC_INDEX_DIGITS,
            )?,
            sequence_id: concatenated_rows::read_hex_number(&mut listed, concatenated_rows::ID_DIGITS)?,
            body_bytes: concatenated_rows::read_hex_number(&mut listed, concatenated_rows::LENGTH_DIGITS)?,
        });
    }
    Ok(candidates)
}

fn select_runs<'a>(
    mut candidates: &'a [CandidateEnvelope],
    request: &Read,
    run_max: usize,
) -> Vec<SelectedEnvelopeRun<'a>> {
    // A list that hit `ROWS_MAX` may end in the middle of a topic, so leave that topic for the next read.
    let listed_topics = candidates
        .get(ROWS_MAX as usize - 1)
        .map_or(request.positions.len() as u64, |last| last.topic_index);
    let mut choices = Vec::new();
    let mut bytes = 0;
    for topic_index in 0..listed_topics {
        let (own, rest) =
            candidates.split_at(candidates.partition_point(|row| row.topic_index == topic_index));
        candidates = rest;
        let mut count = 0;
        let mut run_bytes = 0;
        for row in own.iter().take(run_max) {
            if count > 0 && run_bytes + row.body_bytes > request.max_topic_bytes {
                break;
            }
            count += 1;
            run_bytes += row.body_bytes;
        }
        choices.push(SelectedEnvelopeRun {
            taken: &own[..count],
            has_more: count < own.len(),
        });
        bytes += run_bytes;
        if bytes >= request.max_bytes {
            break;
        }
    }
    choices
}

fn load_selected_runs(
    sql: &impl Sql,
    choices: &[SelectedEnvelopeRun<'_>],
    positions: &[TopicPosition],
) -> Result<Vec<StoredEnvelope>, SqlError> {
    let rows = || choices.iter().flat_map(|choice| choice.taken);
    let pairs: Vec<String> = rows()
        .map(|row| format!("[{},{}]", row.topic_index, row.sequence_id))
        .collect();
    if pairs.is_empty() {
        return Ok(Vec::new());
    }
    let parameters = [Value::from(format!("[{}]", pairs.join(",")))];
    let joined_bytes: u64 = rows()
        .map(|row| concatenated_rows::HEAD_BYTES + row.body_bytes)
        .sum();
    if joined_bytes <= concatenated_rows::BYTES_MAX {
        concatenated_rows::split_rows(sql.query_blob(CHOSEN_CONCATENATED, &parameters)?, positions)
    } else {
        read::to_envelopes(sql.query(CHOSEN, &parameters)?, positions)
    }
}
