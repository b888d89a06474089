//! What a worker tells its engine.

use hyperscale_core::effect::Permit;
use hyperscale_core::ids::RunId;
use hyperscale_core::plan::Slice;

/// An order to the load engine.
#[derive(Clone, PartialEq, Debug)]
pub enum EngineOrder {
    /// Get ready; answer `Prepared` or `PrepareFailed`.
    Start {
        /// The run.
        run: RunId,
        /// The core that serves it, beside others.
        core: u16,
        /// Its share of the plan.
        slice: Box<Slice>,
    },
    /// Issue load within these bounds.
    Permit {
        /// The run.
        run: RunId,
        /// The bounds.
        permit: Permit,
    },
    /// End; answer `Ended`.
    Stop {
        /// The run.
        run: RunId,
    },
}

/// Takes a worker's orders to its load engine; dropping it ends the engine.
pub type Orders = Box<dyn FnMut(EngineOrder) + Send>;
