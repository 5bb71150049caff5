//! The parsers of rmqtop. They use no other room and no crate, so the targets build without the rest.

#[path = "../../src"]
mod rooms {
    pub mod syntax;
}

pub use rooms::syntax;
