#include "products/audit/parallel/assembly.h"

#include "products/audit/heights/finality.h"
#include "products/audit/heights/trust_file.h"
#include "products/audit/parallel/derived.h"
#include "log/linked_segments.h"
#include "log/trim.h"
#include "net/clock.h"
#include "statemachine/follow_module.h"
#include "statemachine/settled.h"

#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

enum { COPY_ATTEMPTS = 8, FIRST_SEGMENT_BYTES = 1 << 20 };

bool assembly_is_possible(const char *dir)
{
    return access(DSDN_FILE_IN(dir, "follow"), F_OK) != 0 && access(DSDN_FILE_IN(dir, "ascent"), F_OK) != 0 &&
           access(DSDN_FILE_IN(dir, "evidence"), F_OK) != 0;
}

/* ---- opening and closing ---- */

/* A ticket's log serves only this audit, unless it is in --state.  Then nothing reads the hashes of its
 * segments, which those of the workers lack. */
static bool needs_hashes(const struct division *d)
{
    return !d->peers || d->options.state;
}

static int open_log(struct assembly *a, struct dsdn_error *error)
{
    const char *dir = a->division->log_dir;
    const struct dsdn_genesis *g = &a->division->input.genesis;
    const struct dsdn_store_options options = {.genesis_hash = g->hash, .write = true};
    struct dsdn_store_info info;
    int rc = dsdn_store_create(dir, &options, (struct dsdn_view){g->bytes, g->len}, g->hash, NULL, error);
    if (!rc || rc == DSDN_E_EXISTS) rc = dsdn_store_open(dir, &options, &a->log, NULL, error);
    if (rc) return rc;
    if (!needs_hashes(a->division)) dsdn_store_skip_hashes(a->log);
    dsdn_store_info(a->log, &info);
    if (!info.next_sequence && assembly_is_possible(dir)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS, "an earlier run has begun the log");
}

int assembly_open(struct assembly *a, const struct division *d, enum anchor_kind pin_kind,
                  struct dsdn_error *error)
{
    const struct input *in = &d->input;
    const struct catalogue_module *module = catalogue_module(in->catalogue);
    a->division = d;
    a->pin_kind = pin_kind;
    a->trust.exact_from = TRUST_ALL_HEIGHTS; /* the chain of ranges starts at the genesis */
    a->evidence = (struct evidence_file){.dir = d->log_dir, .conduct = &a->cases, .headers = &a->headers};
    memcpy(a->evidence.genesis, in->genesis.hash, 32);
    if (module) memcpy(a->evidence.module, module->hash, 32);
    a->snapshots = (struct series){
        .rules = {.genesis = &in->genesis, .catalogue = in->catalogue, .checks = DSDN_CHECK_ALL},
        .dir = d->log_dir};
    int rc = open_log(a, error);
    if (!rc && module) rc = dsdn_follow_module_set(&dsdn_io_system, d->log_dir, module->hash, error);
    if (!rc) a->finality = finality_open(d->log_dir, 0);
    return rc;
}

static void sync_index(struct assembly *a)
{
    struct dsdn_index *index = dsdn_store_index(a->log);
    if (index) (void)dsdn_index_sync(index, NULL);
}

static bool make_durable(const char *path)
{
    int fd;
    if (dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, NULL)) return false;
    const int rc = dsdn_io_sync(&dsdn_io_system, fd, path, NULL);
    (void)close(fd);
    return !rc;
}

/* A follower that nobody watches starts at a checkpoint of the log directory, and so does a rollback. */
static void link_checkpoint(struct assembly *a)
{
    struct snapshot_files files;
    struct dsdn_checkpoint_info info;
    struct dsdn_position last;
    if (!series_newest(&a->snapshots, a->stop.settled.next, &files) ||
        dsdn_checkpoint_info(&dsdn_io_system, files.checkpoint, &info, NULL) ||
        dsdn_store_position(a->log, info.sequence - 1, &last, NULL) ||
        !dsdn_equal32(last.hash, info.batch_hash) || !make_durable(files.checkpoint))
        return;
    struct dsdn_index *index = dsdn_store_index(a->log);
    struct dsdn_checkpoint_row row = {.sequence = info.sequence - 1, .bytes = info.bytes, .verified = true};
    memcpy(row.root, info.roots.state, 32);
    memcpy(row.sha256, info.file_hash, 32);
    (void)snprintf(row.name, sizeof row.name, "%012" PRIu64 ".checkpoint", row.sequence);
    const char *dir = DSDN_FILE_IN(a->division->log_dir, "checkpoints");
    (void)mkdir(dir, 0777);
    if (index && link(files.checkpoint, DSDN_FILE_IN(dir, row.name)) == 0)
        (void)dsdn_index_put_checkpoint(index, &row, NULL);
}

void assembly_close(struct assembly *a)
{
    if (a->stop.settled.next) {
        link_checkpoint(a);
        sync_index(a);
    }
    dsdn_store_close(a->log);
    finality_close(a->finality);
    signed_headers_free(&a->headers);
    conduct_free(&a->cases);
}

/* ---- batches ---- */

static int copy_batch(struct assembly *a, struct dsdn_source *from, struct batch_list *list,
                      struct dsdn_buffer *buffer, struct dsdn_error *error)
{
    struct dsdn_record r;
    struct listed_batch listed;
    if (options_stopped(&a->division->options)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted");
    int rc = dsdn_source_next(from, buffer, &r, error);
    if (!rc) rc = dsdn_record_check(&r, error);
    if (rc) return rc;
    if (!batch_list_get(list, r.sequence, &listed))
        return dsdn_fail(error, DSDN_E_IO, "a range's list lacks batch %" PRIu64, r.sequence);
    return dsdn_store_append_certified(a->log, r.certificate, r.batch, r.len, r.sequence, listed.hash,
                                       listed.events, r.flags, error);
}

/* Moves *next and the source behind the whole segments that start there. */
static int link_segments(struct assembly *a, struct dsdn_store *store, struct dsdn_source *from, uint64_t end,
                         uint64_t *next, struct dsdn_error *error)
{
    struct dsdn_store_info log;
    if (!dsdn_store_starts_segment(store, *next)) return DSDN_OK;
    const int rc = dsdn_store_link_segments(a->log, store, end, error);
    if (rc) return rc;
    dsdn_store_info(a->log, &log);
    *next = log.next_sequence;
    return dsdn_source_seek(from, *next, error);
}

static int take_batches(struct assembly *a, const struct worker_process *p, uint64_t next, uint64_t end,
                        struct dsdn_error *error)
{
    char dir[DSDN_CHECKPOINT_PATH];
    struct dsdn_store *store = NULL;
    struct dsdn_source *from = NULL;
    struct batch_list list;
    struct dsdn_buffer buffer = {0};
    int rc = batch_list_open(&list, p, a->division, "rbe", error);
    if (!rc) rc = dsdn_store_open(derived_log(p, dir), NULL, &store, NULL, error);
    if (!rc) rc = dsdn_store_source(store, &from, error);
    if (!rc) rc = dsdn_source_seek(from, next, error);
    while (!rc && next < end) {
        if (!needs_hashes(a->division)) rc = link_segments(a, store, from, end, &next, error);
        if (!rc && next++ < end) rc = copy_batch(a, from, &list, &buffer, error);
    }
    dsdn_buffer_free(&buffer);
    dsdn_source_close(from);
    dsdn_store_close(store);
    batch_list_close(&list);
    return rc;
}

/* A rollback of later batches in the worker's log makes a reader of it fail. */
static int extend_log(struct assembly *a, const struct worker_process *p, uint64_t end,
                      struct dsdn_error *error)
{
    struct dsdn_store_info log;
    int rc, attempts = 0;
    do {
        dsdn_store_info(a->log, &log);
        rc = take_batches(a, p, log.next_sequence, end, error);
    } while (rc && p->pid && ++attempts < COPY_ATTEMPTS);
    if (!rc) rc = dsdn_store_sync(a->log, error);
    /* The first segment is read again when it closes, whereas later ones are hashed as they are written. */
    dsdn_store_info(a->log, &log);
    return !rc && log.segments == 1 && log.bytes >= FIRST_SEGMENT_BYTES ? dsdn_store_split(a->log, error)
                                                                        : rc;
}

static void copy_finality(struct assembly *a, const struct worker_process *p, uint64_t first, uint64_t end)
{
    char dir[DSDN_CHECKPOINT_PATH];
    finality_copy(a->finality, derived_log(p, dir), first, end);
    finality_sync(a->finality);
}

/* ---- one step ---- */

/* If the file of evidence is lost, the index supplies the cases of the batches that it marks as final. */
static int add_case(struct assembly *a, const struct misconduct *m, struct dsdn_error *error)
{
    struct dsdn_index *index = dsdn_store_index(a->log);
    bool is_news;
    const int rc = conduct_add(&a->cases, m, &is_news, error);
    if (!rc && is_news && index) evidence_put_in_index(m, index);
    return rc;
}

static void mark_final(struct assembly *a, uint64_t first, uint64_t end)
{
    struct dsdn_index *index = dsdn_store_index(a->log);
    for (uint64_t i = first; index && i < end; i++)
        (void)dsdn_index_put_finality(index, i, DSDN_FINALITY_SETTLED, NULL);
    sync_index(a);
}

static int save_evidence(struct assembly *a, const struct worker_process *p, const struct stop *stop,
                         const struct range *range, struct dsdn_error *error)
{
    int rc = derived_take_headers(p, stop, &a->headers, error);
    for (size_t i = 0; !rc && i < range->evidence.cnt; i++) rc = add_case(a, &range->evidence.list[i], error);
    return rc ? rc : evidence_save(&a->evidence, stop->header.height, stop->settled.next, error);
}

int assembly_extend(struct assembly *a, const struct worker_process *p, const struct stop *stop,
                    const struct range *range, struct dsdn_error *error)
{
    const struct division *d = a->division;
    const struct dsdn_genesis *g = &d->input.genesis;
    const uint64_t first = a->stop.settled.next, end = stop->settled.next;
    assert(stop->header.height > a->stop.header.height && stop->known_from <= first && first <= end);
    trust_grow(&a->trust, &stop->header);
    if (!a->trust.anchor.kind && d->pin.height <= stop->header.height) {
        const struct anchor met = {header_make(d->pin.height, range->anchor_time_ms, d->pin.hash),
                                   a->pin_kind};
        trust_anchor(&a->trust, &met, clock_time());
    }
    int rc = trust_file_save(d->log_dir, &a->trust, error);
    if (!rc && first < end) rc = extend_log(a, p, end, error);
    if (!rc) rc = save_evidence(a, p, stop, range, error);
    if (rc) return rc;
    copy_finality(a, p, first, end);
    mark_final(a, first, end);
    rc = dsdn_settled_write(&dsdn_io_system, d->log_dir, g->hash, g->event.da_start, &stop->settled, error);
    if (!rc) a->stop = *stop;
    return rc;
}
