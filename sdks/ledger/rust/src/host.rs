//! The host functions of interface 1 (the manual's page "Ledger modules"). The host takes the lengths of rows and keys from the schema.

#[link(wasm_import_module = "dsdn_ledger")]
extern "C" {
    pub fn context(to: *mut u8) -> u32;
    fn input(to: *mut u8) -> u32;
    fn output(from: *const u8, length: usize) -> u32;
    pub fn row_get(table: u32, row: *mut u8) -> u32;
    pub fn row_put(table: u32, row: *const u8) -> u32;
    pub fn row_erase(table: u32, key: *const u8) -> u32;
    pub fn index_next(table: u32, index: u32, position: *mut u8, prefix_length: usize, after: u32, row: *mut u8) -> u32;
    pub fn scan_begin(table: u32) -> u32;
    pub fn scan_row(table: u32, rank: u32, row: *mut u8) -> u32;
    pub fn deadline_set(clock: u32, due: u64, kind: u32, subject: *const u8, length: usize) -> u32;
    pub fn deadline_clear(clock: u32, due: u64, kind: u32, subject: *const u8, length: usize) -> u32;
    pub fn moved(from: u32, from_key: *const u8, to: u32, to_key: *const u8, amount: u64) -> u32;
    pub fn sha256(from: *const u8, length: usize, to: *mut u8) -> u32;
    pub fn signature_valid(key: *const u8, digest: *const u8, signature: *const u8) -> u32;
}

/// Returns the input of this call, followed by zeros.
///
/// # Safety
/// `length` must be the one that the host passed to `dsdn_call`.
#[inline(always)]
pub unsafe fn read_input<const N: usize>(length: usize) -> [u8; N] {
    assert!(length <= N);
    let mut bytes = [0; N];
    input(bytes.as_mut_ptr());
    bytes
}

/// Returns an input of any length, in new pages of the memory.
///
/// # Safety
/// As for [`read_input`].
pub unsafe fn read_long_input(length: usize) -> &'static [u8] {
    let to = new_pages(length);
    input(to);
    core::slice::from_raw_parts(to, length)
}

#[cfg(target_arch = "wasm32")]
fn new_pages(length: usize) -> *mut u8 {
    const PAGE: usize = 65536;
    let first = core::arch::wasm32::memory_grow(0, length / PAGE + 1);
    assert!(first != usize::MAX, "the memory has no room for the genesis");
    (first * PAGE) as *mut u8
}

#[cfg(not(target_arch = "wasm32"))]
fn new_pages(length: usize) -> *mut u8 {
    std::vec![0; length].leak().as_mut_ptr()
}

pub fn write_output(bytes: &[u8]) {
    // SAFETY: the host only reads the slice.
    unsafe { output(bytes.as_ptr(), bytes.len()) };
}

#[cfg(target_arch = "wasm32")]
mod panic {
    use core::fmt::{self, Write};

    #[link(wasm_import_module = "dsdn_ledger")]
    extern "C" {
        fn abort(text: *const u8, length: usize) -> u32;
    }

    /// One line of text, cut off where it is full.
    struct Message {
        bytes: [u8; 200],
        len: usize,
    }

    impl Write for Message {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            for byte in text.bytes() {
                *self.bytes.get_mut(self.len).ok_or(fmt::Error)? = if byte == b'\n' { b' ' } else { byte };
                self.len += 1;
            }
            Ok(())
        }
    }

    #[panic_handler]
    fn trap(info: &core::panic::PanicInfo) -> ! {
        let mut message = Message { bytes: [0; 200], len: 0 };
        let _ = write!(message, "{info}");
        // SAFETY: the host only reads the message.
        unsafe { abort(message.bytes.as_ptr(), message.len) };
        core::arch::wasm32::unreachable()
    }
}
