//! Bounds the memory of responses with rows.
//!
//! A query copies its rows out of the engine, and many rows may show the same long text. So the engine
//! first measures them. If they exceed a page, the request waits for that much memory, and asks again.
//! Their text is then written a page at a time, as the client takes it.

use std::convert::Infallible;
use std::iter::Enumerate;
use std::vec;

use axum::body::Body;
use axum::http::StatusCode;
use everview_core::{Columns, ReadError, Row, Selection, write_csv};
use everview_protocol::inquiry::saved::without_formulas;
use futures_util::stream;

use super::RowFormat;
use crate::http::Problem;
use crate::node::{Node, PAGE_BYTES, ResponseReservation};
use crate::reads::RowsError;

/// The maximum number of bytes that are counted for the text of a page while it is written and
/// compressed.
const MAX_TEXT_BYTES: u64 = 32 << 20;

/// Runs a query when there is memory for its rows. A small result needs no reservation.
pub(super) async fn find_within_memory<T, F: Future<Output = Result<T, RowsError>>>(
    node: &Node,
    selection: &Selection,
    find: impl Fn(Selection) -> F,
) -> Result<(T, Option<ResponseReservation>), Problem> {
    let mut max_bytes = PAGE_BYTES as u64;
    let mut reservation = None;
    loop {
        let bytes = match find(selection.clone().max_bytes(max_bytes)).await {
            Err(RowsError::Read(ReadError::TooLarge { bytes })) => bytes,
            found => return Ok((found?, reservation)),
        };
        drop(reservation);
        let needed = bytes + bytes.saturating_mul(2).min(MAX_TEXT_BYTES);
        let available = node.memory.max_response(node.views.state().pressure.bytes);
        if available < needed {
            return Err(too_large(needed, available));
        }
        reservation = Some(node.response_memory.reserve(needed).await);
        if MAX_TEXT_BYTES < needed {
            // The allocator may still hold what the previous response has freed.
            node.views.release_memory().await?;
        }
        // The view may grow meanwhile.
        max_bytes = bytes + bytes / 8;
    }
}

fn too_large(needed: u64, available: u64) -> Problem {
    let detail = format!(
        "expected rows that the node can send with {} MiB, found some that need about {} MiB: \
         lower `limit` and follow `next`, or raise --memory",
        available >> 20,
        needed >> 20
    );
    // The free memory would reveal the size of other users' rows.
    Problem::new(StatusCode::BAD_REQUEST, "rows-too-large", detail).for_limited(Some(
        "the rows do not fit into the node's memory at once: lower `limit` and follow `next`",
    ))
}

/// The text of a response in pages. Each row is freed once it is written.
pub(super) struct RowsBody {
    pub(super) format: RowFormat,
    pub(super) columns: Columns,
    pub(super) rows: Enumerate<vec::IntoIter<Row>>,
    /// The texts before and after the rows.
    pub(super) prefix: String,
    pub(super) suffix: String,
    pub(super) reservation: Option<ResponseReservation>,
}

impl Iterator for RowsBody {
    type Item = String;

    fn next(&mut self) -> Option<String> {
        let mut page = std::mem::take(&mut self.prefix);
        while page.len() < PAGE_BYTES {
            let Some((index, row)) = self.rows.next() else {
                page.push_str(&std::mem::take(&mut self.suffix));
                break;
            };
            match self.format {
                RowFormat::Json => {
                    page.push_str(if index == 0 { "\n" } else { ",\n" });
                    self.columns.write_object(&row, &mut page);
                }
                RowFormat::Ndjson => {
                    self.columns.write_object(&row, &mut page);
                    page.push('\n');
                }
                RowFormat::Csv => write_csv(&without_formulas(&row), &mut page),
            }
        }
        Some(page).filter(|page| !page.is_empty())
    }
}

impl RowsBody {
    /// Returns the body, which has a length if it is a single page.
    pub(super) fn into_body(mut self) -> Body {
        let first = self.next().unwrap_or_default();
        if first.len() < PAGE_BYTES {
            drop(self.reservation);
            return first.into();
        }
        Body::from_stream(stream::iter([first].into_iter().chain(self).map(Ok::<_, Infallible>)))
    }
}
