//! The parsers of rmqtop. They use no other module and only one crate, so the targets build without the rest.

#[path = "../../src/model"]
mod rooms {
    pub mod syntax;
}

pub use rooms::syntax;
