//! Movements of value. Rules write the columns themselves, and the host compares those with the declared movements.

use crate::{host, value::Writer, Table};
use core::marker::PhantomData;

/// A `u64` column that holds value. [`ledger!`](crate::ledger) makes a constant for each of its `balances`.
pub struct Balance<T>(u32, PhantomData<T>);

/// One side of a movement.
#[derive(Clone, Copy)]
pub struct Holder<Key> {
    balance: u32,
    key: Key,
}

/// Where value is created or destroyed.
pub const OUTSIDE: Holder<[u8; 0]> = Holder { balance: u32::MAX, key: [] };

impl<T: Table> Balance<T> {
    #[doc(hidden)]
    pub const fn new(number: u32) -> Self {
        Self(number, PhantomData)
    }

    /// The balance of one row.
    #[inline(always)]
    pub fn of(&self, key: T::Key) -> Holder<T::KeyBytes> {
        let mut bytes = T::BLANK_KEY;
        T::write_key(&key, &mut Writer(bytes.as_mut()));
        Holder { balance: self.0, key: bytes }
    }
}

/// Declares a movement: `moved(PURSE.of(c.author), OUTSIDE, fee)`. It changes no row.
#[inline(always)]
pub fn moved(from: Holder<impl AsRef<[u8]>>, to: Holder<impl AsRef<[u8]>>, amount: u64) {
    // SAFETY: each key has the length of its table's keys.
    unsafe { host::moved(from.balance, from.key.as_ref().as_ptr(), to.balance, to.key.as_ref().as_ptr(), amount) };
}
