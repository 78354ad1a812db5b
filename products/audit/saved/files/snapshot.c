#include "products/audit/saved/files/snapshot.h"

#include "products/audit/saved/files/file.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>

/* A snapshot counts only for an audit with the same. */
struct identity {
    uint8_t genesis[32], module[32];
    uint64_t checks, root_every;
};

static const struct member identity_members[] = {
    MEMBER(struct identity, genesis, HASH, "genesis"),
    MEMBER_OPTIONAL(struct identity, module, HASH, "module"),
    MEMBER(struct identity, checks, NUMBER, "checks"),
    MEMBER(struct identity, root_every, NUMBER, "root_every"),
    MEMBERS_END(struct identity),
};

static const struct member base_members[] = {
    MEMBER(struct range, done.begin, NUMBER, "begin"),
    MEMBER(struct range, done.begin_root, HASH, "begin_root"),
    MEMBER(struct range, unverified, FLAG, "begin_unverified"),
    MEMBER(struct range, milliseconds, NUMBER, "milliseconds"),
    MEMBERS_END(struct range),
};

static const struct member tally_members[] = {
    MEMBER(struct tally, outcome, NUMBER, "outcome"),
    MEMBER(struct tally, code, NUMBER, "code"),
    MEMBER(struct tally, count, NUMBER, "count"),
    MEMBERS_END(struct tally),
};

static struct identity identity_of(const struct rules *rules)
{
    const struct catalogue_module *module = catalogue_module(rules->catalogue);
    struct identity identity = {.checks = rules->checks, .root_every = rules->root_every};
    memcpy(identity.genesis, rules->genesis->hash, 32);
    if (module) memcpy(identity.module, module->hash, 32);
    return identity;
}

void snapshot_name(struct snapshot_files *files, const char *dir, const char *stem)
{
    files->io = &dsdn_io_system;
    (void)snprintf(files->json, sizeof files->json, "%s/%s.json", dir, stem);
    (void)snprintf(files->checkpoint, sizeof files->checkpoint, "%s/%s.checkpoint", dir, stem);
}

void snapshot_remove(const struct snapshot_files *files)
{
    (void)unlink(files->json);
    (void)unlink(files->checkpoint);
}

/* ---- writing ---- */

static int write_json(const struct range *range, const struct rules *rules,
                      const struct snapshot_files *files, struct dsdn_error *error)
{
    const struct identity identity = identity_of(rules);
    struct dsdn_text text;
    saved_begin(&text);
    members_write(&text, identity_members, &identity);
    members_write(&text, base_members, range);
    members_write_list(&text, "before", tally_members, range->before, range->before_cnt);
    range_write(&text, range);
    return saved_write(files->io, &text, files->json, error);
}

int snapshot_write(struct range *range, const struct rules *rules, struct dsdn_engine *engine,
                   const struct snapshot_files *files, struct dsdn_error *error)
{
    const struct dsdn_view genesis = {rules->genesis->bytes, rules->genesis->len};
    struct dsdn_checkpoint_info info;
    assert(range->done.next == dsdn_head(dsdn_engine_state(engine))->sequence);
    const int rc =
        dsdn_checkpoint_write(engine, genesis, rules->jobs, files->io, files->checkpoint, &info, error);
    if (rc) return rc;
    memcpy(range->last_root, info.roots.state, 32);
    return write_json(range, rules, files, error);
}

int snapshot_adopt(const struct range *chain, const struct rules *rules, const struct snapshot_files *from,
                   const struct snapshot_files *to, struct dsdn_error *error)
{
    struct range whole = {0}, own = {0};
    int rc = range_load(&own, from->json, error);
    memcpy(own.first_root, chain->last_root, 32); /* a worker takes snapshots before it knows its joint */
    memcpy(own.first_joint, chain->last_joint, 32);
    if (!rc && chain->started) rc = range_join(&whole, chain, error);
    if (!rc) rc = range_join(&whole, &own, error);
    if (!rc && rename(from->checkpoint, to->checkpoint) != 0)
        rc = dsdn_fail_errno(error, errno, "cannot move %.200s", from->checkpoint);
    if (!rc) rc = write_json(&whole, rules, to, error);
    range_free(&own);
    range_free(&whole);
    return rc;
}

/* ---- reading ---- */

int range_load(struct range *range, const char *path, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    int rc = saved_read(path, &document, error);
    if (rc) return rc;
    if (!range_read(range, document.root)) rc = saved_damaged(path, error);
    dsdn_json_unload(&document);
    return rc;
}

static int check_identity(const struct rules *rules, const json_t *object, const char *path,
                          struct dsdn_error *error)
{
    const struct identity ours = identity_of(rules);
    struct identity its = {0};
    if (!members_read(object, identity_members, &its)) return saved_damaged(path, error);
    if (!dsdn_equal32(its.genesis, ours.genesis))
        return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, path, DSDN_NO_OFFSET,
                            "the progress belongs to another network");
    if (!dsdn_equal32(its.module, ours.module))
        return dsdn_fail_at(
            error, DSDN_E_CATALOGUE, path, DSDN_NO_OFFSET,
            "the interrupted run used another module; pass that one, or start again without --resume");
    if (its.checks != ours.checks || its.root_every != ours.root_every)
        return dsdn_fail_at(
            error, DSDN_E_USAGE, path, DSDN_NO_OFFSET,
            "the interrupted run used different options (--verify, --hashes or --root-every); use the same ones");
    return DSDN_OK;
}

static bool read_range(struct range *range, const json_t *object)
{
    range->before = members_read_list(object, "before", tally_members, &range->before_cnt);
    return range->before && range->before_cnt <= TALLY_MAX && members_read(object, base_members, range) &&
           range_read_from_base(range, object);
}

int snapshot_restore(struct range *range, const struct rules *rules, const struct snapshot_files *files,
                     struct dsdn_source *log, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    int rc = saved_read(files->json, &document, error);
    if (rc) return rc;
    rc = check_identity(rules, document.root, files->json, error);
    if (!rc && !read_range(range, document.root)) rc = saved_damaged(files->json, error);
    dsdn_json_unload(&document);
    if (!rc) rc = range_restore(range, rules, files->checkpoint, log, error);
    if (rc == DSDN_E_ROOT)
        dsdn_fail_at(error, rc, files->json, DSDN_NO_OFFSET,
                     "the saved progress belongs to another checkpoint");
    if (rc) range_free(range);
    return rc;
}
