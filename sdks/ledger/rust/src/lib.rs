//! The rules of a DSDN ledger, built for `wasm32-unknown-unknown`. The manual's page "Ledgers in Rust" is the guide.
//!
//! [`table!`], [`event!`] and [`deadline!`] declare plain structs. [`ledger!`] connects them to functions, and exports the module's
//! entry point. Rows are values: `get` copies one from the host, and `put` copies it back.
//!
//! The host undoes an event that is rejected or panics, and resets the memory before each call.
#![no_std]
#![deny(missing_docs)]

// Lets editors and clippy check rules for their own machine.
#[cfg(not(target_arch = "wasm32"))]
extern crate std;

mod books;
mod crypto;
mod deadline;
mod enumeration;
mod event;
mod genesis;
mod host;
mod ledger;
mod outcome;
mod schema;
mod table;
mod text;
mod value;
mod walk;

pub use books::{moved, Balance, Holder, OUTSIDE};
pub use crypto::{sha256, signature_valid};
pub use deadline::{Deadline, Deadlines};
pub use genesis::{founder, founders};
pub use ledger::{Context, Detail};
pub use outcome::{require, Outcome, Rejection};
pub use table::{Rows, Table};
pub use text::{Bytes, Text};
pub use value::{Address, Hash, Id, Signature, Time};
pub use walk::Walk;

/// What the macros expand to.
#[doc(hidden)]
pub mod internal {
    pub use crate::enumeration::NOT_IN_ENUMERATION;
    pub use crate::event::Event;
    pub use crate::genesis::run_genesis;
    pub use crate::host::read_input;
    pub use crate::ledger::{entry, not_inlined, write_room, Counted, ListedInLedger};
    pub use crate::outcome::outcome_number;
    pub use crate::schema::{Part, Schema};
    pub use crate::value::{Column, Field, Reader, Value, Writer};
}
