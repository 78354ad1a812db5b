//! Reading a table in the order of an index. A walk keeps only a position, so rows may change between its steps.

use crate::value::{Column, Reader, Writer};
use crate::{host, Table};
use core::marker::PhantomData;

const POSITION_MAX: usize = 192;

/// An iterator over an index. `Free` has the types of the columns that can still be narrowed, as `(A, (B, ()))`.
pub struct Walk<T, Free> {
    index: u32,
    free_columns: &'static [usize],
    position: [u8; POSITION_MAX],
    prefix_len: usize,
    started: bool,
    types: PhantomData<(T, Free)>,
}

#[doc(hidden)]
#[macro_export]
macro_rules! nested_types {
    () => { () };
    ($first:ty $(, $rest:ty)*) => { ($first, $crate::nested_types!($($rest),*)) };
}

impl<T, Free> Walk<T, Free> {
    #[doc(hidden)]
    #[inline(always)]
    pub fn new(index: u32, free_columns: &'static [usize]) -> Self {
        Self { index, free_columns, position: [0; POSITION_MAX], prefix_len: 0, started: false, types: PhantomData }
    }
}

impl<T: Table, Next: Column, Rest> Walk<T, (Next, Rest)> {
    /// Only the rows that have this value in the index's next column.
    #[inline(always)]
    pub fn with(self, value: Next) -> Walk<T, Rest> {
        let mut walk = self.seek(value);
        walk.prefix_len += Next::KEY_LEN;
        walk
    }

    /// Skips the rows that sort before this value in the index's next column.
    #[inline(always)]
    pub fn starting_at(self, value: Next) -> Walk<T, ()> {
        self.seek(value)
    }

    #[inline(always)]
    fn seek<Free>(self, value: Next) -> Walk<T, Free> {
        let (at, mut walk) = (self.prefix_len, Walk::new(self.index, &self.free_columns[1..]));
        walk.prefix_len = at;
        walk.position[..at].copy_from_slice(&self.position[..at]);
        value.write_key(&mut Writer(&mut walk.position[at..]));
        if Next::COLUMN_KIND == i64::COLUMN_KIND && self.free_columns[0] >= T::KEY_COLUMNS {
            walk.position[at] ^= 0x80; // negative numbers come first
        }
        walk
    }
}

impl<T: Table, Free> Iterator for Walk<T, Free> {
    type Item = T;

    #[inline]
    fn next(&mut self) -> Option<T> {
        let mut row = T::BLANK_ROW;
        let (position, to) = (self.position.as_mut_ptr(), row.as_mut().as_mut_ptr());
        // SAFETY: the buffers have the lengths of the longest position, and of a row.
        if unsafe { host::index_next(T::NUMBER, self.index, position, self.prefix_len, self.started.into(), to) } == 0 {
            return None;
        }
        self.started = true;
        Some(T::read(&mut Reader(row.as_mut())))
    }
}
