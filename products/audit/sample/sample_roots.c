/* sample_roots.c: finds a log's declared roots without reading the log.  The state records all of them, so one recent
 * checkpoint has the list, and the batches after it declare that checkpoint's own root. */
#include "products/audit/sample/sample.h"

#include "products/audit/list.h"
#include "log/text/number.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>

#define KEEP_ADVICE "`--verify --keep-checkpoints DIR` writes them"

void sample_checkpoint(const struct sample *s, uint64_t sequence, char path[DSDN_CHECKPOINT_PATH + 64])
{
    snprintf(path, DSDN_CHECKPOINT_PATH + 64, "%s/%012llu.checkpoint", s->dir, (unsigned long long)sequence);
}

/* The newest checkpoint that has a batch after it. */
static int newest_file(const struct sample *s, uint64_t *newest, struct dsdn_error *error)
{
    bool found = false;
    DIR *dir = opendir(s->dir);
    if (!dir) return dsdn_fail_errno(error, errno, "cannot read the checkpoints in %.200s", s->dir);
    for (const struct dirent *entry; (entry = readdir(dir));) {
        char digits[13];
        uint64_t sequence;
        if (strlen(entry->d_name) <= 12 || strcmp(entry->d_name + 12, ".checkpoint") != 0) continue;
        snprintf(digits, sizeof digits, "%.12s", entry->d_name);
        if (!text_number(digits, &sequence) || sequence + 1 >= s->end || (found && sequence < *newest)) continue;
        *newest = sequence;
        found = true;
    }
    closedir(dir);
    if (found) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_INCOMPLETE, s->dir, DSDN_NO_OFFSET,
                        "there is no checkpoint before the last batch with a name like 000000001000.checkpoint; " KEEP_ADVICE);
}

size_t sample_range_of(const struct sample *s, uint64_t sequence)
{
    return LIST_PLACE(s->roots, s->root_cnt, sequence, sequence);
}

const struct claim *sample_listed(const struct sample *s, uint64_t sequence)
{
    size_t at = sample_range_of(s, sequence);
    return at < s->root_cnt && s->roots[at].sequence == sequence ? &s->roots[at] : NULL;
}

/* A row does not say which batch contains its claim. */
static bool read_row(const struct sample *s, const struct dsdn_state *state, uint32_t row, struct claim *claim)
{
    if (!dsdn_table_live(&state->tables[dsdn_sys_TABLE_attestation], row)) return false;
    const struct dsdn_sys_row_attestation *a = dsdn_sys_attestation_at(state, row);
    *claim = (struct claim){.sequence = dsdn_load64_be(a->sequence)};
    memcpy(claim->signer, a->signer, 32);
    memcpy(claim->root, a->root, 32);
    return claim->sequence < s->tail.done.first - 1; /* no true state has a later one */
}

static int list_roots(struct sample *s, const struct dsdn_state *state, struct dsdn_error *error)
{
    const uint32_t rows = state->tables[dsdn_sys_TABLE_attestation].row_end;
    const struct claims *in_tail = &s->tail.done.earlier;
    struct claim claim;
    free(s->roots);
    s->root_cnt = 0;
    s->roots = calloc(rows + in_tail->cnt + 1, sizeof *s->roots);
    if (!s->roots) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for declared roots");
    for (uint32_t row = 0; row < rows; row++)
        if (read_row(s, state, row, &claim) && dsdn_zero32(claim.signer)) s->roots[s->root_cnt++] = claim;
    for (size_t i = 0; i < in_tail->cnt; i++)
        if (dsdn_zero32(in_tail->list[i].signer) && !in_tail->list[i].rejected) s->roots[s->root_cnt++] = in_tail->list[i];
    qsort(s->roots, s->root_cnt, sizeof *s->roots, list_order);
    return DSDN_OK;
}

static int hear_validators(struct sample *s, const struct dsdn_engine *engine, struct dsdn_error *error)
{
    const struct dsdn_state *state = dsdn_engine_state(engine);
    int rc = DSDN_OK;
    for (uint32_t row = 0; !rc && row < state->tables[dsdn_sys_TABLE_attestation].row_end; row++) {
        struct claim claim;
        const struct claim *listed = read_row(s, state, row, &claim) ? sample_listed(s, claim.sequence) : NULL;
        if (!listed || dsdn_equal32(listed->root, claim.root)) continue;
        claim_weigh(&claim, engine, listed->root, NULL);
        rc = sample_hear(s, &claim, error);
    }
    return rc;
}

/* Reads the declarations in the tail's checkpoint and in the tail.  The file must still have the root that the tail
 * started from. */
static int read_roots(struct sample *s, const char *path, bool declared, struct dsdn_error *error)
{
    struct dsdn_engine *engine;
    struct dsdn_checkpoint_info info;
    struct dsdn_engine_options seeded = {.hash_seed = conditions_make(s->options).hash_seed};
    unsigned jobs = options_jobs(s->options);
    struct dsdn_checkpoint_options restore = {
        .engine = &seeded, .expect_root = s->tail.first_root, .threads = jobs > 16 ? 16 : jobs};
    int rc = dsdn_checkpoint_restore(s->input.catalogue, &restore, &dsdn_io_system, path, &engine, &info, error);
    if (rc) return rc;
    rc = list_roots(s, dsdn_engine_state(engine), error);
    if (!rc && declared) rc = hear_validators(s, engine, error);
    dsdn_engine_free(engine);
    s->log_events = info.event_count + s->tail.done.events;
    return rc;
}

/* Leaves one root for each sequence.  Of two different ones at least one is false, whichever ranges are drawn. */
static int merge_roots(struct sample *s, struct dsdn_error *error)
{
    size_t kept = 1;
    for (size_t i = 1; i < s->root_cnt; i++) {
        const struct claim *last = &s->roots[kept - 1];
        if (s->roots[i].sequence != last->sequence) {
            s->roots[kept++] = s->roots[i];
        } else if (!dsdn_equal32(s->roots[i].root, last->root)) {
            dsdn_fail(error, DSDN_E_ROOT, "two different state roots are declared for batch %llu", (unsigned long long)last->sequence);
            return dsdn_error_in(error, last->sequence), DSDN_E_ROOT;
        }
    }
    s->root_cnt = kept;
    return DSDN_OK;
}

/* Verifies from the checkpoint after batch `sequence` to the end.  *declared: the sequencer declares its root in those
 * batches.  A validator's word does not count, because only the checkpoint says who is a validator. */
static int verify_tail(struct sample *s, uint64_t sequence, bool *declared, struct dsdn_error *error)
{
    char path[DSDN_CHECKPOINT_PATH + 64];
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct range_request request = {.checkpoint = path, .first = sequence + 1, .end = s->end, .is_last = true,
                                    .changes = &s->changes, .accepted = &s->acknowledged};
    bool other = false;
    sample_checkpoint(s, sequence, path);
    changes_free(&s->changes);
    range_free(&s->tail);
    int rc = range_verify(&s->input, s->options, &request, &s->tail, &why);
    *declared = false;
    for (size_t i = 0; i < s->tail.done.earlier.cnt; i++) {
        const struct claim *claim = &s->tail.done.earlier.list[i];
        if (claim->sequence != sequence || !dsdn_zero32(claim->signer) || claim->rejected) continue;
        *(dsdn_equal32(claim->root, s->tail.first_root) ? declared : &other) = true;
    }
    if (rc && !s->tail.started && rc != DSDN_E_NO_MEMORY && rc != DSDN_E_NO_SPACE)
        return dsdn_fail_at(error, DSDN_E_UNVERIFIED, path, DSDN_NO_OFFSET,
                            "cannot use the checkpoint of the newest declared root: %.280s", why.message);
    if (other && !*declared)
        return dsdn_fail_at(error, DSDN_E_UNVERIFIED, path, DSDN_NO_OFFSET,
                            "the checkpoint does not have the root that the log declares for batch %llu; a full --verify "
                            "shows which is wrong", (unsigned long long)sequence);
    bool doubtful = dsdn_error_exit(rc) == 3 && !*declared; /* a false checkpoint must not make a valid log look false */
    if (rc && !doubtful) return *error = why, rc;
    rc = read_roots(s, path, *declared, error);
    if (rc || !doubtful) return rc;
    return dsdn_fail_at(error, DSDN_E_UNVERIFIED, path, DSDN_NO_OFFSET,
                        "batch %llu does not follow from the checkpoint (%.200s); a full --verify shows which is wrong",
                        (unsigned long long)s->tail.done.next, why.message);
}

int sample_roots(struct sample *s, struct dsdn_error *error)
{
    uint64_t sequence = 0;
    bool declared = false;
    int rc = newest_file(s, &sequence, error);
    if (!rc) rc = verify_tail(s, sequence, &declared, error);
    /* A root is declared only when its batch is final, so the newest checkpoint is often too new. */
    if ((!rc || rc == DSDN_E_UNVERIFIED) && !declared && s->root_cnt) rc = verify_tail(s, s->roots[s->root_cnt - 1].sequence, &declared, error);
    if (rc) return declared ? sample_collect(s, &s->tail, rc, error) : rc;
    if (!declared)
        return dsdn_fail_at(error, DSDN_E_INCOMPLETE, s->dir, DSDN_NO_OFFSET,
                            "the sequencer does not declare the root of the newest checkpoint, so there are no ranges to sample; "
                            "use a full --verify");
    return sample_collect(s, &s->tail, merge_roots(s, error), error);
}

int sample_compare(struct sample *s, const struct range *range, struct dsdn_error *error)
{
    for (size_t i = sample_range_of(s, range->done.first); i < s->root_cnt && s->roots[i].sequence < range->done.next; i++) {
        const struct claim *listed = &s->roots[i];
        const uint8_t *computed = listed->sequence + 1 == range->done.next ? range->last_root : audited_root(&range->done, listed->sequence);
        struct misconduct m;
        if (!computed || dsdn_equal32(computed, listed->root)) continue;
        misconduct_of_claim(&m, listed, computed);
        if (conduct_add(&s->conduct, &m, NULL, error)) return DSDN_E_NO_MEMORY;
        dsdn_fail(error, DSDN_E_ROOT, "the state root after batch %llu differs from the declared one", (unsigned long long)listed->sequence);
        return dsdn_error_in(error, listed->sequence), DSDN_E_ROOT;
    }
    for (size_t i = 0; i < range->done.earlier.cnt; i++) {
        const struct claim *d = &range->done.earlier.list[i], *listed = sample_listed(s, d->sequence);
        if (!dsdn_zero32(d->signer) || d->rejected || (listed && dsdn_equal32(listed->root, d->root))) continue;
        dsdn_fail(error, DSDN_E_ROOT, "batches %llu to %llu declare a root for batch %llu that the later state does not record",
                  (unsigned long long)range->done.first, (unsigned long long)range->done.next - 1, (unsigned long long)d->sequence);
        return dsdn_error_in(error, d->sequence), DSDN_E_ROOT;
    }
    return DSDN_OK;
}
