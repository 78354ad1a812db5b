//! The founders that a genesis names. The host passes its whole payload, in the order of the event `GenesisDeclared`.

use crate::value::{Address, Reader};
use crate::{host, Context};

const KEY_LEN: usize = 32;
const ALLOCATION_LEN: usize = 66;

// Statics start afresh in every call, so this is `None` outside the genesis.
static mut PAYLOAD_LEN: Option<usize> = None;

/// Calls the ledger's genesis function.
///
/// # Safety
/// `length` must be the one that the host passed to `dsdn_call`.
pub unsafe fn run_genesis(length: usize, genesis: fn(&Context)) {
    PAYLOAD_LEN = Some(length);
    Context::with(genesis);
}

/// The keys of `dsdn-coordinator init --founder`, or of a story's `founders`, in ascending order. Only for the genesis function.
pub fn founders() -> impl ExactSizeIterator<Item = Address> {
    // SAFETY: a module has one thread.
    let length = unsafe { PAYLOAD_LEN }.expect("only the genesis function knows the founders; let it store them in a table");
    // SAFETY: that is the length of this call's input.
    let mut from = Reader(unsafe { host::read_long_input(length) });
    skip_list(&mut from, 1); // network_id
    skip_list(&mut from, 1); // da_chain_id
    from.take(29 + 8 + 32 + 3 * 2); // da_namespace to version_patch
    skip_list(&mut from, KEY_LEN); // quorum_members
    from.take(1);
    skip_list(&mut from, KEY_LEN); // emergency_members
    skip_list(&mut from, 1); // emergency_url
    from.take(1 + 1 + 8); // chain_profile to genesis_time
    for _parameter in 0..from.varint() {
        skip_list(&mut from, 1);
        from.take(8);
    }
    skip_list(&mut from, ALLOCATION_LEN);
    (0..from.varint()).map(move |_| Address(from.array()))
}

/// The only one of the [`founders`]. It refuses a genesis that has none, or several.
pub fn founder() -> Address {
    let mut all = founders();
    assert!(all.len() == 1, "it needs exactly one founder: `--founder KEY` for init, or `founders 1 of NAME` in a story");
    all.next().unwrap_or_default()
}

fn skip_list(from: &mut Reader, item_len: usize) {
    let count = from.varint();
    from.take(count * item_len);
}
