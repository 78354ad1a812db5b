/* checkpoint.c: `checkpoint create | import | list | info`. */
#include "products/audit/audit.h"
#include "products/audit/check/cosignature.h"
#include "products/audit/plan/ignored.h"
#include "products/audit/plan/reading.h"
#include "products/audit/derive/index_copy.h"
#include "products/audit/questions/question.h"

#include "log/json.h"
#include "roles/dsdn.h"
#include "statemachine/checkpoint.h"
#include "products/audit/copies/spool.h"
#include "products/audit/tell/members.h"
#include "log/text/plural.h"
#include "views/modules/saved_state.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#define DOCUMENT_MAX ((size_t)1 << 20)

/* ---- showing --------------------------------------------------------------------------------- */

static void write_json(struct dsdn_text *t, const char *path, const struct dsdn_checkpoint_info *info, uint64_t rows)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "file", path);
    member_u64(t, "seq", info->sequence - 1, info->sequence);
    dsdn_text_member_hex(t, "root", info->roots.state, 32);
    dsdn_text_member_hex(t, "genesis", info->genesis, 32);
    dsdn_text_member_hex(t, "batch_hash", info->batch_hash, 32);
    dsdn_text_member_hex(t, "transcript", info->transcript, 32);
    dsdn_text_member_u64(t, "height", info->origin_height);
    dsdn_text_member_u64(t, "events", info->event_count);
    dsdn_text_member_u64(t, "time_ms", info->time_ms);
    dsdn_text_member_u64(t, "rows", rows);
    dsdn_text_member_u64(t, "bytes", info->bytes);
    dsdn_text_member_hex(t, "sha256", info->file_hash, 32);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

static void write_lines(struct dsdn_text *t, const char *path, const struct dsdn_checkpoint_info *info, uint64_t rows)
{
    const char *const names[] = {"root:", "genesis:", "batch hash:", "transcript:", "sha256:"};
    const uint8_t *const hashes[] = {info->roots.state, info->genesis, info->batch_hash, info->transcript, info->file_hash};
    dsdn_text_format(t, "%-12s %s\n", "file:", path);
    if (info->sequence)
        dsdn_text_format(t, "%-12s %llu\n", "after batch:", (unsigned long long)info->sequence - 1);
    else
        dsdn_text_format(t, "%-12s none (genesis)\n", "after batch:");
    if (info->origin_height)
        dsdn_text_format(t, "%-12s %llu\n", "height:", (unsigned long long)info->origin_height);
    dsdn_text_format(t, "%-12s %llu\n", "events:", (unsigned long long)info->event_count);
    dsdn_text_format(t, "%-12s %llu in %s\n", "rows:", (unsigned long long)rows, COUNTED(info->table_cnt, "table", "tables"));
    dsdn_text_format(t, "%-12s %llu\n", "bytes:", (unsigned long long)info->bytes);
    for (size_t i = 0; i < sizeof hashes / sizeof hashes[0]; i++) {
        char hex[65];
        dsdn_hex_encode(hashes[i], 32, hex);
        dsdn_text_format(t, "%-12s %s\n", names[i], hex);
    }
}

static int show(const struct audit_options *o, const char *path, const struct dsdn_checkpoint_info *info, FILE *to,
                struct dsdn_error *error)
{
    struct dsdn_text text;
    uint64_t rows = 0;
    for (uint32_t i = 0; i < info->table_cnt; i++) rows += info->tables[i].rows;
    dsdn_text_init(&text, DOCUMENT_MAX, 0);
    (o->json ? write_json : write_lines)(&text, path, info, rows);
    return print_text(to, &text, error);
}

/* Checks --cosigners, if given, against the root in a checkpoint's header. */
static int cosigned(const struct audit_options *o, const struct dsdn_checkpoint_info *c, struct dsdn_error *error)
{
    struct cosigners *cosigners;
    int rc = cosigners_load(o, &cosigners, error);
    if (rc || !cosigners) return rc;
    rc = c->sequence ? cosigners_check(cosigners, c->genesis, c->sequence - 1, c->roots.state, error)
                     : dsdn_fail(error, DSDN_E_UNVERIFIED, "the checkpoint contains only the genesis state, which is never cosigned");
    if (!rc && (!o->quiet || cosigners->disagree)) {
        struct dsdn_text text;
        dsdn_text_init(&text, DOCUMENT_MAX, 0);
        cosigners_line(cosigners, 12, &text);
        (void)print_text(o->err, &text, NULL);
    }
    cosigners_free(cosigners);
    return rc;
}

/* Restores the file, which recomputes the root in its header from the rows.  The caller frees *engine. */
static int restore(const struct audit_options *o, const struct dsdn_genesis *genesis, const uint8_t *expected,
                   struct dsdn_engine **engine, struct dsdn_checkpoint_info *found, struct dsdn_error *error)
{
    struct dsdn_engine_options seeded = {.hash_seed = conditions_make(o).hash_seed};
    struct dsdn_checkpoint_options how = {.engine = &seeded, .expect_root = expected, .threads = options_jobs(o) > 16 ? 16 : options_jobs(o)};
    int rc = dsdn_reading_key_check(genesis, error);
    if (!rc) rc = catalogue_check(genesis, error);
    return rc ? rc : dsdn_checkpoint_restore(catalogue_of_genesis(genesis), &how, &dsdn_io_system, o->arguments.items[1], engine, found, error);
}

static int check_rows(const struct audit_options *o, struct dsdn_checkpoint_info *found, struct dsdn_error *error)
{
    struct dsdn_genesis genesis = {0};
    struct dsdn_engine *engine = NULL;
    uint8_t *bytes = NULL;
    int rc = dsdn_checkpoint_genesis(&dsdn_io_system, o->arguments.items[1], found, &bytes, error);
    if (!rc) rc = dsdn_genesis_decode(&genesis, bytes, found->genesis_len, error);
    if (!rc) rc = restore(o, &genesis, NULL, &engine, found, error);
    dsdn_engine_free(engine);
    dsdn_genesis_free(&genesis);
    free(bytes);
    return rc;
}

/* `expected` is the root of --expect-root or NULL, here and in the other verbs. */
static int info(const struct audit_options *o, const uint8_t *expected, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info found;
    int rc = o->cosigners || expected || o->reading_key
             ? check_rows(o, &found, error)
             : dsdn_checkpoint_info(&dsdn_io_system, o->arguments.items[1], &found, error);
    if (!rc && expected) rc = require_root(expected, found.roots.state, error);
    if (!rc) rc = require_genesis(o, found.genesis, o->arguments.items[1], error);
    if (!rc) rc = cosigned(o, &found, error);
    return rc ? rc : show(o, o->arguments.items[1], &found, o->out, error);
}

/* ---- create ---------------------------------------------------------------------------------- */

static int create(const struct audit_options *o, const uint8_t *expected, struct dsdn_error *error)
{
    struct question q = {0};
    struct spool spool = {.target = NULL};
    struct dsdn_checkpoint_info made;
    struct dsdn_roots roots;
    char file[OUTPUT_PATH_MAX];
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "checkpoint create requires -o FILE");
    int rc = output_is_stream(o->output) ? spool_open(&spool, o->out, o->output, error)
                                         : output_file(o->output, o->force, file, error);
    if (!rc) rc = question_open(&q, o, o->arguments.items[1], PLACE_CHECKPOINT, error);
    if (!rc) rc = question_state(&q, error);
    if (!rc && expected) rc = dsdn_engine_root(q.session.engine, options_jobs(o), &roots, error);
    if (!rc && expected) rc = require_root(expected, roots.state, error);
    if (!rc)
        rc = dsdn_checkpoint_write(q.session.engine, (struct dsdn_view){q.input.genesis.bytes, q.input.genesis.len}, options_jobs(o),
                                   &dsdn_io_system, spool.target ? spool.file : file, &made, error);
    rc = spool_close(&spool, rc, error);
    question_close(&q);
    return rc ? rc : show(o, o->output, &made, output_is_standard(o->output) ? o->err : o->out, error);
}

/* ---- in a log directory ---------------------------------------------------------------------- */

struct log_directory {
    char path[INPUT_DIR_MAX];
    struct dsdn_store *store;
    struct dsdn_genesis genesis;
};

/* Compares its genesis with --genesis.  Call close_directory in any case. */
static int open_directory(struct log_directory *d, const struct audit_options *o, const char *name, bool write, struct dsdn_error *error)
{
    input_log_dir(name, d->path);
    int rc = dsdn_store_open(d->path, &(struct dsdn_store_options){.write = write}, &d->store, NULL, error);
    if (!rc) rc = dsdn_genesis_decode(&d->genesis, dsdn_store_genesis(d->store).bytes, dsdn_store_genesis(d->store).len, error);
    if (!rc) rc = require_genesis(o, d->genesis.hash, d->path, error);
    return rc || !o->reading_key ? rc : dsdn_reading_key_check(&d->genesis, error); /* a list needs none */
}

static void close_directory(struct log_directory *d)
{
    dsdn_genesis_free(&d->genesis);
    if (d->store) dsdn_store_close(d->store);
}

/* Does the chain of the log go through the checkpoint's batch?  NOT_FOUND when the log does not hold that
 * batch. */
static int compare_chain(struct dsdn_store *store, const struct dsdn_checkpoint_info *c,
                         struct dsdn_error *error)
{
    struct dsdn_position position;
    int rc = dsdn_store_position(store, c->sequence - 1, &position, error);
    if (rc) return rc;
    if (dsdn_equal32(position.hash, c->batch_hash)) return DSDN_OK;
    dsdn_fail(error, DSDN_E_CHAIN, "the log has a different batch at the checkpoint's position");
    return dsdn_error_in(error, c->sequence - 1), DSDN_E_CHAIN;
}

/* The file into DIR/checkpoints, its row into the index.  The row says whether the root can be trusted. */
static int adopt(const struct audit_options *o, const char *dir, struct dsdn_store *store, const struct dsdn_checkpoint_info *c,
                 bool verified, struct dsdn_error *error)
{
    char path[OUTPUT_PATH_MAX];
    struct dsdn_checkpoint_row row = {.sequence = c->sequence - 1, .bytes = c->bytes, .verified = verified};
    struct dsdn_index *index = dsdn_store_index(store);
    if (!index) return dsdn_fail(error, DSDN_E_IO, "the log directory has no index to record the checkpoint in");
    snprintf(row.name, sizeof row.name, "%012llu.checkpoint", (unsigned long long)c->sequence - 1);
    memcpy(row.root, c->roots.state, 32);
    memcpy(row.sha256, c->file_hash, 32);
    if ((size_t)snprintf(path, sizeof path, "%s/checkpoints", dir) >= sizeof path - 64)
        return dsdn_fail(error, DSDN_E_USAGE, "the directory name is too long");
    if (mkdir(path, 0777) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "cannot create %.200s", path);
    size_t len = strlen(path);
    snprintf(path + len, sizeof path - len, "/%s", row.name);
    int rc = output_copy(o->arguments.items[1], o->out, path, error);
    if (!rc) rc = dsdn_index_put_checkpoint(index, &row, error);
    return rc ? rc : dsdn_index_sync(index, error);
}

static int import(const struct audit_options *o, const uint8_t *expected, struct dsdn_error *error)
{
    struct log_directory d = {0};
    struct dsdn_engine *engine = NULL;
    struct dsdn_checkpoint_info found;
    int rc = open_directory(&d, o, o->arguments.items[2], true, error);
    if (!rc) rc = restore(o, &d.genesis, expected, &engine, &found, error);
    if (!rc) saved_state_accept(catalogue_of_genesis(&d.genesis), engine, o->arguments.items[1]);
    dsdn_engine_free(engine);
    if (!rc && !dsdn_equal32(found.genesis, d.genesis.hash))
        rc = dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, o->arguments.items[1], DSDN_NO_OFFSET,
                          "the checkpoint belongs to another network");
    if (!rc && !found.sequence)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "the checkpoint contains only the genesis state, so there is nothing to import");
    if (!rc) rc = compare_chain(d.store, &found, error);
    if (!rc) rc = cosigned(o, &found, error);
    if (!rc && dsdn_store_index(d.store)) rc = saved_state_import(catalogue_of_genesis(&d.genesis), d.path, dsdn_store_index(d.store), error);
    if (!rc) rc = adopt(o, d.path, d.store, &found, expected || o->cosigners, error);
    if (!rc) rc = show(o, o->arguments.items[1], &found, o->out, error);
    if (!rc && !expected && !o->cosigners)
        rc = dsdn_fail(error, DSDN_E_UNVERIFIED,
                       "imported as unverified, so it will not be used; import it with --expect-root");
    close_directory(&d);
    return rc;
}

static int list(const struct audit_options *o, const uint8_t *expected, struct dsdn_error *error)
{
    struct log_directory d = {0};
    struct dsdn_index *copy = NULL;
    struct dsdn_checkpoint_row row;
    struct dsdn_text text;
    (void)expected;
    dsdn_text_init(&text, DOCUMENT_MAX * 64, 0);
    int rc = open_directory(&d, o, o->arguments.items[1], false, error);
    if (!rc && !dsdn_store_index(d.store)) rc = index_copy_open(d.path, d.store, &copy, error);
    if (!rc && o->json) dsdn_text_open(&text, '[');
    for (uint64_t at = UINT64_MAX; !rc; at = row.sequence - 1) {
        int found = dsdn_index_checkpoint_at_or_below(copy ? copy : dsdn_store_index(d.store), at, &row, error);
        rc = found == DSDN_E_NOT_FOUND ? DSDN_OK : found;
        if (found) break;
        char hex[65];
        dsdn_hex_encode(row.root, 32, hex);
        if (o->json) {
            dsdn_text_open(&text, '{');
            dsdn_text_member_u64(&text, "seq", row.sequence);
            dsdn_text_member_hex(&text, "root", row.root, 32);
            dsdn_text_member_u64(&text, "bytes", row.bytes);
            member_bool(&text, "verified", row.verified);
            dsdn_text_member_string(&text, "file", row.name);
            dsdn_text_close(&text, '}');
        } else {
            dsdn_text_format(&text, "%-12llu %s %-10s %s\n", (unsigned long long)row.sequence, hex,
                             row.verified ? "verified" : "unverified", row.name);
        }
        if (!row.sequence) break;
    }
    if (!rc && o->json) {
        dsdn_text_close(&text, ']');
        dsdn_text_line(&text);
    }
    if (!rc) rc = print_text(o->out, &text, error);
    dsdn_text_free(&text);
    dsdn_index_close(copy);
    close_directory(&d);
    return rc;
}

int audit_checkpoint(const struct audit_options *o, struct dsdn_error *error)
{
    static const struct {
        const char *name;
        unsigned arguments;
        int (*run)(const struct audit_options *, const uint8_t *, struct dsdn_error *);
    } verbs[] = {{"create", 2, create}, {"import", 3, import}, {"list", 2, list}, {"info", 2, info}};
    uint8_t expected[32];
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strcmp(o->arguments.items[0], verbs[i].name) != 0) continue;
        if ((o->cosigners || o->cosignatures) && verbs[i].run != import && verbs[i].run != info)
            return dsdn_fail(error, DSDN_E_USAGE, "--cosigners applies only to checkpoint import and checkpoint info");
        const uint32_t compared = PIN_SET(PIN_GENESIS) | (verbs[i].run == list ? 0 : PIN_SET(PIN_ROOT) | PIN_SET(PIN_COSIGNERS));
        int rc = verbs[i].run == create ? DSDN_OK : refuse_source_options(o, compared, error);
        if (!rc && o->expect_root) rc = options_hex32("expect-root", o->expect_root, expected, error);
        if (rc) return rc;
        if (o->arguments.cnt == verbs[i].arguments) return verbs[i].run(o, o->expect_root ? expected : NULL, error);
        return dsdn_fail(error, DSDN_E_USAGE,
                         "checkpoint %s takes %s; see `dsdn-replay help checkpoint`", verbs[i].name,
                         COUNTED(verbs[i].arguments - 1, "argument", "arguments"));
    }
    return dsdn_fail(error, DSDN_E_USAGE, "checkpoint expects create, import, list or info, not \"%.40s\"",
                     o->arguments.items[0]);
}

/* Unlike `checkpoint info`, this reads every row.  Rows that do not have the file's own root are damage too. */
static int snapshot_info(const struct audit_options *o, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info found;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = check_rows(o, &found, &why);
    if (!rc) rc = show(o, o->arguments.items[1], &found, o->out, &why);
    if (!rc && !o->json) fputs("valid: the checksums and the root match the rows\n", o->out);
    if (dsdn_error_exit(rc) != 3 && dsdn_error_exit(rc) != 4) return *error = why, rc;
    return dsdn_fail_at(error, dsdn_error_exit(rc) == 4 ? rc : DSDN_E_MALFORMED, o->arguments.items[1], why.offset, "invalid snapshot: %.400s",
                        why.message);
}

int audit_snapshot(const struct audit_options *o, struct dsdn_error *error)
{
    if (strcmp(o->arguments.items[0], "list") == 0) return list(o, NULL, error);
    if (strcmp(o->arguments.items[0], "info") == 0) return snapshot_info(o, error);
    return dsdn_fail(error, DSDN_E_USAGE, "snapshot expects list or info, not \"%.40s\"", o->arguments.items[0]);
}
