//! Cryptography that the host does natively.

use crate::{host, Address, Hash, Signature};

/// The SHA-256 of these bytes.
pub fn sha256(bytes: &[u8]) -> Hash {
    let mut hash = Hash::default();
    // SAFETY: the host reads the slice, and writes 32 bytes.
    unsafe { host::sha256(bytes.as_ptr(), bytes.len(), hash.0.as_mut_ptr()) };
    hash
}

/// Whether the key has signed the digest. The author's signature of the event needs no check.
pub fn signature_valid(key: &Address, digest: &Hash, signature: &Signature) -> bool {
    // SAFETY: the host only reads the three arrays.
    unsafe { host::signature_valid(key.0.as_ptr(), digest.0.as_ptr(), signature.0.as_ptr()) != 0 }
}
