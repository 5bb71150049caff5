//! The parsers of rmqtop. They use no other room and no crate, so the targets build without the rest.

#[expect(dead_code, reason = "only the lints use some of it")]
#[path = "../../src/core"]
mod rooms {
    pub mod syntax;
}

pub use rooms::syntax;
