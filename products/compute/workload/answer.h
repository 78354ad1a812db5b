/* answer.h: what a node hands over about a workload that it ran: how it ended, what the guest logged, and its
 * output.
 *
 *      0 u8  status, enum dsdn_wasm_status, or DSDN_ANSWER_KILLED; 3 zeros
 *      4 u32 code
 *      8 u32 zero
 *     12 u32 log_len
 *     16 u64 store_len, of the store afterwards
 *     24 u8[65512] log: lines, each with its end, then zeros
 *  65536 OUTPUT
 *
 * So its length follows from the log (output_bytes).  Status, code and output are what the node committed to,
 * and are checked against that; the log is its word only: who doubts it runs the workload himself. */
#ifndef DSDN_COMPUTE_WORKLOAD_ANSWER_H
#define DSDN_COMPUTE_WORKLOAD_ANSWER_H

#include "log/base.h"
#include "log/error.h"
#include "roles/wasm/machine.h"

#define DSDN_ANSWER_HEAD 65536u
#define DSDN_ANSWER_LOG  65512u /* the most that is kept of the log */

/* Status of a Linux program (products/compute/runtimes/vm.h) that did not return; code: the signal. */
#define DSDN_ANSWER_KILLED 5u

/* Codes of an image (products/compute/runtimes/image/run.h) with the status DSDN_WASM_ABORTED. */
enum dsdn_answer_abort {
    DSDN_ANSWER_NO_MEMORY = 0x494d0001,
    DSDN_ANSWER_DISK_FULL,
    DSDN_ANSWER_TOO_MANY_TASKS,
    DSDN_ANSWER_OUTPUT_FULL,
    DSDN_ANSWER_NOT_FOUND,
    DSDN_ANSWER_NOT_EXECUTABLE,
    DSDN_ANSWER_BAD_DATA,
    DSDN_ANSWER_BAD_IMAGE
};

struct dsdn_answer {
    uint8_t status; /* enum dsdn_wasm_status, or DSDN_ANSWER_KILLED */
    uint32_t code;
    uint64_t store_len;
    struct dsdn_view log, output;
};

/* dsdn_answer_head writes the first DSDN_ANSWER_HEAD bytes; OUTPUT comes behind them. */
void dsdn_answer_head(const struct dsdn_answer *answer, uint8_t out[DSDN_ANSWER_HEAD]);

/* dsdn_answer_output_hash is the hash to which a node with this answer commits. */
void dsdn_answer_output_hash(const struct dsdn_answer *answer, uint8_t hash[32]);

/* dsdn_answer_read reads an answer; its views point into the bytes.  MALFORMED: it is none; PROOF: it is not
 * the result with this output_hash (32 bytes). */
int dsdn_answer_read(const uint8_t *bytes, size_t len, const uint8_t *output_hash, struct dsdn_answer *answer,
                     struct dsdn_error *error);

/* dsdn_answer_store: are these bytes the store that the node committed to (state_root_after)? */
bool dsdn_answer_store(const uint8_t *bytes, size_t len, const uint8_t state_root[32]);

/* Under which names nodes serve them, as if they were chunks: the answer as the workload, the store
 * afterwards as this. */
void dsdn_answer_store_key(const uint8_t workload[32], uint8_t key[32]);

/* dsdn_answer_word says how a run ended, in words: "returned 0", "trapped: out of bounds of memory", "was
 * killed by signal 11 (Segmentation fault)". */
#define DSDN_ANSWER_WORD 80u
const char *dsdn_answer_word(uint8_t status, uint32_t code, char out[DSDN_ANSWER_WORD]);

#endif
