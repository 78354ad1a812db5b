#include "audit/reaudit.h"

#include "net/clock.h"

#include <assert.h>
#include <sys/stat.h>

enum {
    STEM_CAP = INPUT_DIR_MAX + 16,
    PATH_CAP = STEM_CAP + 16,
    STATE_SHARE = 2,  /* batches of less than this part of the state's size are faster to apply again */
    PAUSE_MS = 10000, /* between the snapshots of a long run, */
    PAUSE_FACTOR = 20 /* and so many times as long as the last one took */
};

static const char *stem_of(const struct reaudit *r, unsigned slot, char out[STEM_CAP])
{
    (void)snprintf(out, STEM_CAP, "%s/audited/%u", r->run->input.dir, slot);
    return out;
}

static const char *checkpoint_of(const struct reaudit *r, unsigned slot, char out[PATH_CAP])
{
    char stem[STEM_CAP];
    (void)snprintf(out, PATH_CAP, "%s.checkpoint", stem_of(r, slot, stem));
    return out;
}

/* The number of batches in a slot's state; 0 unless they are final batches of this log. */
static uint64_t final_batches(const struct reaudit *r, unsigned slot, struct dsdn_store *log,
                              uint64_t settled)
{
    char path[PATH_CAP];
    struct dsdn_checkpoint_info info;
    struct dsdn_position last;
    const bool counts = !dsdn_checkpoint_info(&dsdn_io_system, checkpoint_of(r, slot, path), &info, NULL) &&
                        info.sequence && info.sequence <= settled &&
                        !dsdn_store_position(log, info.sequence - 1, &last, NULL) &&
                        dsdn_equal32(last.hash, info.batch_hash);
    return counts ? info.sequence : 0;
}

/* The rows are checked against their root, whose trees the audit needs anyway. */
static struct dsdn_engine *restore_slot(struct reaudit *r, unsigned slot,
                                        const struct dsdn_engine_options *options)
{
    char stem[STEM_CAP], path[PATH_CAP];
    uint8_t root[32];
    struct dsdn_roots roots;
    struct dsdn_engine *engine = NULL;
    const unsigned jobs = r->run->conditions.jobs;
    const struct dsdn_checkpoint_options restore = {
        .engine = options, .expect_root = root, .threads = jobs > 16 ? 16 : jobs};
    if (snapshot_read(r->run, &r->rules, stem_of(r, slot, stem), root) &&
        !dsdn_checkpoint_restore(r->rules.catalogue, &restore, &dsdn_io_system, checkpoint_of(r, slot, path),
                                 &engine, NULL, NULL) &&
        !dsdn_engine_root(engine, jobs, &roots, NULL) && dsdn_equal32(roots.state, root))
        return engine;
    dsdn_engine_free(engine);
    audited_free(&r->run->done);
    return NULL;
}

struct dsdn_engine *reaudit_restore(struct reaudit *r, struct dsdn_store *log, uint64_t settled,
                                    const struct dsdn_engine_options *options)
{
    const uint64_t batches[2] = {final_batches(r, 0, log, settled), final_batches(r, 1, log, settled)};
    for (unsigned i = 0, slot = batches[1] > batches[0]; i < 2 && batches[slot]; i++, slot = !slot) {
        struct dsdn_engine *engine = restore_slot(r, slot, options);
        if (!engine) continue;
        r->spare = !slot;
        r->saved_bytes = r->run->done.bytes;
        return engine;
    }
    return NULL;
}

/* The first chance is the state that the follower was opened with, which is final.  The last is one fork
 * window before the end. */
void reaudit_save(struct reaudit *r, struct dsdn_follow *follow, uint64_t heights_left)
{
    char path[STEM_CAP];
    struct dsdn_engine *engine = dsdn_follow_engine(follow);
    const struct audited *done = &r->run->done;
    assert(done->next == dsdn_head(dsdn_engine_state(engine))->sequence);
    if (r->ended) return;
    if (r->pending && r->pending <= dsdn_follow_settled(follow)) {
        r->spare = !r->spare;
        r->pending = 0;
    }
    const uint64_t begun = clock_ticks();
    r->ended = heights_left <= (uint64_t)DSDN_SETTING(dsdn_engine_state(engine), fork_window);
    if (r->ended ? !r->run->options->state : r->pending || begun < r->due_ms) return;
    r->due_ms = begun + PAUSE_MS;
    if (done->bytes <= r->saved_bytes + dsdn_checkpoint_least_bytes(engine) / STATE_SHARE) return;
    (void)snprintf(path, sizeof path, "%s/audited", r->run->input.dir);
    (void)mkdir(path, 0777);
    if (snapshot_write(r->run, &r->rules, engine, stem_of(r, r->spare, path), NULL)) return;
    r->pending = done->next;
    r->saved_bytes = done->bytes;
    r->due_ms += PAUSE_FACTOR * (clock_ticks() - begun);
}
