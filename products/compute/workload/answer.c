#include "products/compute/workload/answer.h"

#include "roles/wasm/machine.h"
#include "products/compute/wasi/format.h"
#include "sinks/wasm/traps.h"

#include <signal.h>
#include <stdio.h>

void dsdn_answer_head(const struct dsdn_answer *a, uint8_t out[DSDN_ANSWER_HEAD])
{
    size_t log_len = a->log.len < DSDN_ANSWER_LOG ? a->log.len : DSDN_ANSWER_LOG;
    memset(out, 0, DSDN_ANSWER_HEAD);
    out[0] = a->status;
    dsdn_store32(out + 4, a->code);
    dsdn_store32(out + 12, (uint32_t)log_len);
    dsdn_store64(out + 16, a->store_len);
    if (log_len) memcpy(out + 24, a->log.bytes, log_len);
}

void dsdn_answer_output_hash(const struct dsdn_answer *a, uint8_t hash[32])
{
    struct dsdn_wasm_extent output = {.len = a->output.len};
    dsdn_wasm_area_root(a->output.bytes, a->output.len, output.root);
    dsdn_wasm_output_hash(a->status, a->code, &output, hash);
}

int dsdn_answer_read(const uint8_t *bytes, size_t len, const uint8_t *output_hash, struct dsdn_answer *a,
                     struct dsdn_error *error)
{
    uint8_t hash[32];
    uint32_t log_len = len < DSDN_ANSWER_HEAD ? UINT32_MAX : dsdn_load32(bytes + 12);
    if (log_len > DSDN_ANSWER_LOG)
        return dsdn_fail(error, DSDN_E_MALFORMED, "not a valid workload result");
    *a = (struct dsdn_answer){.status = bytes[0],
                              .code = dsdn_load32(bytes + 4),
                              .store_len = dsdn_load64(bytes + 16),
                              .log = {bytes + 24, log_len},
                              .output = {bytes + DSDN_ANSWER_HEAD, len - DSDN_ANSWER_HEAD}};
    dsdn_answer_output_hash(a, hash);
    return dsdn_equal32(hash, output_hash)
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_PROOF, "the node's result does not match its commitment");
}

bool dsdn_answer_store(const uint8_t *bytes, size_t len, const uint8_t state_root[32])
{
    struct dsdn_wasm_extent store = {.len = len};
    uint8_t hash[32];
    dsdn_wasm_area_root(bytes, len, store.root);
    dsdn_wasm_bytes_hash(&store, hash);
    return dsdn_equal32(hash, state_root);
}

/* Keys are hashes: the neighbour of one is nobody else's. */
void dsdn_answer_store_key(const uint8_t workload[32], uint8_t key[32])
{
    memcpy(key, workload, 32);
    key[31] ^= 1;
}

const char *dsdn_answer_word(uint8_t status, uint32_t code, char out[DSDN_ANSWER_WORD])
{
    static const char *const wasi_aborts[] = {"its standard output exceeds 16 MiB",
                                              "it passed an invalid address to a system call",
                                              "its input envelope is damaged or has an unknown version",
                                              "the image of its files is damaged",
                                              "it has too many files for its reserve; raise --reserve",
                                              "a path in /data has more than 64 components or 1,023 bytes"};
    static const char *const image_aborts[] = {"ran out of memory; raise --memory",
                                               "filled its disk, which is half of its memory; raise --memory",
                                               "was stopped: too many processes and threads",
                                               "was stopped: its standard output exceeds 16 MiB",
                                               "did not start: command not found",
                                               "did not start: its command cannot be executed",
                                               "left a link, a special file or too much in /data",
                                               "did not start: its files do not form a usable root file system"};
    switch (status) {
    case DSDN_WASM_RETURNED: snprintf(out, DSDN_ANSWER_WORD, "returned %d", (int)code); break;
    case DSDN_WASM_TRAPPED:
        snprintf(out, DSDN_ANSWER_WORD, "trapped: %s", wasm_trap_text(code));
        break;
    case DSDN_WASM_USED_UP:
        snprintf(out, DSDN_ANSWER_WORD, "used up its %s", code == DSDN_ANSWER_TIME ? "time" : "steps");
        break;
    case DSDN_ANSWER_KILLED:
        snprintf(out, DSDN_ANSWER_WORD, "was killed by signal %u (%s)", code,
                 code < NSIG && sigdescr_np((int)code) ? sigdescr_np((int)code) : "?");
        break;
    default:
        if (code - DSDN_WASI_ABORT_OUTPUT < sizeof wasi_aborts / sizeof *wasi_aborts)
            snprintf(out, DSDN_ANSWER_WORD, "was stopped: %s", wasi_aborts[code - DSDN_WASI_ABORT_OUTPUT]);
        else if (code - DSDN_ANSWER_NO_MEMORY < sizeof image_aborts / sizeof *image_aborts)
            snprintf(out, DSDN_ANSWER_WORD, "%s", image_aborts[code - DSDN_ANSWER_NO_MEMORY]);
        else
            snprintf(out, DSDN_ANSWER_WORD, "aborted with %d", (int)code);
    }
    return out;
}
