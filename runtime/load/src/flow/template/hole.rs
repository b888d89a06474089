//! What a request is filled with for every send.

use std::rc::Rc;

use hyperscale_core::ids::FileHash;
use hyperscale_core::plan::Piece;
use hyperscale_core::plan::expression::Expression;

/// A place in a request that is filled for every send: a piece of the plan's text that is not text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Hole {
    /// A field of a row of a data source.
    Row {
        /// Which data source.
        source: u16,
        /// Which of its columns.
        column: u16,
    },
    /// The same as JSON: a text is between quotes.
    RowJson {
        /// Which data source.
        source: u16,
        /// Which of its columns.
        column: u16,
    },
    /// A value captured from an earlier response of this iteration, by slot.
    Captured(u16),
    /// The same as JSON: a text is between quotes.
    CapturedJson(u16),
    /// The path and query of the request whose response gave the value of this slot.
    Asked(u16),
    /// A stored file, which is sent from where it is.
    File(FileHash),
    /// The global index of the item.
    Index,
    /// The global number of the virtual user.
    Vu,
    /// Whatever an expression gives.
    Computed {
        /// The expression.
        expression: Rc<Expression>,
        /// It stands for a value of JSON: a text is between quotes.
        is_typed: bool,
    },
}

impl Hole {
    /// The value of which a link was made: it leads on from where that was found.
    pub(crate) fn base(&self) -> Option<u16> {
        match self {
            Self::Captured(slot) => Some(*slot),
            Self::Computed { expression, .. } => expression.captured(),
            _ => None,
        }
    }

    /// What a piece that is no text asks for.
    pub(crate) fn of(piece: &Piece) -> Self {
        match piece {
            Piece::Row { source, column } => Self::Row { source: *source, column: *column },
            Piece::Captured(slot) => Self::Captured(*slot),
            Piece::Vu => Self::Vu,
            Piece::Computed(expression) => {
                Self::Computed { expression: Rc::new((**expression).clone()), is_typed: false }
            }
            Piece::File(file) => Self::File(file.hash),
            Piece::Index | Piece::Text(_) | Piece::Bytes(_) => Self::Index,
        }
    }
}
