//! Enumerations are stored as a `u8` without a bound, so that newer rules can append values.

/// The code with which an event is rejected if it has a number that its enumeration lacks. It is the highest that a ledger can have.
pub const NOT_IN_ENUMERATION: u16 = 0xFEFF;

/// Declares an enum for fields and columns: `enumeration! { State { Valid, Expired } }`.
///
/// Its values are numbered from 0, and the first is the default. An event with any other number is rejected with
/// `NOT_IN_ENUMERATION`, and its reducer does not run.
#[macro_export]
macro_rules! enumeration {
    ($(#[doc = $doc:literal])* $name:ident { $($(#[doc = $value_doc:literal])* $value:ident),+ $(,)? }) => {
        $(#[doc = $doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        pub enum $name {
            $($(#[doc = $value_doc])* $value),+
        }

        const _: () = {
            use $crate::internal as dsdn;
            const VALUES: &[$name] = &[$($name::$value),+];

            impl Default for $name {
                fn default() -> Self {
                    VALUES[0]
                }
            }
            impl dsdn::Value for $name {
                const NAMES: &'static [&'static str] = &[$(stringify!($value)),+];
            }
            impl dsdn::Field for $name {
                const FIELD_KIND: u32 = <u8 as dsdn::Field>::FIELD_KIND;
                const FIELD_MAX: usize = 1;
                const IS_ENUMERATION: bool = true;
                #[inline(always)]
                fn read_known(from: &mut dsdn::Reader) -> Option<Self> {
                    VALUES.get(usize::from(<u8 as dsdn::Field>::read_field(from))).copied()
                }
                #[inline(always)]
                fn read_field(from: &mut dsdn::Reader) -> Self {
                    dsdn::Column::read(from)
                }
            }
            impl dsdn::Column for $name {
                const COLUMN_KIND: u32 = <u8 as dsdn::Column>::COLUMN_KIND;
                const KEY_LEN: usize = 1;
                #[inline(always)]
                fn read(from: &mut dsdn::Reader) -> Self {
                    let number: u8 = dsdn::Column::read(from);
                    *VALUES.get(usize::from(number)).expect(concat!("not a value of ", stringify!($name)))
                }
                #[inline(always)]
                fn write(&self, to: &mut dsdn::Writer) {
                    dsdn::Column::write(&(*self as u8), to);
                }
            }
        };
    };
}
