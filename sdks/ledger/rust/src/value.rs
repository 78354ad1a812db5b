//! The types of fields and columns, and their three encodings: in an event, in a key, and in the rest of a row.
//!
//! An interpreter runs this code, so all of it is inlined. Offsets then are constants, and the bounds checks disappear.

/// The type of a field or column.
pub trait Value: Copy + Default {
    /// The longest text, or the highest choice.
    const BOUND: u32 = 0;
    /// The names of an enumeration's values, from 0.
    const NAMES: &'static [&'static str] = &[];
}

/// A value that an event can have.
pub trait Field: Value {
    /// Its kind in the schema.
    const FIELD_KIND: u32;
    /// The length of its longest encoding.
    const FIELD_MAX: usize;
    /// Whether canonical bytes can have a number that is none of its values.
    const IS_ENUMERATION: bool = false;
    /// Decodes bytes that the host has found canonical. Zeros give the default.
    fn read_field(from: &mut Reader) -> Self;
    /// The same for bytes that anybody may have sent. `None`: an enumeration has no such value.
    #[inline(always)]
    fn read_known(from: &mut Reader) -> Option<Self> {
        Some(Self::read_field(from))
    }
}

/// A value that a row can have.
#[allow(missing_docs)]
pub trait Column: Value {
    const COLUMN_KIND: u32;
    /// Its size in the schema: 0 except for texts and bytes.
    const SIZE: u32 = 0;
    const KEY_LEN: usize;
    const LEN: usize = Self::KEY_LEN;
    fn read(from: &mut Reader) -> Self;
    fn write(&self, to: &mut Writer);
    #[inline(always)]
    fn read_key(from: &mut Reader) -> Self {
        Self::read(from)
    }
    #[inline(always)]
    fn write_key(&self, to: &mut Writer) {
        self.write(to);
    }
}

/// The bytes that are still to be decoded.
pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    #[inline(always)]
    pub(crate) fn take(&mut self, len: usize) -> &'a [u8] {
        let (first, rest) = self.0.split_at(len);
        self.0 = rest;
        first
    }

    #[inline(always)]
    pub(crate) fn array<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        bytes.copy_from_slice(self.take(N));
        bytes
    }

    #[inline(always)]
    pub(crate) fn varint(&mut self) -> usize {
        let (mut value, mut shift) = (0, 0);
        loop {
            let [byte] = self.array();
            value |= usize::from(byte & 0x7F) << shift;
            if byte < 0x80 {
                return value;
            }
            shift += 7;
        }
    }
}

/// The bytes that are still to be written.
pub struct Writer<'a>(pub &'a mut [u8]);

impl Writer<'_> {
    #[inline(always)]
    pub(crate) fn put(&mut self, bytes: &[u8]) {
        let (first, rest) = core::mem::take(&mut self.0).split_at_mut(bytes.len());
        first.copy_from_slice(bytes);
        self.0 = rest;
    }
}

macro_rules! number {
    ($type:ty, field $field:literal $(, column $column:literal)?) => {
        impl Value for $type {}
        impl Field for $type {
            const FIELD_KIND: u32 = $field;
            const FIELD_MAX: usize = core::mem::size_of::<Self>();
            #[inline(always)]
            fn read_field(from: &mut Reader) -> Self {
                Self::from_le_bytes(from.array())
            }
        }
        $(impl Column for $type {
            const COLUMN_KIND: u32 = $column;
            const KEY_LEN: usize = Self::FIELD_MAX;
            #[inline(always)]
            fn read(from: &mut Reader) -> Self {
                Self::read_field(from)
            }
            #[inline(always)]
            fn write(&self, to: &mut Writer) {
                to.put(&self.to_le_bytes());
            }
            #[inline(always)]
            fn read_key(from: &mut Reader) -> Self {
                Self::read(from).swap_bytes()
            }
            #[inline(always)]
            fn write_key(&self, to: &mut Writer) {
                self.swap_bytes().write(to);
            }
        })?
    };
}
number!(u8, field 0, column 0);
number!(u16, field 1, column 1);
number!(u32, field 2, column 2);
number!(u64, field 3, column 3);
number!(i32, field 4);
number!(i64, field 5, column 4);
number!(Time, field 9, column 10);

/// Unix milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[repr(transparent)]
pub struct Time(pub u64);

impl Time {
    /// A later time.
    pub fn plus_seconds(self, seconds: u32) -> Self {
        Self(self.0.checked_add(1000 * u64::from(seconds)).expect("the time overflows"))
    }

    /// The whole seconds that have passed since `earlier`, or 0 if that is later.
    pub fn seconds_since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0) / 1000
    }

    fn from_le_bytes(bytes: [u8; 8]) -> Self {
        Self(u64::from_le_bytes(bytes))
    }

    fn to_le_bytes(self) -> [u8; 8] {
        self.0.to_le_bytes()
    }

    fn swap_bytes(self) -> Self {
        Self(self.0.swap_bytes())
    }
}

impl Value for bool {
    const BOUND: u32 = 1;
    const NAMES: &'static [&'static str] = &["No", "Yes"];
}

impl Field for bool {
    const FIELD_KIND: u32 = 8;
    const FIELD_MAX: usize = 1;
    #[inline(always)]
    fn read_field(from: &mut Reader) -> Self {
        Self::read(from)
    }
}

impl Column for bool {
    const COLUMN_KIND: u32 = u8::COLUMN_KIND;
    const KEY_LEN: usize = 1;
    #[inline(always)]
    fn read(from: &mut Reader) -> Self {
        u8::read(from) != 0
    }
    #[inline(always)]
    fn write(&self, to: &mut Writer) {
        u8::from(*self).write(to);
    }
}

#[track_caller]
const fn hex_digit(digit: u8) -> u8 {
    match digit {
        b'0'..=b'9' => digit - b'0',
        b'a'..=b'f' => digit - b'a' + 10,
        b'A'..=b'F' => digit - b'A' + 10,
        _ => panic!("not a hex digit"),
    }
}

macro_rules! byte_array {
    ($doc:literal, $type:ident, $len:literal, field $field:literal $(, column $column:literal)?) => {
        #[doc = $doc]
        #[derive(Clone, Copy, Debug, Eq, PartialOrd, Ord)]
        #[repr(transparent)]
        pub struct $type(pub [u8; $len]);

        impl $type {
            /// For constants, in which a wrong digit or length is a compile error.
            #[track_caller]
            pub const fn from_hex(text: &str) -> Self {
                assert!(text.len() == 2 * $len, "wrong number of hex digits");
                let (digits, mut bytes, mut i) = (text.as_bytes(), [0; $len], 0);
                while i < $len {
                    bytes[i] = 16 * hex_digit(digits[2 * i]) + hex_digit(digits[2 * i + 1]);
                    i += 1;
                }
                Self(bytes)
            }
        }
        // The derived comparison would call memcmp, which takes one byte at a time.
        impl PartialEq for $type {
            #[inline]
            fn eq(&self, other: &Self) -> bool {
                let (mut left, mut right) = (Reader(&self.0), Reader(&other.0));
                (0..$len / 8).all(|_| u64::read(&mut left) == u64::read(&mut right))
            }
        }
        impl Default for $type {
            fn default() -> Self {
                Self([0; $len])
            }
        }
        impl Value for $type {}
        impl Field for $type {
            const FIELD_KIND: u32 = $field;
            const FIELD_MAX: usize = $len;
            #[inline(always)]
            fn read_field(from: &mut Reader) -> Self {
                Self(from.array())
            }
        }
        $(impl Column for $type {
            const COLUMN_KIND: u32 = $column;
            const KEY_LEN: usize = $len;
            #[inline(always)]
            fn read(from: &mut Reader) -> Self {
                Self::read_field(from)
            }
            #[inline(always)]
            fn write(&self, to: &mut Writer) {
                to.put(&self.0);
            }
        })?
    };
}
byte_array!("The public key of something other than an author.", Id, 32, field 11, column 5);
byte_array!("A hash, or any other 32 bytes.", Hash, 32, field 12, column 6);
byte_array!("The public key of an author.", Address, 32, field 13, column 7);
byte_array!("An Ed25519 signature. Only events can have one.", Signature, 64, field 14);
