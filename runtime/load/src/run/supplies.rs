//! Stored files, which a run waits for before it is ready.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use hyperscale_core::plan::{DataSource, Slice, StoredFile};
use tokio::time::timeout;

use crate::flow::Supplies;
use crate::shelf::Shelf;
use crate::table::Table;

/// A file may take so long, and a second more for every `BYTES_PER_SECOND`: then the manager still
/// hears why the run is not ready.
const COMES_WITHIN: Duration = Duration::from_secs(8);
const BYTES_PER_SECOND: u64 = 4 << 20;

/// What a slice needs beside itself.
///
/// # Errors
/// The first file that did not come, or is another than the plan says.
pub(super) async fn supplies(slice: &Slice, shelf: &Shelf) -> Result<Supplies, String> {
    let tables = try_join_all(slice.data.iter().map(|source| table(source, shelf))).await?;
    let bodies = slice.workflow.files().map(async |file| {
        let bytes = in_time("a body", file, shelf.bytes(file.hash)).await?;
        Ok::<_, String>((file.hash, bytes))
    });
    let bodies = try_join_all(bodies).await?.into_iter().collect();
    Ok(Supplies { tables, bodies })
}

async fn table(source: &DataSource, shelf: &Shelf) -> Result<Option<Arc<Table>>, String> {
    let Some(stored) = source.stored else { return Ok(None) };
    let name = format!("`{}`", source.name);
    let table = in_time(&name, stored.file, shelf.table(stored.file.hash)).await?;
    // An earlier run has used the first ones.
    let planned = stored.rows.saturating_add(stored.skip);
    if table.rows() == planned {
        return Ok(Some(table));
    }
    Err(format!("the file of {name} has {} rows, the plan says {planned}", table.rows()))
}

async fn in_time<T>(
    what: &str,
    file: StoredFile,
    comes: impl Future<Output = T>,
) -> Result<T, String> {
    let within = COMES_WITHIN + Duration::from_secs(file.bytes / BYTES_PER_SECOND);
    timeout(within, comes).await.map_err(|_| {
        format!("the file of {what} ({} bytes) did not come within {within:?}", file.bytes)
    })
}
