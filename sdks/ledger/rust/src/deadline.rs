//! Deadlines. The fields of one are its subject, encoded like a key.

use crate::ledger::{Counted, ListedInLedger};
use crate::value::{Reader, Time, Writer};
use crate::{host, schema::Schema};

const CLOCK_TIME: u32 = 2;
const SUBJECT_LEN: usize = 72;

/// In `inserts`, stands for the deadlines of all kinds.
pub struct Deadlines;

impl Counted for Deadlines {
    const NUMBER: u32 = u32::MAX;
}

/// A struct of [`deadline!`](crate::deadline).
pub trait Deadline: ListedInLedger {
    /// Has its function called with these fields once the time has come. The same time and fields twice are one deadline.
    fn schedule(&self, due: Time) {
        // SAFETY: the host only reads the subject.
        unsafe { host::deadline_set(CLOCK_TIME, due.0, Self::KIND, subject(self).as_ptr(), SUBJECT_LEN) };
    }

    /// Removes the deadline with this time and these fields, and returns whether there was one.
    fn cancel(&self, due: Time) -> bool {
        // SAFETY: the host only reads the subject.
        unsafe { host::deadline_clear(CLOCK_TIME, due.0, Self::KIND, subject(self).as_ptr(), SUBJECT_LEN) != 0 }
    }

    #[doc(hidden)]
    const KIND: u32;
    #[doc(hidden)]
    const SUBJECT_LEN: usize = SUBJECT_LEN;
    #[doc(hidden)]
    fn describe(schema: &Schema);
    #[doc(hidden)]
    fn write(&self, to: &mut Writer);
    #[doc(hidden)]
    fn read(from: &mut Reader) -> Self;
}

#[inline(always)]
fn subject(deadline: &(impl Deadline + ?Sized)) -> [u8; SUBJECT_LEN] {
    let mut bytes = [0; SUBJECT_LEN];
    deadline.write(&mut Writer(&mut bytes));
    bytes
}

/// Declares a kind of deadline, and a struct of up to 72 bytes with the methods of [`Deadline`]. `inserts` is optional.
///
/// ```text
/// deadline! {
///     /// a ticket expires
///     Expiry = 0x1E01 { seat: u32 }
///     inserts { Deadlines: 1 }
/// }
/// ```
#[macro_export]
macro_rules! deadline {
    (
        $(#[doc = $doc:literal])*
        $name:ident = $kind:literal { $($(#[doc = $field_doc:literal])* $field:ident: $field_type:ty),* $(,)? }
        $(inserts { $($table:ty: $rows:expr),* $(,)? })?
    ) => {
        $(#[doc = $doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub struct $name {
            $($(#[doc = $field_doc])* pub $field: $field_type,)*
        }

        const _: () = {
            use $crate::internal as dsdn;
            let len = 0 $(+ <$field_type as dsdn::Column>::KEY_LEN)*;
            assert!(len <= <$name as $crate::Deadline>::SUBJECT_LEN, "the fields of a deadline can have at most 72 bytes");

            impl $crate::Deadline for $name {
                const KIND: u32 = $kind;

                fn describe(schema: &dsdn::Schema) {
                    schema.deadline($kind, stringify!($name), concat!($($doc),*));
                    $($(schema.inserts(<$table as dsdn::Counted>::NUMBER, $rows);)*)?
                }

                #[inline(always)]
                fn write(&self, _to: &mut dsdn::Writer) {
                    $(dsdn::Column::write_key(&self.$field, _to);)*
                }

                #[inline(always)]
                fn read(_from: &mut dsdn::Reader) -> Self {
                    Self { $($field: dsdn::Column::read_key(_from),)* }
                }
            }
        };
    };
}
