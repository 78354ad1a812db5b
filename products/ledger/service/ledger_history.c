#include "products/ledger/service/ledger_history.h"

#include "log/hash.h"
#include "products/ledger/service/ledger.h"
#include "statemachine/checkpoint.h"
#include "statemachine/replay.h"
#include "statemachine/rules.h"
#include "views/catalogues.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <sys/file.h>
#include <unistd.h>

enum { RECORD_LEN = 32, AT_RESULT = 12, AT_CRC = 28, MODULE_RECORD = 0, GENESIS_RECORD = 1, REPLAY_JOBS = 2 };

/* ---- records ---- */

/* One that was never written is zero. */
static int read_record(const struct ledger_history *h, uint64_t number, uint8_t record[RECORD_LEN],
                       struct dsdn_error *error)
{
    memset(record, 0, RECORD_LEN);
    if (pread(h->fd, record, RECORD_LEN, (off_t)(number * RECORD_LEN)) >= 0) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "reading %.250s", h->path);
}

static int write_record(struct ledger_history *h, uint64_t number, const uint8_t record[RECORD_LEN],
                        struct dsdn_error *error)
{
    ssize_t written = pwrite(h->fd, record, RECORD_LEN, (off_t)(number * RECORD_LEN));
    h->unsynced = true;
    return written == RECORD_LEN
               ? DSDN_OK
               : dsdn_fail_errno(error, written < 0 ? errno : ENOSPC, "writing %.250s", h->path);
}

int ledger_history_sync(struct ledger_history *h, struct dsdn_error *error)
{
    if (h->unsynced && fdatasync(h->fd) != 0) return dsdn_fail_errno(error, errno, "syncing %.250s", h->path);
    h->unsynced = false;
    return DSDN_OK;
}

static int refuse(uint64_t batch_cnt, struct dsdn_error *error)
{
    if (!batch_cnt)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "this module changes the rows of the genesis; start the previous module");
    return dsdn_fail(error, DSDN_E_CATALOGUE,
                     "this module changes the outcomes or rows of batch %llu, which would fork the ledger. "
                     "Start the previous module, or "
                     "apply the change only if c->version >= DSDN_RULES(N) for a new N. To see the event: "
                     "dsdn-replay bisect DATA "
                     "--catalogue OLD.so --catalogue NEW.so",
                     (unsigned long long)(batch_cnt - 1));
}

/* Compares a result with the record of the engine's newest batch.  If there is none, `keep` writes it. */
static int compare(struct ledger_history *h, const struct dsdn_engine *e, const uint8_t result[32], bool keep,
                   struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(e));
    uint8_t now[RECORD_LEN], before[RECORD_LEN];
    memcpy(now, head->batch_hash, AT_RESULT);
    memcpy(now + AT_RESULT, result, AT_CRC - AT_RESULT);
    dsdn_store32(now + AT_CRC, dsdn_crc32c(0, now, AT_CRC));
    int rc = read_record(h, GENESIS_RECORD + head->sequence, before, error);
    if (rc || memcmp(now, before, RECORD_LEN) == 0) return rc;
    bool same_batch =
        memcmp(now, before, AT_RESULT) == 0 && dsdn_load32(before + AT_CRC) == dsdn_crc32c(0, before, AT_CRC);
    if (same_batch) return refuse(head->sequence, error);
    return keep ? write_record(h, GENESIS_RECORD + head->sequence, now, error) : DSDN_OK;
}

static int compare_batch(struct ledger_history *h, const struct dsdn_engine *e, bool keep,
                         struct dsdn_error *error)
{
    uint8_t changes[32]; /* they include the head row, which has the hash of all outcomes */
    int rc = dsdn_engine_fingerprint(e, changes, error);
    return rc ? rc : compare(h, e, changes, keep, error);
}

int ledger_history_note(struct ledger_history *h, const struct dsdn_engine *e, struct dsdn_error *error)
{
    int rc = compare_batch(h, e, true, error);
    if (rc != DSDN_E_CATALOGUE) return rc;
    return dsdn_fail(error, rc,
                     "batch %llu gave other outcomes or rows when it was applied again, so the module is not "
                     "deterministic. Reducers must "
                     "not use a clock, random numbers, static variables, row numbers or uninitialised memory",
                     (unsigned long long)(dsdn_head(dsdn_engine_state(e))->sequence - 1));
}

/* ---- checking a new module ---- */

/* WebAssembly rules come from the log, so no module can change their results.  Native ones never follow them. */
static bool has_native_rules(const struct dsdn_engine *e)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    struct dsdn_rules_record record;
    return !dsdn_rules_find(s, DSDN_RULES_NUMBER(dsdn_head(s)->version), &record) || (record.number && !record.size);
}

static int on_replayed(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                       const struct dsdn_record *record, struct dsdn_error *error)
{
    (void)p, (void)record;
    return has_native_rules(e) ? compare_batch(self, e, false, error) : DSDN_E_AGAIN;
}

/* A log that was begun with --trusted-state has that state as a checkpoint. */
static int skip_to(const struct ledger *l, struct dsdn_store *store, uint64_t first,
                   struct dsdn_engine **e, struct dsdn_error *error)
{
    const struct dsdn_engine_options engine = {.hash_seed = dsdn_engine_seed(*e), .fingerprint = true};
    const struct dsdn_checkpoint_options restore = {
        .engine = &engine, .threads = REPLAY_JOBS};
    struct dsdn_checkpoint_info info;
    char path[DSDN_CHECKPOINT_PATH];
    dsdn_engine_free(*e);
    *e = NULL;
    if (!dsdn_checkpoint_nearest(l->seq.catalogue, &restore, store, l->seq.follow_dir, first, e, &info, path))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CATALOGUE,
                     "this module cannot restore the state before batch %llu, where the log starts; start "
                     "the previous module",
                     (unsigned long long)first);
}

static int replay_log(struct ledger_history *h, const struct ledger *l, struct dsdn_engine **e,
                      struct dsdn_error *error)
{
    const struct dsdn_replay_options options = {
        .jobs = REPLAY_JOBS, .skip = DSDN_CHECK_ALL, .applied = on_replayed, .self = h};
    struct dsdn_replay_result result;
    struct dsdn_source *source = NULL;
    struct dsdn_store *store;
    int rc = dsdn_store_open(l->seq.follow_dir, NULL, &store, NULL, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    rc = dsdn_store_source(store, &source, error);
    if (!rc && source->first) rc = skip_to(l, store, source->first, e, error);
    if (!rc) rc = dsdn_replay(*e, source, &options, &result, error);
    if (rc == DSDN_E_AGAIN && *e && !has_native_rules(*e)) rc = DSDN_OK;
    dsdn_source_close(source);
    dsdn_store_close(store);
    return rc;
}

/* These may be on Celestia already. */
static int replay_signed(struct ledger_history *h, const struct ledger *l, struct dsdn_engine *e,
                         struct dsdn_error *error)
{
    const struct dsdn_signer_options options = {
        .io = &dsdn_io_system, .path = l->seq.signer_path, .genesis = l->seq.genesis.hash, .key = &l->seq.key};
    struct dsdn_signer_file *signer = NULL;
    struct dsdn_signer_report report;
    struct dsdn_prepared p = {0};
    if (access(l->seq.signer_path, F_OK) != 0) return DSDN_OK;
    int rc = dsdn_signer_open(&options, &signer, &report, error);
    while (!rc) {
        const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(e));
        const struct dsdn_signed *batch = dsdn_signer_find(signer, head->sequence);
        if (!batch || !batch->bytes || !dsdn_equal32(batch->header.prev, head->batch_hash)) break;
        rc = dsdn_prepare(&p, l->seq.catalogue, dsdn_engine_seed(e), batch->bytes, batch->len, error);
        if (!rc) rc = dsdn_engine_judge(e, &p, NULL, error);
        if (!rc) rc = dsdn_engine_apply(e, &p, error);
        if (!rc) rc = compare_batch(h, e, false, error);
    }
    dsdn_prepared_free(&p);
    dsdn_signer_close(signer);
    return rc;
}

static int replay_history(struct ledger_history *h, const struct ledger *l, struct dsdn_engine **e,
                          struct dsdn_error *error)
{
    dsdn_line(l->seq.lines, DSDN_INFO, "catalogue", "the module has changed; replaying the ledger's history with it");
    int rc = replay_log(h, l, e, error);
    if (rc || !has_native_rules(*e)) return rc;
    rc = replay_signed(h, l, *e, error);
    if (!rc && dsdn_head(dsdn_engine_state(*e))->version == l->seq.catalogue->version)
        dsdn_line(l->seq.lines, DSDN_WARN, "catalogue",
                  "the new module keeps all past results, but has the same .version. If it changes a rule, "
                  "raise that: verifiers with the previous module would otherwise compute another state");
    return rc;
}

static int check_module(struct ledger_history *h, const struct ledger *l, bool replaces,
                        struct dsdn_error *error)
{
    struct dsdn_engine_options options = {.fingerprint = true};
    struct dsdn_engine *e = NULL;
    struct dsdn_roots roots;
    randombytes_buf(&options.hash_seed, sizeof options.hash_seed);
    int rc = dsdn_engine_new(l->seq.catalogue, &options, &e, error);
    if (!rc) rc = dsdn_engine_genesis(e, l->seq.genesis.bytes, l->seq.genesis.len, error);
    if (!rc) rc = dsdn_engine_root(e, 1, &roots, error);
    if (!rc) rc = compare(h, e, roots.state, true, error);
    if (!rc && replaces && has_native_rules(e)) rc = replay_history(h, l, &e, error);
    dsdn_engine_free(e);
    return rc;
}

int ledger_history_open(struct ledger_history *h, const struct ledger *l, struct dsdn_error *error)
{
    const struct catalogue_module *module = catalogue_module(l->seq.catalogue);
    uint8_t checked[RECORD_LEN];
    (void)snprintf(h->path, sizeof h->path, "%s/" LEDGER_HISTORY_FILE, l->seq.options->host.data);
    /* The folder is synced when the journals are created beside it. */
    h->fd = open(h->path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (h->fd < 0) return dsdn_fail_errno(error, errno, "opening %.250s", h->path);
    if (flock(h->fd, LOCK_EX | LOCK_NB) != 0)
        return dsdn_fail_at(error, DSDN_E_LOCKED, h->path, DSDN_NO_OFFSET,
                            "another coordinator uses this data directory");
    int rc = read_record(h, MODULE_RECORD, checked, error);
    if (rc || !module || dsdn_equal32(checked, module->hash)) return rc;
    rc = check_module(h, l, !dsdn_zero32(checked), error);
    if (!rc) rc = write_record(h, MODULE_RECORD, module->hash, error);
    return rc ? rc : ledger_history_sync(h, error);
}

void ledger_history_close(struct ledger_history *h)
{
    if (h->fd >= 0) close(h->fd);
    h->fd = -1;
}
