#include "audit/saved/snapshot.h"

#include "audit/saved/audited_json.h"
#include "audit/saved/file.h"
#include "net/clock.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

enum { RESTORE_THREADS_MAX = 16 };

void snapshot_name(struct snapshot_files *files, const char *dir, const char *stem)
{
    files->io = &dsdn_io_system;
    (void)snprintf(files->json, sizeof files->json, "%s/%s.json", dir, stem);
    (void)snprintf(files->checkpoint, sizeof files->checkpoint, "%s/%s.checkpoint", dir, stem);
}

static int skip_sync(void *self, int fd)
{
    (void)self, (void)fd;
    return 0;
}

static int skip_sync_dir(void *self, const char *path)
{
    (void)self, (void)path;
    return 0;
}

void snapshot_skip_syncs(struct snapshot_files *files)
{
    static _Thread_local struct dsdn_io io;
    io = dsdn_io_system;
    io.fsync = skip_sync;
    io.sync_dir = skip_sync_dir;
    files->io = &io;
}

void snapshot_remove(const struct snapshot_files *files)
{
    (void)unlink(files->json);
    (void)unlink(files->checkpoint);
}

/* ---- writing ---- */

static void write_before(struct dsdn_text *t, const struct tallies *before)
{
    dsdn_text_key(t, "before");
    dsdn_text_open(t, '[');
    for (const struct tally *b = before->list; b < before->list + before->cnt; b++) {
        dsdn_text_decimal(t, (uint64_t)b->outcome << 16 | b->code, false);
        dsdn_text_decimal(t, b->count, false);
    }
    dsdn_text_close(t, ']');
}

static int write_findings(const struct run *run, const struct rules *rules, const uint8_t root[32],
                          const struct snapshot_files *files, struct dsdn_error *error)
{
    const struct catalogue_module *module = catalogue_module(rules->catalogue);
    struct dsdn_text text, *t = &text;
    saved_begin(t);
    dsdn_text_member_hex(t, "genesis", rules->genesis->hash, 32);
    dsdn_text_member_hex(t, "root", root, 32);
    if (module) dsdn_text_member_hex(t, "module", module->hash, 32);
    dsdn_text_member_decimal(t, "checks", run->checks);
    dsdn_text_member_decimal(t, "root_every", run->options->root_every);
    dsdn_text_member_decimal(t, "begin", run->done.begin);
    dsdn_text_member_hex(t, "begin_root", run->done.begin_root, 32);
    dsdn_text_member_decimal(t, "begin_unverified", run->session.unverified);
    dsdn_text_member_decimal(t, "milliseconds", clock_ticks() - run->begun + run->seconds_before_ms);
    audited_write(t, &run->done);
    write_before(t, &run->before);
    return saved_write_by(files->io, t, files->json, error);
}

int snapshot_write(const struct run *run, const struct rules *rules, struct dsdn_engine *engine,
                   const struct snapshot_files *files, struct dsdn_error *error)
{
    const struct dsdn_view genesis = {rules->genesis->bytes, rules->genesis->len};
    struct dsdn_checkpoint_info info;
    assert(run->done.next == dsdn_head(dsdn_engine_state(engine))->sequence);
    int rc = dsdn_checkpoint_write(engine, genesis, run->conditions.jobs, files->io, files->checkpoint, &info,
                                   error);
    return rc ? rc : write_findings(run, rules, info.roots.state, files, error);
}

int snapshot_adopt(struct run *run, const struct rules *rules, const struct snapshot_files *from,
                   const struct snapshot_files *to, struct dsdn_error *error)
{
    const struct audited_mark before = audited_mark(&run->done);
    struct audited range = {.begin = before.next, .defers = true};
    struct dsdn_json_document document;
    uint8_t root[32];
    bool joined = false;
    int rc = saved_read(from->json, &document, error);
    if (rc) return rc;
    if (!member_hash(document.root, "root", root) || !audited_read(&range, document.root))
        rc = saved_damaged(from->json, error);
    dsdn_json_unload(&document);
    if (!rc) rc = audited_join(&run->done, &range, &joined, error);
    if (!rc && !joined) rc = dsdn_fail(error, DSDN_E_ROOT, "only a replay can judge the range");
    if (!rc && rename(from->checkpoint, to->checkpoint) != 0)
        rc = dsdn_fail_errno(error, errno, "cannot move %.200s", from->checkpoint);
    if (!rc) rc = write_findings(run, rules, root, to, error);
    audited_rewind(&run->done, &before);
    audited_free(&range);
    return rc;
}

/* ---- restoring ---- */

static int check_same_audit(const struct run *run, const struct rules *rules, const json_t *object,
                            const char *path, struct dsdn_error *error)
{
    const struct catalogue_module *module = catalogue_module(rules->catalogue);
    uint8_t genesis[32], its_module[32];
    uint64_t checks, every;
    if (!member_hash(object, "genesis", genesis) || !member_number(object, "checks", &checks) ||
        !member_number(object, "root_every", &every))
        return saved_damaged(path, error);
    if (!dsdn_equal32(genesis, rules->genesis->hash))
        return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, path, DSDN_NO_OFFSET,
                            "the progress belongs to another network");
    const bool had_module = member_hash(object, "module", its_module);
    const bool same_rules = module ? had_module && dsdn_equal32(its_module, module->hash) : !had_module;
    if (!same_rules)
        return dsdn_fail_at(
            error, DSDN_E_CATALOGUE, path, DSDN_NO_OFFSET,
            "the interrupted run used another module; pass that one, or start again without --resume");
    if (checks != run->checks || every != run->options->root_every)
        return dsdn_fail_at(
            error, DSDN_E_USAGE, path, DSDN_NO_OFFSET,
            "the interrupted run used different options (--verify, --hashes or --root-every); use the same ones");
    return DSDN_OK;
}

static bool read_before(struct tallies *before, const json_t *list)
{
    const size_t items = json_array_size(list);
    if (!json_is_array(list) || items / 2 > TALLY_MAX) return false;
    before->cnt = 0;
    for (size_t i = 0; i < items; i += 2) {
        uint64_t kind, count;
        if (!dsdn_json_decimal(json_array_get(list, i), false, &kind) || kind >> 24 ||
            !dsdn_json_decimal(json_array_get(list, i + 1), false, &count))
            return false;
        before->list[before->cnt++] = (struct tally){(uint8_t)(kind >> 16), (uint16_t)kind, count};
    }
    return true;
}

static bool read_findings(struct run *run, const json_t *object, uint8_t root[32], struct restored *out)
{
    uint64_t unverified;
    if (!member_number(object, "begin_unverified", &unverified)) return false;
    out->unverified = unverified != 0;
    return member_hash(object, "root", root) && member_number(object, "milliseconds", &out->milliseconds) &&
           member_number(object, "begin", &run->done.begin) &&
           member_hash(object, "begin_root", run->done.begin_root) && audited_read(&run->done, object) &&
           read_before(&run->before, json_object_get(object, "before"));
}

/* The log may have been replaced or rolled back.  Where the batch cannot be looked up, the next one must link
 * to it. */
static int check_same_branch(struct dsdn_source *log, const struct dsdn_checkpoint_info *state,
                             const char *path, struct dsdn_error *error)
{
    uint8_t hash[32];
    if (log->count == UINT64_MAX || state->sequence <= log->first) return DSDN_OK;
    if (state->sequence <= log->first + log->count) {
        const int rc = input_batch_hash(&(struct input){.source = log}, state->sequence - 1, hash, error);
        if (rc || dsdn_equal32(hash, state->batch_hash)) return rc;
    }
    return dsdn_fail_at(error, DSDN_E_INCOMPLETE, path, DSDN_NO_OFFSET,
                        "the source lacks batch %" PRIu64
                        " of the interrupted run; start again without --resume",
                        state->sequence - 1);
}

int snapshot_restore(struct run *run, const struct rules *rules, const struct snapshot_files *files,
                     struct dsdn_source *log, const struct dsdn_engine_options *options, struct restored *out,
                     struct dsdn_error *error)
{
    struct dsdn_json_document document;
    struct dsdn_checkpoint_info state;
    uint8_t root[32] = {0};
    const unsigned jobs = run->conditions.jobs;
    const struct dsdn_checkpoint_options restore = {
        .engine = options,
        .expect_root = root,
        .threads = jobs < RESTORE_THREADS_MAX ? jobs : RESTORE_THREADS_MAX};
    bool intact = false;
    int rc = saved_parse(files->json, &document, &intact, error);
    if (rc) return rc;
    rc = check_same_audit(run, rules, document.root, files->json, error);
    if (!rc && !read_findings(run, document.root, root, out)) rc = saved_damaged(files->json, error);
    dsdn_json_unload(&document);
    if (!rc) rc = dsdn_checkpoint_info(&dsdn_io_system, files->checkpoint, &state, error);
    if (!rc && (!dsdn_equal32(state.roots.state, root) || state.sequence != run->done.next))
        rc = dsdn_fail_at(error, DSDN_E_ROOT, files->json, DSDN_NO_OFFSET,
                          "the saved progress belongs to another checkpoint");
    if (!rc && !intact) rc = saved_damaged(files->json, error);
    if (!rc) rc = check_same_branch(log, &state, files->json, error);
    if (!rc)
        rc = dsdn_checkpoint_restore(rules->catalogue, &restore, &dsdn_io_system, files->checkpoint,
                                     &out->engine, NULL, error);
    if (rc) audited_free(&run->done);
    return rc;
}
