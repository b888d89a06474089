//! Bodies that travel in another form than a plan writes them: compressed, as the step's
//! `compression` says, or as messages of gRPC.

use std::io::{self, Read as _};

use flate2::Compression;
use flate2::bufread::{GzEncoder, ZlibEncoder};
use hyperscale_core::plan::{Body, BodyCoding, BodyKind, Piece};

use super::TemplateError;
use crate::grpc::Method;

/// What is done to a body.
#[derive(Debug, Clone)]
pub(super) enum Packing {
    Compress(BodyCoding),
    /// It is written as messages of this method.
    Write(Method),
}

impl Packing {
    /// What a body asks for; `method` is the one that its step calls.
    pub(super) fn of(body: &Body, method: Option<&Method>) -> Option<Self> {
        match method {
            Some(method) if body.kind == BodyKind::Messages => Some(Self::Write(method.clone())),
            _ => body.coding.map(Self::Compress),
        }
    }

    /// A body that is the same every time, packed once.
    pub(super) fn constant(&self, body: &Body) -> Result<Option<[Piece; 1]>, TemplateError> {
        let written = body.text.0.iter().map(Piece::written).collect::<Option<Vec<_>>>();
        let Some(written) = written else { return Ok(None) };
        let mut packed = Vec::new();
        self.pack(&written.concat(), &mut packed)?;
        Ok(Some([Piece::Bytes(packed)]))
    }

    /// Replaces `out` by what `bytes` are packed.
    pub(super) fn pack(&self, bytes: &[u8], out: &mut Vec<u8>) -> Result<(), TemplateError> {
        out.clear();
        let packed: io::Result<usize> = match self {
            Self::Write(method) => {
                return method.write(bytes, out).map_err(|(why, _)| TemplateError::Message(why));
            }
            Self::Compress(BodyCoding::Gzip) => {
                GzEncoder::new(bytes, Compression::default()).read_to_end(out)
            }
            Self::Compress(BodyCoding::Deflate) => {
                ZlibEncoder::new(bytes, Compression::default()).read_to_end(out)
            }
        };
        debug_assert!(packed.is_ok(), "what is in memory can be read");
        Ok(())
    }
}
