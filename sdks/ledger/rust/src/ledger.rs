//! The module's entry point, and what it passes to the rules.

use crate::table::{Table, TABLES_MAX};
use crate::{host, Address, Hash, Time};
use core::{fmt, mem::MaybeUninit};

/// Only [`ledger!`](crate::ledger) implements this, so a table, event or deadline that it does not list is a compile error.
pub trait ListedInLedger {}

/// What `inserts` can name.
pub trait Counted {
    /// Its number for the host.
    const NUMBER: u32;
}

/// The first argument of `dsdn_call`.
#[allow(missing_docs)]
pub mod entry {
    pub const SCHEMA: u32 = 0;
    pub const EVENT: u32 = 1;
    pub const DEADLINE: u32 = 2;
    pub const ADMITS: u32 = 3;
    pub const INVARIANT: u32 = 4;
    pub const GENESIS_ROOM: u32 = 5;
    pub const GENESIS: u32 = 6;
    pub const MIGRATION_ROOM: u32 = 7;
    pub const MIGRATION: u32 = 8;
}

/// What a rule knows besides its rows. Outside events, `author`, `nonce`, `ordinal` and `version` are zero.
#[repr(C)] // the host writes it
pub struct Context {
    /// The time of the batch.
    pub time: Time,
    /// The height of the Celestia block that the batch refers to.
    pub origin_height: u64,
    /// The time of that block.
    pub origin_time: Time,
    /// The hash of that block.
    pub origin_hash: Hash,
    /// The hash that identifies the ledger.
    pub genesis: Hash,
    /// Who signed the event.
    pub author: Address,
    /// The nonce of its transaction.
    pub nonce: u64,
    /// The event's number in the log, which can serve as a unique key.
    pub ordinal: u64,
    /// The number of the rules in force.
    pub rules: u16,
    /// The version in which the event was written.
    pub version: u8,
    /// Whether the ledger has a DA layer. Most stories have none.
    pub has_origin: bool,
    rows: [MaybeUninit<u32>; TABLES_MAX],
}

impl Context {
    #[doc(hidden)]
    #[inline(always)]
    pub fn with<R>(rule: impl FnOnce(&Self) -> R) -> R {
        let mut context = MaybeUninit::<Self>::uninit();
        // SAFETY: the host writes every member before `rows`, and at most TABLES_MAX of those.
        rule(unsafe {
            host::context(context.as_mut_ptr().cast());
            context.assume_init_ref()
        })
    }

    pub(crate) fn rows_of<T: Table>(&self) -> u32 {
        // SAFETY: the host has written a number for each table.
        unsafe { self.rows[T::NUMBER as usize].assume_init() }
    }
}

/// Takes the figures that verifiers show with an invariant: `write!(detail, "{surplus} too many")`.
pub struct Detail;

impl Detail {
    /// For `write!`. It cannot fail.
    pub fn write_fmt(&mut self, text: fmt::Arguments) {
        let _ = fmt::write(self, text);
    }
}

impl fmt::Write for Detail {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        host::write_output(text.as_bytes());
        Ok(())
    }
}

/// Shows a line while a story plays this event, deadline or migration. It uses fuel everywhere.
#[macro_export]
macro_rules! println {
    ($($text:tt)*) => { ::core::writeln!($crate::Detail, $($text)*) };
}

/// Answers how many rows the genesis or a migration may add, given pairs of a table's number and its rows.
pub fn write_room(inserts: &[(u32, u32)]) {
    let place = |table: u32| table.wrapping_add(1); // deadlines come first
    let last = inserts.iter().map(|&(table, _)| place(table)).max().unwrap_or(0);
    for at in 0..=last {
        let rows: u32 = inserts.iter().filter(|&&(table, _)| place(table) == at).map(|&(_, rows)| rows).sum();
        host::write_output(&rows.to_le_bytes());
    }
}

/// Lists the parts of the ledger, once in a crate. The members keep this order, and `strict_since` and those after `events` are optional.
///
/// ```text
/// ledger! {
///     name: tickets,
///     rules: 2,
///     strict_since: 1,                      // undoes what unbalances the books, and keeps failed deadlines
///     tables: [Ticket, Purse],
///     events: [TicketIssued => issue],      // fn(&Context, TicketIssued) -> Outcome
///     deadlines: [Expiry => expire],        // fn(&Context, Expiry)
///     codes: [
///         /// nobody has issued this ticket
///         NO_TICKET = 1,
///     ],
///     invariants: [
///         /// every ticket has a holder
///         held,                             // fn(&mut Detail) -> bool
///     ],
///     books: { unit: "points", decimals: 0, since: 2, balances: [PURSE = Purse.points] },
///     admits: is_member,                    // fn(Address) -> Outcome
///     genesis: begin inserts { Purse: 1 },  // fn(&Context)
///     migrations: [2 => refund inserts { Purse: Ticket::count() }], // fn(&Context)
/// }
/// ```
#[macro_export]
macro_rules! ledger {
    (
        name: $name:ident,
        rules: $rules:expr,
        $(strict_since: $strict_since:expr,)?
        tables: [$($table:ident),* $(,)?],
        events: [$($event:ty => $reducer:path),* $(,)?],
        $(deadlines: [$($deadline:ty => $fire:path),* $(,)?],)?
        $(codes: [$($(#[doc = $code_doc:literal])* $code:ident = $code_number:literal),* $(,)?],)?
        $(invariants: [$($(#[doc = $invariant_doc:literal])* $invariant:ident),* $(,)?],)?
        $(books: {
            unit: $unit:literal,
            decimals: $decimals:literal,
            $(since: $books_since:literal,)?
            balances: [$($balance:ident = $balance_table:ident.$balance_column:ident),+ $(,)?] $(,)?
        },)?
        $(admits: $admits:path,)?
        $(genesis: $genesis:ident inserts { $($genesis_table:ty: $genesis_rows:expr),* $(,)? },)?
        $(migrations: [$($to:literal => $migration:ident $(inserts { $($migrated:ty: $migrated_rows:expr),* $(,)? })?),* $(,)?],)?
    ) => {
        $($(
            $(#[doc = $code_doc])*
            pub const $code: $crate::Rejection = $crate::Rejection::Precondition($code_number);
        )*)?
        $(
            #[allow(non_camel_case_types, clippy::upper_case_acronyms)]
            enum BalanceNumber { $($balance),+ }
            $(pub const $balance: $crate::Balance<$balance_table> = $crate::Balance::new(BalanceNumber::$balance as u32);)+
        )?

        const _: () = {
            use $crate::internal as dsdn;

            enum TableNumber { $($table),* }
            $(impl dsdn::Counted for $table {
                const NUMBER: u32 = TableNumber::$table as u32;
            })*
            $(impl dsdn::ListedInLedger for $table {})*
            $(impl dsdn::ListedInLedger for $event {})*
            $($(impl dsdn::ListedInLedger for $deadline {})*)?

            #[inline(never)]
            fn dsdn_describe() {
                let schema = dsdn::Schema::begin(stringify!($name), $rules);
                $(schema.strict($strict_since);)?
                $(<$table as $crate::Table>::describe(&schema);)*
                $(<$event as dsdn::Event>::describe(&schema);)*
                $($(<$deadline as $crate::Deadline>::describe(&schema);)*)?
                $($(schema.code($code_number, stringify!($code), concat!($($code_doc),*));)*)?
                if false $(|| <$event as dsdn::Event>::HAS_ENUMERATION)* {
                    schema.code(dsdn::NOT_IN_ENUMERATION.into(), "NOT_IN_ENUMERATION", "A field has a number that is no value of its enumeration.");
                }
                $($(schema.invariant(stringify!($invariant), concat!($($invariant_doc),*));)*)?
                $($(schema.migration($to);)*)?
                $(schema.hook(dsdn::entry::ADMITS, $admits);)?
                $(schema.hook(dsdn::entry::GENESIS, $genesis);)?
                $(
                    schema.books($unit, $decimals, 0 $(+ $books_since)?);
                    $(schema.balance(stringify!($balance_table), stringify!($balance_column));)+
                )?
            }

            #[no_mangle]
            unsafe extern "C" fn dsdn_call(entry: u32, number: u32, length: usize) -> u32 {
                let invariants: &[fn(&mut $crate::Detail) -> bool] = &[$($($invariant),*)?];
                let migrations: &[fn(&$crate::Context)] = &[$($($migration),*)?];
                let rooms: &[fn()] = &[$($(|| dsdn::write_room(&[$($((<$migrated as dsdn::Counted>::NUMBER, $migrated_rows)),*)?])),*)?];
                #[deny(unreachable_patterns)] // two events or deadlines with one number
                match (entry, number) {
                    (dsdn::entry::SCHEMA, _) => dsdn_describe(),
                    $((dsdn::entry::EVENT, <$event as dsdn::Event>::TYPE) => {
                        let payload: [u8; <$event as dsdn::Event>::PAYLOAD_MAX] = dsdn::read_input(length);
                        let event = match dsdn::Event::read(&mut dsdn::Reader(&payload)) {
                            Some(event) => event,
                            None => return dsdn::outcome_number(Err($crate::Rejection::Precondition(dsdn::NOT_IN_ENUMERATION))),
                        };
                        let reducer = dsdn::not_inlined::<fn(&$crate::Context, $event) -> $crate::Outcome>($reducer);
                        return dsdn::outcome_number($crate::Context::with(|c| reducer(c, event)));
                    })*
                    $($((dsdn::entry::DEADLINE, <$deadline as $crate::Deadline>::KIND) => {
                        let subject: [u8; <$deadline as $crate::Deadline>::SUBJECT_LEN] = dsdn::read_input(length);
                        let fire = dsdn::not_inlined::<fn(&$crate::Context, $deadline)>($fire);
                        $crate::Context::with(|c| fire(c, $crate::Deadline::read(&mut dsdn::Reader(&subject))));
                    })*)?
                    $((dsdn::entry::ADMITS, _) => return dsdn::outcome_number($admits($crate::Address(dsdn::read_input(length)))),)?
                    (dsdn::entry::INVARIANT, _) => return u32::from(!dsdn::not_inlined(invariants[number as usize])(&mut $crate::Detail)),
                    $(
                        (dsdn::entry::GENESIS_ROOM, _) => dsdn::write_room(&[$((<$genesis_table as dsdn::Counted>::NUMBER, $genesis_rows)),*]),
                        (dsdn::entry::GENESIS, _) => dsdn::run_genesis(length, $genesis),
                    )?
                    (dsdn::entry::MIGRATION_ROOM, _) => rooms[number as usize](),
                    (dsdn::entry::MIGRATION, _) => $crate::Context::with(dsdn::not_inlined(migrations[number as usize])),
                    _ => unreachable!("the schema declares no such call"),
                }
                0
            }
        };
    };
}

/// Hides a function from the optimiser, so that it stays in the module and a trap can name it.
#[inline(always)]
pub fn not_inlined<F: Copy>(function: F) -> F {
    // SAFETY: it reads a local variable.
    unsafe { core::ptr::read_volatile(&function) }
}
