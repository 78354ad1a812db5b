//! Safe owners of the handles and calls of dsdn_sdk.h. All unsafe code of the crate is here.

use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::{ptr, slice};

const RUNNING: c_int = -1;

unsafe extern "C" {
    fn dsdn_sdk_new() -> *mut c_void;
    fn dsdn_sdk_close(sdk: *mut c_void);
    fn dsdn_sdk_start(sdk: *mut c_void, operation: *const c_char, options: *const c_char, bytes: *const u8, len: usize) -> *mut c_void;
    fn dsdn_sdk_poll(call: *mut c_void, timeout_ms: c_int) -> c_int;
    fn dsdn_sdk_progress(call: *mut c_void) -> *const c_char;
    fn dsdn_sdk_interrupt(call: *mut c_void);
    fn dsdn_sdk_json(call: *mut c_void) -> *const c_char;
    fn dsdn_sdk_bytes(call: *mut c_void, name: *const c_char, len: *mut usize) -> *const u8;
    fn dsdn_sdk_free(call: *mut c_void);
}

#[derive(Debug)]
pub struct Handle(*mut c_void);

// SAFETY: any thread may use a handle. Only closing needs exclusive access, which `drop` has.
unsafe impl Send for Handle {}
unsafe impl Sync for Handle {}

impl Handle {
    pub fn new() -> Self {
        // SAFETY: there are no preconditions, and every function accepts the null that stands for a lack of memory.
        Self(unsafe { dsdn_sdk_new() })
    }

    /// Starts a call and lends it to `body`. The caller never owns it, so it cannot be leaked while the library reads `input`.
    pub fn with_call<T>(&self, operation: &str, options: &str, input: Option<&[u8]>, body: impl FnOnce(&Call) -> T) -> T {
        let (operation, options) = (c_string(operation), c_string(options));
        let (bytes, len) = input.map_or((ptr::null(), 0), |input| (input.as_ptr(), input.len()));
        // SAFETY: the strings are copied. The call is freed, which waits for its end, before `input` is released, even in a panic.
        let call = Call(unsafe { dsdn_sdk_start(self.0, operation.as_ptr(), options.as_ptr(), bytes, len) });
        body(&call)
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        // SAFETY: nothing else refers to the handle.
        unsafe { dsdn_sdk_close(self.0) }
    }
}

/// Not `Sync`, because each `progress` overwrites the text of the one before.
pub struct Call(*mut c_void);

// SAFETY, for all methods: the call is valid until `drop`, and what the library returns is copied at once.
impl Call {
    /// Returns whether the call has succeeded, or `None` if it is still running after the timeout.
    pub fn poll(&self, timeout_ms: c_int) -> Option<bool> {
        let code = unsafe { dsdn_sdk_poll(self.0, timeout_ms) };
        (code != RUNNING).then_some(code == 0)
    }

    pub fn interrupt(&self) {
        unsafe { dsdn_sdk_interrupt(self.0) }
    }

    pub fn progress(&self) -> String {
        unsafe { copy_text(dsdn_sdk_progress(self.0)) }
    }

    pub fn json(&self) -> String {
        unsafe { copy_text(dsdn_sdk_json(self.0)) }
    }

    pub fn bytes(&self, name: &str) -> Vec<u8> {
        let (name, mut len) = (c_string(name), 0);
        match unsafe { dsdn_sdk_bytes(self.0, name.as_ptr(), &mut len) } {
            data if data.is_null() => Vec::new(),
            data => unsafe { slice::from_raw_parts(data, len) }.to_vec(),
        }
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        // SAFETY: nothing else refers to the call.
        unsafe { dsdn_sdk_free(self.0) }
    }
}

fn c_string(text: &str) -> CString {
    CString::new(text).expect("names and JSON have no zero byte")
}

/// `text` must be null or a C string.
unsafe fn copy_text(text: *const c_char) -> String {
    unsafe {
        if text.is_null() {
            return String::new();
        }
        CStr::from_ptr(text).to_string_lossy().into_owned()
    }
}
