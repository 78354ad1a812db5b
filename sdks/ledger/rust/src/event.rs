//! Events. A payload is read into a buffer of zeros, so the fields that an older version lacks get their defaults.

use crate::{ledger::ListedInLedger, schema::Schema, value::Reader};

/// A struct of [`event!`](crate::event).
#[allow(missing_docs)]
pub trait Event: ListedInLedger + Sized {
    const TYPE: u32;
    const PAYLOAD_MAX: usize;
    const HAS_ENUMERATION: bool;
    fn describe(schema: &Schema);
    /// `None`: an enumeration has no such value.
    fn read(from: &mut Reader) -> Option<Self>;
}

/// Declares an event that any key can sign, and its struct. The parts after the fields are optional.
///
/// ```text
/// event! {
///     /// Creates the ticket for a seat.
///     TicketIssued = 0x1E01 { seat: u32 }
///     since rules 2;
///     version 2 since rules 3 { price: u64 }
///     inserts { Ticket: 1, Deadlines: 1 }
/// }
/// ```
#[macro_export]
macro_rules! event {
    (
        $(#[doc = $doc:literal])*
        $name:ident = $type:literal { $($(#[doc = $field_doc:literal])* $field:ident: $field_type:ty),+ $(,)? }
        $(since rules $since:literal;)?
        $(version $version:literal since rules $version_since:literal {
            $($(#[doc = $added_doc:literal])* $added:ident: $added_type:ty),+ $(,)?
        })*
        $(inserts { $($table:ty: $rows:expr),* $(,)? })?
    ) => {
        $(#[doc = $doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub struct $name {
            $($(#[doc = $field_doc])* pub $field: $field_type,)+
            $($($(#[doc = $added_doc])* pub $added: $added_type,)+)*
        }

        const _: () = {
            use $crate::internal as dsdn;

            impl dsdn::Event for $name {
                const TYPE: u32 = $type;
                const PAYLOAD_MAX: usize = 0 $(+ <$field_type as dsdn::Field>::FIELD_MAX)+ $($(+ <$added_type as dsdn::Field>::FIELD_MAX)+)*;
                const HAS_ENUMERATION: bool =
                    false $(|| <$field_type as dsdn::Field>::IS_ENUMERATION)+ $($(|| <$added_type as dsdn::Field>::IS_ENUMERATION)+)*;

                fn describe(schema: &dsdn::Schema) {
                    schema.event($type, 1u32 $(.max($version))*, 1u32 $(.max($since))?, stringify!($name), concat!($($doc),*));
                    $(schema.field::<$field_type>(1, stringify!($field), concat!($($field_doc),*));)+
                    $($(schema.field::<$added_type>($version, stringify!($added), concat!($($added_doc),*));)+)*
                    $(schema.version($version, $version_since);)*
                    $($(schema.inserts(<$table as dsdn::Counted>::NUMBER, $rows);)*)?
                }

                #[inline(always)]
                fn read(from: &mut dsdn::Reader) -> Option<Self> {
                    Some(Self {
                        $($field: dsdn::Field::read_known(from)?,)+
                        $($($added: dsdn::Field::read_known(from)?,)+)*
                    })
                }
            }
        };
    };
}
