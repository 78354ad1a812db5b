/* judge.h: decides one step of a WebAssembly workload from a witness, and from nothing else
 * (docs/formats/wasm.md).
 *
 * A witness has the state before the step, the pages of areas that the step touches, and what proves them: at
 * most DSDN_WASM_WITNESS_MAX bytes, whatever the program is.  The judge needs no module, no input, no
 * floating point and no memory but the stack (some 45 KB of it).
 *
 *     u8 kind   0 start      160 bytes of `program`, steps_max u64, extents of INPUT and STORE
 *               1 running    376 bytes of the state; for each area u8 number of pages, and these: number u32
 * and 4,096 bytes, ascending; then for each area the hashes that its tree lacks, from left to right 2 ended
 * 80 bytes of the state */
#ifndef DSDN_ROLES_WASM_JUDGE_H
#define DSDN_ROLES_WASM_JUDGE_H

#include "log/base.h"

#define DSDN_WASM_WITNESS_MAX 40000u

enum dsdn_wasm_witness_kind { DSDN_WASM_OF_START, DSDN_WASM_OF_RUNNING, DSDN_WASM_OF_END };

/* dsdn_wasm_judge computes the root of the state that follows `before`.  False: the witness proves nothing,
 * and `after` is not written. */
bool dsdn_wasm_judge(const uint8_t before[32], const uint8_t *witness, size_t len, uint8_t after[32]);
/* dsdn_wasm_judge_small is the same with the limits before protocol 6.0.0. */
bool dsdn_wasm_judge_small(const uint8_t before[32], const uint8_t *witness, size_t len, uint8_t after[32]);

#endif
