//! What a run is made of, once all that it needs is there.

use std::rc::Rc;
use std::sync::Arc;

use hyperscale_core::ids::RunId;
use hyperscale_core::input::Input;
use hyperscale_core::plan::Slice;
use tokio::sync::mpsc;

use super::cap::Part;
use crate::flow::Flow;
use crate::http::route::Route;
use crate::sources::Sources;

/// What a prepared run consists of.
#[derive(Debug)]
pub(crate) struct Prepared {
    pub(crate) id: RunId,
    pub(crate) slice: Slice,
    pub(crate) part: Option<Part>,
    pub(crate) flow: Flow,
    pub(crate) routes: Vec<Rc<Route>>,
    pub(crate) events: mpsc::Sender<Input>,
    /// Where its connections come from.
    pub(crate) sources: Arc<Sources>,
}

impl Prepared {
    /// Most items that one look at the clock may issue: 1 ms of arrivals.
    pub(super) fn batch(&self) -> usize {
        const MILLI: u128 = 1_000_000;
        match self.slice.workflow.executor.peak_rate() {
            Some(rate) => {
                let span = rate.unit.as_nanos() * u128::from(self.slice.share.stripe.stride);
                let per_milli = u128::from(rate.count) * MILLI / span.max(1);
                usize::try_from(per_milli).unwrap_or(usize::MAX).saturating_add(1)
            }
            None => usize::MAX,
        }
    }
}
