//! Reading a table in the order of an index. A walk keeps only a position, so rows may change between its steps.

use crate::value::{Column, Reader, Writer};
use crate::{host, Table};
use core::marker::PhantomData;

const POSITION_MAX: usize = 192;
const SIGN: u8 = 0x80;

/// The host sorts negative numbers in a key last, so a walk along such a column reads two stretches of the index.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stretch {
    Whole,
    Negative,
    FromZero,
}

/// An iterator over an index. `Free` has the types of the columns that can still be narrowed, as `(A, (B, ()))`.
pub struct Walk<T, Free> {
    index: u32,
    free_columns: &'static [usize],
    position: [u8; POSITION_MAX],
    prefix_len: usize,
    started: bool,
    stretch: Stretch,
    types: PhantomData<(T, Free)>,
}

#[doc(hidden)]
#[macro_export]
macro_rules! nested_types {
    () => { () };
    ($first:ty $(, $rest:ty)*) => { ($first, $crate::nested_types!($($rest),*)) };
}

/// The types of an index's remaining columns.
#[doc(hidden)]
pub trait Columns {
    const NEXT_IS_SIGNED: bool = false;
}

impl Columns for () {}

impl<Next: Column, Rest> Columns for (Next, Rest) {
    const NEXT_IS_SIGNED: bool = Next::COLUMN_KIND == i64::COLUMN_KIND;
}

impl<T: Table, Free: Columns> Walk<T, Free> {
    #[doc(hidden)]
    #[inline(always)]
    pub fn new(index: u32, free_columns: &'static [usize]) -> Self {
        Self::within(index, free_columns, &[])
    }

    #[inline(always)]
    fn within(index: u32, free_columns: &'static [usize], prefix: &[u8]) -> Self {
        let (position, prefix_len) = ([0; POSITION_MAX], prefix.len());
        let mut walk = Self { index, free_columns, position, prefix_len, started: false, stretch: Stretch::Whole, types: PhantomData };
        walk.position[..prefix_len].copy_from_slice(prefix);
        if Free::NEXT_IS_SIGNED && free_columns[0] < T::KEY_COLUMNS {
            walk.position[prefix_len] = SIGN;
            walk.stretch = Stretch::Negative;
        }
        walk
    }
}

impl<T: Table, Next: Column, Rest: Columns> Walk<T, (Next, Rest)> {
    /// Only the rows that have this value in the index's next column.
    #[inline(always)]
    pub fn with(mut self, value: Next) -> Walk<T, Rest> {
        self.narrow(value)
    }

    /// Skips the rows that sort before this value in the index's next column.
    #[inline(always)]
    pub fn starting_at(mut self, value: Next) -> Walk<T, ()> {
        let mut walk = self.narrow(value);
        walk.prefix_len = self.prefix_len;
        if self.stretch != Stretch::Whole {
            walk.stretch = if walk.is_at_negative() { Stretch::Negative } else { Stretch::FromZero };
        }
        walk
    }

    #[inline(always)]
    fn narrow<Free: Columns>(&mut self, value: Next) -> Walk<T, Free> {
        value.write_key(&mut Writer(&mut self.position[self.prefix_len..]));
        if <(Next, Rest)>::NEXT_IS_SIGNED && self.free_columns[0] >= T::KEY_COLUMNS {
            self.position[self.prefix_len] ^= SIGN; // outside the key, the host has negative numbers first
        }
        Walk::within(self.index, &self.free_columns[1..], &self.position[..self.prefix_len + Next::KEY_LEN])
    }
}

impl<T: Table, Free> Walk<T, Free> {
    #[inline(always)]
    fn is_at_negative(&self) -> bool {
        self.position[self.prefix_len] & SIGN != 0
    }

    #[inline(always)]
    fn advance(&mut self, row: &mut T::RowBytes) -> bool {
        let (position, to) = (self.position.as_mut_ptr(), row.as_mut().as_mut_ptr());
        // SAFETY: the buffers have the lengths of the longest position, and of a row.
        unsafe { host::index_next(T::NUMBER, self.index, position, self.prefix_len, self.started.into(), to) != 0 }
    }
}

impl<T: Table, Free> Iterator for Walk<T, Free> {
    type Item = T;

    #[inline]
    fn next(&mut self) -> Option<T> {
        let mut row = T::BLANK_ROW;
        while !self.advance(&mut row) {
            if self.stretch != Stretch::Negative {
                return None;
            }
            self.position[self.prefix_len..].fill(0);
            (self.stretch, self.started) = (Stretch::FromZero, false);
        }
        if self.stretch == Stretch::FromZero && self.is_at_negative() {
            return None;
        }
        self.started = true;
        Some(T::read(&mut Reader(row.as_mut())))
    }
}
