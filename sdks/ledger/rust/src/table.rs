//! Tables. A row is a struct, which each call encodes into a buffer on the stack, or decodes from one.

use crate::ledger::{Context, Counted, ListedInLedger};
use crate::value::{Reader, Writer};
use crate::{host, schema::Schema};
use core::sync::atomic::{AtomicU32, Ordering::Relaxed};
use core::{marker::PhantomData, ops::Range};

pub(crate) const TABLES_MAX: usize = 64;

/// The rows of a [`table!`](crate::table).
///
/// # Safety
/// The host writes to `RowBytes` as many bytes as `describe` declares. Only the macro should implement this.
pub unsafe trait Table: ListedInLedger + Counted + Sized {
    /// The key column, or a tuple of several.
    type Key: Copy;

    /// A row with this key and zeros. It is not stored yet.
    fn new(key: Self::Key) -> Self;

    /// The row's key.
    fn key(&self) -> Self::Key;

    /// A copy of the stored row.
    #[inline(always)]
    fn get(key: Self::Key) -> Option<Self> {
        let mut row = Self::BLANK_ROW;
        Self::write_key(&key, &mut Writer(row.as_mut()));
        // SAFETY: the buffer has the length of a row.
        if unsafe { host::row_get(Self::NUMBER, row.as_mut().as_mut_ptr()) } == 0 {
            return None;
        }
        Some(Self::read(&mut Reader(row.as_mut())))
    }

    /// A copy of the stored row, or else a new one.
    #[inline(always)]
    fn get_or_new(key: Self::Key) -> Self {
        let mut row = Self::BLANK_ROW;
        Self::write_key(&key, &mut Writer(row.as_mut()));
        // SAFETY: the buffer has the length of a row.
        unsafe { host::row_get(Self::NUMBER, row.as_mut().as_mut_ptr()) };
        Self::read(&mut Reader(row.as_mut()))
    }

    /// Stores the row, in place of any with its key.
    #[inline(always)]
    fn put(&self) {
        let mut row = Self::BLANK_ROW;
        self.write(&mut Writer(row.as_mut()));
        // SAFETY: the buffer has the length of a row.
        unsafe { host::row_put(Self::NUMBER, row.as_mut().as_ptr()) };
    }

    /// Changes the stored row, or else a new one, and stores it.
    #[inline(always)]
    fn update(key: Self::Key, change: impl FnOnce(&mut Self)) {
        let mut row = Self::get_or_new(key);
        change(&mut row);
        row.put();
    }

    /// Removes a row, and returns whether it existed.
    fn erase(key: Self::Key) -> bool {
        let mut bytes = Self::BLANK_KEY;
        Self::write_key(&key, &mut Writer(bytes.as_mut()));
        // SAFETY: the buffer has the length of a key.
        unsafe { host::row_erase(Self::NUMBER, bytes.as_ref().as_ptr()) != 0 }
    }

    /// The number of rows.
    fn count() -> u32 {
        Context::with(Context::rows_of::<Self>)
    }

    /// All rows in the order of their keys, for invariants and migrations. An event has fuel for only a few thousand.
    /// A second call ends the first iterator, which then panics.
    fn all() -> Rows<Self> {
        // SAFETY: it uses no memory of the module.
        let count = unsafe { host::scan_begin(Self::NUMBER) };
        Rows { ranks: 0..count, scan: scans::<Self>().fetch_add(1, Relaxed) + 1, table: PhantomData }
    }

    #[doc(hidden)]
    type KeyBytes: AsRef<[u8]> + AsMut<[u8]>;
    #[doc(hidden)]
    type RowBytes: AsMut<[u8]>;
    #[doc(hidden)]
    const BLANK_KEY: Self::KeyBytes;
    #[doc(hidden)]
    const BLANK_ROW: Self::RowBytes;
    #[doc(hidden)]
    const KEY_COLUMNS: usize;
    #[doc(hidden)]
    fn describe(schema: &Schema);
    #[doc(hidden)]
    fn write_key(key: &Self::Key, to: &mut Writer);
    #[doc(hidden)]
    fn write(&self, to: &mut Writer);
    #[doc(hidden)]
    fn read(from: &mut Reader) -> Self;
}

/// How many scans of a table have begun. The host keeps only the last one's list of keys.
fn scans<T: Table>() -> &'static AtomicU32 {
    #[allow(clippy::declare_interior_mutable_const)]
    const NONE: AtomicU32 = AtomicU32::new(0);
    static SCANS: [AtomicU32; TABLES_MAX] = [NONE; TABLES_MAX];
    &SCANS[T::NUMBER as usize]
}

/// The iterator of [`Table::all`]. It leaves out rows that were added or erased since it began.
pub struct Rows<T> {
    ranks: Range<u32>,
    scan: u32,
    table: PhantomData<T>,
}

impl<T: Table> Iterator for Rows<T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        assert!(self.scan == scans::<T>().load(Relaxed), "two loops over all() of one table overlap; use an index");
        let mut row = T::BLANK_ROW;
        // SAFETY: the buffer has the length of a row.
        self.ranks.find(|&rank| unsafe { host::scan_row(T::NUMBER, rank, row.as_mut().as_mut_ptr()) } != 0)?;
        Some(T::read(&mut Reader(row.as_mut())))
    }
}

/// Declares a table, and a struct for its rows with the methods of [`Table`]. The parts after `columns` are optional.
///
/// ```text
/// table! {
///     /// One ticket for each seat.
///     Ticket = 0x1E01 {
///         key { seat: u32 }
///         columns { holder: Address, price: u64 }
///         added { note: Text<40> }
///         index by_holder(holder: Address, price: u64);
///         role tickets = 1;
///     }
/// }
/// ```
#[macro_export]
macro_rules! table {
    (
        $(#[doc = $doc:literal])*
        $name:ident = $id:literal {
            key { $($(#[doc = $key_doc:literal])* $key:ident: $key_type:ty),+ $(,)? }
            columns { $($(#[doc = $column_doc:literal])* $column:ident: $column_type:ty),* $(,)? }
            $(added { $($(#[doc = $added_doc:literal])* $added:ident: $added_type:ty),* $(,)? })?
            $(index $index:ident($($by:ident: $by_type:ty),+);)*
            $(role $role:ident = $role_id:literal;)?
        }
    ) => {
        $(#[doc = $doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct $name {
            $($(#[doc = $key_doc])* pub $key: $key_type,)+
            $($(#[doc = $column_doc])* pub $column: $column_type,)*
            $($($(#[doc = $added_doc])* pub $added: $added_type,)*)?
        }

        #[allow(non_camel_case_types, dead_code, unused_parens)]
        const _: () = {
            use $crate::internal as dsdn;
            enum ColumnNumber { $($key,)+ $($column,)* $($($added,)*)? }
            enum IndexNumber { $($index,)* }
            const KEY_BYTES: usize = 0 $(+ <$key_type as dsdn::Column>::KEY_LEN)+;
            const ROW_BYTES: usize = KEY_BYTES $(+ <$column_type as dsdn::Column>::LEN)* $($(+ <$added_type as dsdn::Column>::LEN)*)?;

            unsafe impl $crate::Table for $name {
                type Key = ($($key_type),+);
                type KeyBytes = [u8; KEY_BYTES];
                type RowBytes = [u8; ROW_BYTES];
                const BLANK_KEY: Self::KeyBytes = [0; KEY_BYTES];
                const BLANK_ROW: Self::RowBytes = [0; ROW_BYTES];
                const KEY_COLUMNS: usize = [$(stringify!($key)),+].len();

                fn new(($($key),+): Self::Key) -> Self {
                    Self { $($key,)+ $($column: Default::default(),)* $($($added: Default::default(),)*)? }
                }

                fn key(&self) -> Self::Key {
                    ($(self.$key),+)
                }

                fn describe(schema: &dsdn::Schema) {
                    schema.table($id, stringify!($name), None $(.or(Some((stringify!($role), $role_id))))?, concat!($($doc),*));
                    $(schema.column::<$key_type>(dsdn::Part::Key, stringify!($key), concat!($($key_doc),*));)+
                    $(schema.column::<$column_type>(dsdn::Part::Value, stringify!($column), concat!($($column_doc),*));)*
                    $($(schema.column::<$added_type>(dsdn::Part::Added, stringify!($added), concat!($($added_doc),*));)*)?
                    $(schema.index(stringify!($index), &[$(ColumnNumber::$by as u32),+]);)*
                }

                #[inline(always)]
                fn write_key(($($key),+): &Self::Key, to: &mut dsdn::Writer) {
                    $(dsdn::Column::write_key($key, to);)+
                }

                #[inline(always)]
                fn write(&self, to: &mut dsdn::Writer) {
                    $(dsdn::Column::write_key(&self.$key, to);)+
                    $(dsdn::Column::write(&self.$column, to);)*
                    $($(dsdn::Column::write(&self.$added, to);)*)?
                }

                #[inline(always)]
                fn read(from: &mut dsdn::Reader) -> Self {
                    Self {
                        $($key: dsdn::Column::read_key(from),)+
                        $($column: dsdn::Column::read(from),)*
                        $($($added: dsdn::Column::read(from),)*)?
                    }
                }
            }

            impl $name {$(
                /// The rows in the order of this index.
                pub fn $index() -> $crate::Walk<Self, $crate::nested_types!($($by_type),+)> {
                    $(let _same_type: fn(Self) -> $by_type = |row| row.$by;)+
                    $crate::Walk::new(IndexNumber::$index as u32, &[$(ColumnNumber::$by as usize),+])
                }
            )*}
        };
    };
}
