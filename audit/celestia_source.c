#include "audit/celestia.h"
#include "audit/heights/source.h"

#include "log/archive.h"
#include "log/hash.h"
#include "log/typed.h"
#include "statemachine/checkpoint.h"
#include "net/clock.h"
#include "log/text/plural.h"

#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- a directory for the log ------------------------------------------------------------------ */

int temporary_directory(char *path, size_t cap, struct dsdn_error *error)
{
    const char *where = getenv("TMPDIR");
    int len = snprintf(path, cap, "%s/dsdn-replay-XXXXXX", where && *where ? where : "/tmp");
    if (len < 0 || (size_t)len >= cap) {
        path[0] = 0;
        return dsdn_fail(error, DSDN_E_USAGE, "TMPDIR is too long");
    }
    if (mkdtemp(path)) return DSDN_OK;
    int rc = dsdn_fail_errno(error, errno, "cannot create a temporary directory");
    dsdn_error_at(error, path, DSDN_NO_OFFSET);
    path[0] = 0;
    return rc;
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *walk)
{
    (void)st, (void)walk;
    return flag == FTW_DP ? rmdir(path) : unlink(path);
}

void temporary_remove(const char *path)
{
    if (path[0]) nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

int log_directory(struct input *in, const char *state, struct dsdn_error *error)
{
    if (!state) {
        in->temporary = true;
        return temporary_directory(in->dir, sizeof in->dir, error);
    }
    if (snprintf(in->dir, sizeof in->dir, "%s", state) >= (int)sizeof in->dir)
        return dsdn_fail(error, DSDN_E_USAGE, "--state is too long");
    if (mkdir(in->dir, 0777) == 0 || errno == EEXIST) return DSDN_OK;
    int rc = dsdn_fail_errno(error, errno, "cannot create the --state directory");
    return dsdn_error_at(error, in->dir, DSDN_NO_OFFSET), rc;
}

static int make_facts(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    in->da = calloc(1, sizeof *in->da);
    if (!in->da) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    in->da->da_start = genesis->event.da_start;
    in->da->start = in->da->complete = DSDN_HEIGHT_NONE;
    return DSDN_OK;
}

/* The root that a state has to have: the one that is named; where validators vouch for it later, its own. */
static int trusted_root(const struct audit_options *options, const char *trusted, struct dsdn_follow_options *o,
                        uint8_t root[32], struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    if (!trusted) return DSDN_OK;
    o->trusted_root = root;
    if (!options->trusted_validators) {
        if (!dsdn_follow_read_trusted(trusted, root, &o->trusted))
            return dsdn_fail(error, DSDN_E_USAGE,
                             "--trusted-state expects ROOT:FILE (64 hex digits), not \"%.100s\"", trusted);
        return dsdn_typed_keep(&o->trusted, UINT64_MAX - 1, error);
    }
    if (!options->trusted_header || strcmp(options->trusted_header, "node") == 0 || options->state)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--trusted-validators requires --trusted-header HEIGHT:HASH and cannot be used with --state, which saves "
            "only verified states");
    o->trusted = trusted;
    int rc = dsdn_typed_keep(&o->trusted, UINT64_MAX - 1, error);
    if (!rc) rc = dsdn_checkpoint_info(&dsdn_io_system, o->trusted, &info, error);
    if (!rc) memcpy(root, info.roots.state, 32);
    return rc;
}

int feed_follow(const char *dir, const struct dsdn_genesis *genesis, const struct audit_options *options,
                  const char *trusted, struct dsdn_follow **follow, struct dsdn_error *error)
{
    uint8_t root[32];
    struct dsdn_follow_options o = {
        .catalogue = catalogue_of_genesis(genesis),
        .dir = dir,
        .genesis = {genesis->bytes, genesis->len},
        .jobs = options_jobs(options),
    };
    struct dsdn_follow_report report = {0};
    int rc = trusted_root(options, trusted, &o, root, error);
    if (rc) return rc;
    if (getrandom(&o.hash_seed, sizeof o.hash_seed, GRND_NONBLOCK) != sizeof o.hash_seed)
        o.hash_seed = clock_ticks();
    rc = dsdn_follow_open(&o, follow, &report, error);
    if (!rc && report.record_lost && !options->quiet)
        fprintf(options->err,
                "dsdn-replay: %s: the record of the last final batch is damaged; reading all heights again\n",
                dir);
    return rc;
}

/* ---- a source of heights ---------------------------------------------------------------------- */

static int get_height(void *self, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct height_source *source = self;
    return source->ops->get(source, height, out, error);
}

int heights_follow(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source, struct dsdn_error *error)
{
    const struct audit_options *o = in->options;
    struct progress progress = {0};
    struct place place = {PLACE_NONE, 0, NULL};
    struct feed feed = {.options = o, .to = source->last, .settle = UINT64_MAX, .get = get_height, .self = source, .progress = &progress};
    uint64_t trusted_end;
    if (o->to) options_place("to", o->to, PLACE_SEQUENCE | PLACE_TIME | PLACE_HEIGHT, &place, NULL);
    if (place.kind == PLACE_SEQUENCE) feed.settle = place.number + 1;
    int rc = make_facts(in, genesis, error);
    feed.facts = in->da;
    if (!rc) rc = feed_follow(in->dir, genesis, o, o->trusted_state, &feed.follow, error);
    if (!rc && source->ops->begin) rc = source->ops->begin(source, feed.follow, error);
    if (!rc) {
        feed.first = dsdn_follow_want(feed.follow);
        progress_start(&progress, o, "following", feed.first <= feed.to ? feed.to + 1 - feed.first : 0);
        rc = source->ops->conclude(source, feed_run(&feed, error), in->da, &trusted_end, error);
    }
    dsdn_follow_close(feed.follow);
    if (!rc) rc = dsdn_store_open(in->dir, NULL, &in->store, NULL, error);
    return rc ? rc : dsdn_store_source(in->store, &in->source, error);
}

/* ---- an archive ------------------------------------------------------------------------------ */

/* Every batch of the archive, byte for byte, against the log that follows from the proofs.  *equal: batches
 * that are in both. */
static int compare_batches(struct input *in, struct dsdn_source *log, uint64_t *equal,
                           struct dsdn_error *error)
{
    struct dsdn_buffer buffers[2] = {{NULL, 0, 0}, {NULL, 0, 0}};
    struct dsdn_record ours, theirs;
    uint64_t first = in->source->first;
    int rc = dsdn_source_seek(in->source, first, error);
    if (!rc) rc = dsdn_source_seek(log, first, error);
    if (rc == DSDN_E_NOT_FOUND) rc = DSDN_E_AGAIN; /* no batches here or there */
    *equal = 0;
    while (!rc) {
        rc = dsdn_source_next(in->source, &buffers[0], &theirs, error);
        if (!rc) rc = dsdn_record_check(&theirs, error);
        if (!rc) rc = dsdn_source_next(log, &buffers[1], &ours, error);
        if (rc) break;
        if (ours.len != theirs.len || memcmp(ours.batch, theirs.batch, ours.len) != 0) {
            rc = dsdn_fail_at(error, DSDN_E_CHAIN, theirs.file, theirs.offset,
                              "the batch differs from the canonical batch on Celestia");
            dsdn_error_in(error, ours.sequence);
        } else {
            ++*equal;
        }
    }
    dsdn_buffer_free(&buffers[0]);
    dsdn_buffer_free(&buffers[1]);
    if (rc != DSDN_E_AGAIN) return rc;
    rc = dsdn_source_seek(in->source, first, error);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static void explain_gap(struct da_facts *facts, const struct proofs *proofs, uint64_t equal)
{
    uint64_t first, end, trusted_end, hole = proofs_hole(proofs);
    proofs_result(proofs, &first, &end, &trusted_end);
    if (first > facts->da_start) hole = facts->da_start; /* the first of all is a hole too */
    if (hole)
        snprintf(facts->gap, sizeof facts->gap,
                 "height %llu has no proof, so height %llu and later heights are not linked to the trusted header",
                 (unsigned long long)hole, (unsigned long long)(trusted_end > first ? trusted_end : first));
    else if (trusted_end < end)
        snprintf(facts->gap, sizeof facts->gap,
                 "heights %llu to %llu are not linked to the trusted header (--trusted-header)",
                 (unsigned long long)(trusted_end > first ? trusted_end : first),
                 (unsigned long long)end - 1);
    else
        snprintf(facts->gap, sizeof facts->gap,
                 "the proofs cover heights %llu to %llu, which contain only %s",
                 (unsigned long long)first, (unsigned long long)end - 1, COUNTED(equal, "batch", "batches"));
}

static int audit(struct input *in, struct proofs *proofs, const struct audit_options *options, const char *dir,
                 struct dsdn_error *error)
{
    struct progress progress = {0};
    struct place place = {PLACE_NONE, 0, NULL};
    struct dsdn_source *log = NULL;
    uint64_t first, end, trusted_end, equal = 0;
    proofs_result(proofs, &first, &end, &trusted_end);
    struct feed feed = {.options = options,
                        .to = end - 1,
                        .settle = UINT64_MAX,
                        .get = proofs_get,
                        .self = proofs,
                        .progress = &progress,
                        .first = first,
                        .facts = in->da};
    if (options->to)
        options_place("to", options->to, PLACE_SEQUENCE | PLACE_TIME | PLACE_HEIGHT, &place, NULL);
    if (place.kind == PLACE_HEIGHT) in->da->to_height = place.number;
    if (place.kind == PLACE_HEIGHT && place.number < feed.to) feed.to = place.number;
    int rc = feed_follow(dir, &in->genesis, options, NULL, &feed.follow, error);
    if (!rc) progress_start(&progress, options, "auditing", end - first);
    if (!rc) rc = feed_run(&feed, error);
    if (!rc) rc = dsdn_store_source(dsdn_follow_store(feed.follow), &log, error);
    if (!rc) rc = compare_batches(in, log, &equal, error);
    dsdn_source_close(log);
    dsdn_follow_close(feed.follow);
    /* The replay skips signatures and ends at the last proven batch.  Without one, it would have no end. */
    if (!rc && place.kind == PLACE_HEIGHT && !in->da->next)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "nothing was checked: the archive proves no batch at height %llu or below",
                         (unsigned long long)place.number);
    if (rc || place.kind == PLACE_HEIGHT) return rc;
    if (equal < in->source->count || trusted_end < end) explain_gap(in->da, proofs, equal);
    return DSDN_OK;
}

int archive_audit(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    struct proofs *proofs = NULL;
    uint64_t pin_height;
    uint8_t pin_hash[32];
    char dir[INPUT_DIR_MAX] = "";
    int rc = celestia_pin(options, &in->genesis, &pin_height, pin_hash, error);
    if (!rc) rc = proofs_open(options, in->source, &in->genesis, pin_height, pin_hash, &proofs, error);
    if (rc || !proofs) return rc;
    rc = make_facts(in, &in->genesis, error);
    if (!rc) rc = temporary_directory(dir, sizeof dir, error);
    if (!rc) rc = audit(in, proofs, options, dir, error);
    proofs_close(proofs);
    temporary_remove(dir);
    if (rc) return rc;
    /* A genesis that only the archive names pins nothing. */
    in->da->anchored = pin_height && options->genesis;
    in->da->source = in->da->anchored ? DSDN_ANCHOR_PINNED : DSDN_ANCHOR_NODE;
    in->da->header_height = pin_height;
    memcpy(in->da->header_hash, pin_hash, 32);
    return DSDN_OK;
}
