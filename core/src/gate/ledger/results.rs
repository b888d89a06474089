//! How much of a part's result is kept until its job ends. One may take half of what is left; a
//! larger one becomes coarser, which loses no count and no sum.

use crate::limits::{RESULTS_LIVE_BYTES_MAX, TOTALS_CELLS_MAX};
use crate::report::PartResult;
use crate::stats::fit;
use crate::wire::codec;

/// A result as it can be kept beside those that take so many bytes; `None` if there is no room.
pub(super) fn fitted(mut result: PartResult, held: usize) -> Option<PartResult> {
    let left = RESULTS_LIVE_BYTES_MAX.checked_sub(held)?;
    let mut cells = TOTALS_CELLS_MAX;
    while codec::length(&result) > left / 2 {
        if cells == 0 {
            return (codec::length(&result) <= left).then_some(result);
        }
        cells /= 2;
        let all = result.workflows.iter_mut().map(|one| &mut *one.totals);
        fit(&mut all.collect::<Vec<_>>(), cells);
    }
    Some(result)
}
