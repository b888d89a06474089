//! What a driver can do for its node.

use hyperscale_core::api::{Reply, Update};
use hyperscale_core::effect::FileOrder;
use hyperscale_core::ids::{CallId, JobId, NodeId};
use hyperscale_core::wire::Message;

use crate::load::EngineOrder;

/// The outside of a node. Nothing here may block: what cannot be delivered is dropped, as a network
/// would.
pub trait World {
    /// Sends a message.
    fn send(&mut self, to: NodeId, msg: Box<Message>);
    /// Answers a client's call.
    fn reply(&mut self, call: CallId, reply: Box<Reply>);
    /// Tells the watchers of a job.
    fn publish(&mut self, job: JobId, update: Box<Update>);
    /// Orders the engine.
    fn order(&mut self, order: EngineOrder);
    /// Does something with the node's stored files.
    fn file(&mut self, order: FileOrder);
}
