//! Strings with a fixed capacity, since there is no allocator. The bytes past the length are always zero.

use crate::value::{Column, Field, Reader, Value, Writer};
use core::{fmt, ops::Deref};

macro_rules! bounded {
    ($doc:literal, $type:ident, field $field:literal, column $column:literal) => {
        #[doc = $doc]
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub struct $type<const N: usize> {
            bytes: [u8; N],
            len: usize,
        }

        impl<const N: usize> $type<N> {
            #[inline(always)]
            fn copied(from: &[u8]) -> Self {
                let mut bytes = [0; N];
                bytes[..from.len()].copy_from_slice(from);
                Self { bytes, len: from.len() }
            }

            /// Its content.
            pub fn as_bytes(&self) -> &[u8] {
                &self.bytes[..self.len]
            }

            /// Its length in bytes.
            pub fn len(&self) -> usize {
                self.len
            }

            /// Whether its length is 0.
            pub fn is_empty(&self) -> bool {
                self.len == 0
            }
        }
        impl<const N: usize> Default for $type<N> {
            fn default() -> Self {
                Self::copied(&[])
            }
        }
        impl<const N: usize> fmt::Debug for $type<N> {
            fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
                fmt::Debug::fmt(&**self, f)
            }
        }
        impl<const N: usize> Value for $type<N> {
            const BOUND: u32 = N as u32;
        }
        impl<const N: usize> Field for $type<N> {
            const FIELD_KIND: u32 = $field;
            const FIELD_MAX: usize = 3 + N; // the varint of the longest payload has 3 bytes
            #[inline(always)]
            fn read_field(from: &mut Reader) -> Self {
                let len = from.varint();
                Self::copied(from.take(len))
            }
        }
        impl<const N: usize> Column for $type<N> {
            const COLUMN_KIND: u32 = $column;
            const SIZE: u32 = Self::BOUND;
            const KEY_LEN: usize = N;
            const LEN: usize = 1 + N;
            #[inline(always)]
            fn read(from: &mut Reader) -> Self {
                Self { len: u8::read(from).into(), bytes: from.array() }
            }
            #[inline(always)]
            fn write(&self, to: &mut Writer) {
                to.put(&[self.len as u8]); // the host refuses a schema with longer columns
                to.put(&self.bytes);
            }
            #[inline(always)]
            fn read_key(from: &mut Reader) -> Self {
                let bytes = from.array();
                Self { bytes, len: Self::len_in_key(&bytes) }
            }
            #[inline(always)]
            fn write_key(&self, to: &mut Writer) {
                to.put(&self.bytes);
            }
        }
    };
}
bounded!("At most `N` bytes of UTF-8 without NUL. It has the methods of `str`.", Text, field 17, column 9);
bounded!("At most `N` bytes. In a key they are padded with zeros to `N`.", Bytes, field 18, column 15);

impl<const N: usize> Text<N> {
    /// Returns `None` if the text is too long or has a NUL.
    pub fn new(text: &str) -> Option<Self> {
        (text.len() <= N && text.bytes().all(|byte| byte != 0)).then(|| Self::copied(text.as_bytes()))
    }

    fn len_in_key(bytes: &[u8; N]) -> usize {
        bytes.iter().position(|&byte| byte == 0).unwrap_or(N)
    }
}

impl<const N: usize> Deref for Text<N> {
    type Target = str;
    fn deref(&self) -> &str {
        // Earlier rules in C could store any bytes.
        core::str::from_utf8(self.as_bytes()).unwrap_or_else(|_| panic!("a text column is not UTF-8"))
    }
}

impl<const N: usize> fmt::Display for Text<N> {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.pad(self)
    }
}

impl<const N: usize> Bytes<N> {
    /// Returns `None` if there are too many.
    pub fn new(bytes: &[u8]) -> Option<Self> {
        (bytes.len() <= N).then(|| Self::copied(bytes))
    }

    fn len_in_key(_: &[u8; N]) -> usize {
        N
    }
}

impl<const N: usize> Deref for Bytes<N> {
    type Target = [u8];
    fn deref(&self) -> &[u8] {
        self.as_bytes()
    }
}
