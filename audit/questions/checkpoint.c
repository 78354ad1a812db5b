/* checkpoint.c: `checkpoint create | import | list | info`. */
#include "audit/questions/checkpoint.h"

#include "audit/audit.h"
#include "audit/check/cosignature.h"
#include "audit/plan/ignored.h"
#include "audit/derive/index_copy.h"
#include "views/output.h"
#include "audit/check/session.h"

#include "log/json.h"
#include "roles/dsdn.h"
#include "statemachine/checkpoint.h"
#include "audit/copies/spool.h"
#include "log/text/plural.h"
#include "views/saved_state.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define DOCUMENT_MAX ((size_t)1 << 20)

/* ---- showing --------------------------------------------------------------------------------- */

static void write_json(struct dsdn_text *t, const char *path, const struct dsdn_checkpoint_info *info)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; i < info->table_cnt; i++) rows += info->tables[i].rows;
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "file");
    dsdn_text_string(t, path);
    dsdn_text_key(t, "seq");
    if (info->sequence)
        dsdn_text_u64(t, info->sequence - 1);
    else
        dsdn_text_null(t);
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

static void write_lines(struct dsdn_text *t, const char *path, const struct dsdn_checkpoint_info *info)
{
    static const struct {
        const char *name;
        size_t offset;
    } hashes[] = {{"root:", offsetof(struct dsdn_checkpoint_info, roots.state)},
                  {"genesis:", offsetof(struct dsdn_checkpoint_info, genesis)},
                  {"batch hash:", offsetof(struct dsdn_checkpoint_info, batch_hash)},
                  {"transcript:", offsetof(struct dsdn_checkpoint_info, transcript)},
                  {"sha256:", offsetof(struct dsdn_checkpoint_info, file_hash)}};
    uint64_t rows = 0;
    for (uint32_t i = 0; i < info->table_cnt; i++) rows += info->tables[i].rows;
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
        dsdn_hex_encode((const uint8_t *)info + hashes[i].offset, 32, hex);
        dsdn_text_format(t, "%-12s %s\n", hashes[i].name, hex);
    }
}

static int show(const struct audit_options *o, const char *path, const struct dsdn_checkpoint_info *info, FILE *to,
                struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, DOCUMENT_MAX, 0);
    if (o->json)
        write_json(&text, path, info);
    else
        write_lines(&text, path, info);
    int rc = dsdn_text_status(&text, error);
    if (!rc && fwrite(text.bytes, 1, text.len, to) != text.len)
        rc = dsdn_fail_errno(error, errno, "cannot write to standard output");
    dsdn_text_free(&text);
    return rc;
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
        if (text.len) fwrite(text.bytes, 1, text.len, o->err);
        dsdn_text_free(&text);
    }
    cosigners_free(cosigners);
    return rc;
}

/* Restores the file, which recomputes the root in its header from the rows. */
static int check_rows(const struct audit_options *o, struct dsdn_checkpoint_info *found, struct dsdn_error *error)
{
    const char *path = o->arguments.items[1];
    struct dsdn_engine_options seeded = {.hash_seed = conditions_make(o).hash_seed};
    struct dsdn_checkpoint_options restore = {.engine = &seeded, .threads = options_jobs(o) > 16 ? 16 : options_jobs(o)};
    struct dsdn_genesis genesis = {0};
    struct dsdn_engine *engine = NULL;
    uint8_t *bytes = NULL;
    int rc = dsdn_checkpoint_genesis(&dsdn_io_system, path, found, &bytes, error);
    if (rc) return rc;
    rc = dsdn_genesis_decode(&genesis, bytes, found->genesis_len, error);
    if (!rc) rc = catalogue_check(&genesis, error);
    if (!rc) rc = dsdn_checkpoint_restore(catalogue_of_genesis(&genesis), &restore, &dsdn_io_system, path, &engine, found, error);
    dsdn_engine_free(engine);
    dsdn_genesis_free(&genesis);
    free(bytes);
    return rc;
}

static int info(const struct audit_options *o, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info found;
    uint8_t expected[32];
    int rc = o->expect_root ? options_hex32("expect-root", o->expect_root, expected, error) : DSDN_OK;
    if (rc) return rc;
    rc = o->cosigners || o->expect_root
             ? check_rows(o, &found, error)
             : dsdn_checkpoint_info(&dsdn_io_system, o->arguments.items[1], &found, error);
    if (!rc && o->expect_root) rc = require_root(expected, found.roots.state, error);
    if (!rc) rc = require_genesis(o, found.genesis, o->arguments.items[1], error);
    if (!rc) rc = cosigned(o, &found, error);
    return rc ? rc : show(o, o->arguments.items[1], &found, o->out, error);
}

/* ---- create ---------------------------------------------------------------------------------- */

static int create(const struct audit_options *o, struct dsdn_error *error)
{
    struct input input;
    struct session session = {0};
    struct dsdn_checkpoint_info made;
    char file[OUTPUT_PATH_MAX];
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "checkpoint create requires -o FILE");
    struct spool spool = {.target = NULL};
    uint8_t expected[32];
    int rc = o->expect_root ? options_hex32("expect-root", o->expect_root, expected, error) : DSDN_OK;
    if (rc) return rc;
    rc = output_is_stream(o->output) ? spool_open(&spool, o->out, o->output, error)
                                     : output_file(o->output, o->force, file, error);
    if (!rc) rc = session_open(&session, &input, o, "replaying", error);
    if (rc) return spool_close(&spool, rc, error);
    struct dsdn_view genesis = {input.genesis.bytes, input.genesis.len};
    unsigned threads = options_jobs(o);
    if (o->expect_root) {
        struct dsdn_roots roots;
        rc = dsdn_engine_root(session.engine, threads, &roots, error);
        if (!rc) rc = require_root(expected, roots.state, error);
    }
    if (!rc)
        rc = dsdn_checkpoint_write(session.engine, genesis, threads, &dsdn_io_system,
                                   spool.target ? spool.file : file, &made, error);
    rc = spool_close(&spool, rc, error);
    if (!rc) rc = show(o, o->output, &made, output_is_standard(o->output) ? o->err : o->out, error);
    session_end(&session);
    input_close(&input);
    return rc;
}

/* ---- in a log directory ---------------------------------------------------------------------- */

/* Does the chain of the log go through the checkpoint's batch?  NOT_FOUND when the log does not hold that
 * batch. */
static int compare_chain(struct dsdn_store *store, const struct dsdn_checkpoint_info *c,
                         struct dsdn_error *error)
{
    struct dsdn_position position;
    if (!c->sequence) return DSDN_OK; /* the state of genesis: the hash of genesis was compared */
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

static int import(const struct audit_options *o, struct dsdn_error *error)
{
    struct dsdn_store_options writing = {.write = true};
    struct dsdn_store *store = NULL;
    struct dsdn_engine *engine = NULL;
    struct dsdn_genesis genesis = {0};
    struct dsdn_checkpoint_info found;
    uint8_t expected[32];
    char dir[INPUT_DIR_MAX];
    if (o->arguments.cnt < 3) return dsdn_fail(error, DSDN_E_USAGE, "checkpoint import requires FILE and DIR");
    int rc = o->expect_root ? options_hex32("expect-root", o->expect_root, expected, error) : DSDN_OK;
    input_log_dir(o->arguments.items[2], dir);
    if (!rc) rc = dsdn_store_open(dir, &writing, &store, NULL, error);
    if (rc) return rc;
    struct dsdn_view bytes = dsdn_store_genesis(store);
    rc = dsdn_genesis_decode(&genesis, bytes.bytes, bytes.len, error);
    if (!rc) rc = require_genesis(o, genesis.hash, dir, error);
    if (!rc) rc = catalogue_check(&genesis, error);
    struct dsdn_checkpoint_options restore = {.expect_root = o->expect_root ? expected : NULL,
                                              .threads = options_jobs(o) > 16 ? 16 : options_jobs(o)};
    if (!rc)
        rc = dsdn_checkpoint_restore(catalogue_of_genesis(&genesis), &restore, &dsdn_io_system, o->arguments.items[1],
                                     &engine, &found, error);
    if (!rc) saved_state_accept(catalogue_of_genesis(&genesis), engine, o->arguments.items[1]);
    dsdn_engine_free(engine);
    if (!rc && !dsdn_equal32(found.genesis, genesis.hash))
        rc = dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, o->arguments.items[1], DSDN_NO_OFFSET,
                          "the checkpoint belongs to another network");
    if (!rc && !found.sequence)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "the checkpoint contains only the genesis state, so there is nothing to import");
    if (!rc) rc = compare_chain(store, &found, error);
    if (!rc) rc = cosigned(o, &found, error);
    if (!rc && dsdn_store_index(store)) rc = saved_state_import(catalogue_of_genesis(&genesis), dir, dsdn_store_index(store), error);
    if (!rc) rc = adopt(o, dir, store, &found, o->expect_root || o->cosigners, error);
    if (!rc) rc = show(o, o->arguments.items[1], &found, o->out, error);
    if (!rc && !o->expect_root && !o->cosigners)
        rc = dsdn_fail(error, DSDN_E_UNVERIFIED,
                       "imported as unverified, so it will not be used; import it with --expect-root");
    dsdn_genesis_free(&genesis);
    dsdn_store_close(store);
    return rc;
}

static int require_genesis_of_store(const struct audit_options *o, struct dsdn_store *store, const char *dir, struct dsdn_error *error)
{
    struct dsdn_genesis genesis = {0};
    if (!o->genesis) return DSDN_OK;
    const struct dsdn_view bytes = dsdn_store_genesis(store);
    int rc = dsdn_genesis_decode(&genesis, bytes.bytes, bytes.len, error);
    if (!rc) rc = require_genesis(o, genesis.hash, dir, error);
    dsdn_genesis_free(&genesis);
    return rc;
}

static int list(const struct audit_options *o, struct dsdn_error *error)
{
    struct dsdn_store *store;
    char dir[INPUT_DIR_MAX];
    input_log_dir(o->arguments.items[1], dir);
    int rc = dsdn_store_open(dir, NULL, &store, NULL, error);
    if (rc) return rc;
    struct dsdn_index *index = dsdn_store_index(store), *copy = NULL;
    struct dsdn_checkpoint_row row;
    struct dsdn_text text;
    dsdn_text_init(&text, DOCUMENT_MAX * 64, 0);
    rc = require_genesis_of_store(o, store, dir, error);
    if (!rc && !index) {
        rc = index_copy_open(dir, store, &copy, error);
        index = copy;
    }
    if (!rc && o->json) dsdn_text_open(&text, '[');
    for (uint64_t at = UINT64_MAX; !rc; at = row.sequence - 1) {
        int found = dsdn_index_checkpoint_at_or_below(index, at, &row, error);
        if (found == DSDN_E_NOT_FOUND) break;
        rc = found;
        if (rc) break;
        char hex[65];
        dsdn_hex_encode(row.root, 32, hex);
        if (o->json) {
            dsdn_text_open(&text, '{');
            dsdn_text_member_u64(&text, "seq", row.sequence);
            dsdn_text_member_hex(&text, "root", row.root, 32);
            dsdn_text_member_u64(&text, "bytes", row.bytes);
            dsdn_text_key(&text, "verified");
            dsdn_text_bool(&text, row.verified);
            dsdn_text_key(&text, "file");
            dsdn_text_string(&text, row.name);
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
    if (!rc) rc = dsdn_text_status(&text, error);
    if (!rc && text.len && fwrite(text.bytes, 1, text.len, o->out) != text.len)
        rc = dsdn_fail_errno(error, errno, "cannot write to standard output");
    dsdn_text_free(&text);
    dsdn_index_close(copy);
    dsdn_store_close(store);
    return rc;
}

int audit_checkpoint(const struct audit_options *o, struct dsdn_error *error)
{
    static const struct {
        const char *name;
        unsigned arguments;
        int (*run)(const struct audit_options *, struct dsdn_error *);
    } verbs[] = {{"create", 2, create}, {"import", 3, import}, {"list", 2, list}, {"info", 2, info}};
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strcmp(o->arguments.items[0], verbs[i].name) != 0) continue;
        if ((o->cosigners || o->cosignatures) && verbs[i].run != import && verbs[i].run != info)
            return dsdn_fail(error, DSDN_E_USAGE, "--cosigners applies only to checkpoint import and checkpoint info");
        const uint32_t compared = PIN_SET(PIN_GENESIS) | (verbs[i].run == list ? 0 : PIN_SET(PIN_ROOT) | PIN_SET(PIN_COSIGNERS));
        const int rc = verbs[i].run == create ? DSDN_OK : refuse_source_options(o, compared, error);
        if (rc) return rc;
        if (o->arguments.cnt == verbs[i].arguments) return verbs[i].run(o, error);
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
    if (strcmp(o->arguments.items[0], "list") == 0) return list(o, error);
    if (strcmp(o->arguments.items[0], "info") == 0) return snapshot_info(o, error);
    return dsdn_fail(error, DSDN_E_USAGE, "snapshot expects list or info, not \"%.40s\"", o->arguments.items[0]);
}

int checkpoint_place(const struct input *input, struct place *place, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    if (place->kind != PLACE_CHECKPOINT) return DSDN_OK;
    int rc = dsdn_checkpoint_info(&dsdn_io_system, place->path, &info, error);
    if (!rc) rc = session_check_network(input, info.genesis, place->path, error);
    if (rc) return rc;
    *place = (struct place){PLACE_SEQUENCE, info.sequence, NULL};
    return DSDN_OK;
}
