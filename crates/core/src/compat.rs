//! The earlier names of public types, so that programs which use them still compile.
//!
//! They are imports, since a type alias would break `use Old::Variant`.

pub use crate::{
    Dependencies as Basis, FoldStage as ViewsHalf, IngestStage as LogHalf, NoticeKind as Remark,
    SwapDiff as Changeover, TableDumpReader as ImageReader, TableDumpWriter as ImageWriter,
    WarningKind as Concern,
};
