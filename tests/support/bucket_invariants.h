/* bucket_invariants.h: what must hold for one bucket of space_rig.h around every batch.  Static
 * functions only.
 *
 *     rig_check = check_bucket_invariants;      a test that destroys data also sets rig.loses_data
 *
 * 1. The log has every pack that the head needs: for its record, its index, its map and each entry.
 * 2. No writer asks to delete what is locked.
 * 3. The weakest of those packs gets weaker only as far as the settings ask.
 *
 * It reads a copy of the network, as a machine without a disk, so it changes no counter or cache of the test.
 */
#ifndef DSDN_TESTS_BUCKET_INVARIANTS_H
#define DSDN_TESTS_BUCKET_INVARIANTS_H

#include "products/storage/buckets/needs.h"
#include "tests/support/space_rig.h"

#include <sys/param.h>

static const char *rig_checked_bucket = "test";

struct observer {
    struct fake_net net;
    struct space *space;
    struct bucket *bucket;
    struct dsdn_error error;
};

#define OBSERVE(rc, o, call)                                                                                 \
    for (int steps_ = 0; ((rc) = (call)) == DSDN_E_AGAIN; steps_++) {                                        \
        if (steps_ > 100000) fail_msg("the observer waits: %s", (o)->error.message);                         \
        (void)fake_serve(&(o)->net);                                                                         \
        (void)space_step((o)->space, rig.now_ms, (o)->net.time_ms);                                          \
    }

static inline void check_deletions_are_unlocked(void)
{
    for (const struct fake_writer *w = rig.net->writers; w; w = w->next)
        for (const struct remote_change *c = w->changes; c < w->changes + w->change_cnt; c++) {
            const struct fake_row *row = NULL;
            if (c->action == REMOTE_DELETE) row = fake_find(rig.net, FAKE_PACK, &c->bucket, c->pack);
            if (c->action == REMOTE_DELETE_VOLUME)
                row = fake_find(rig.net, FAKE_VOLUME, &c->bucket, c->volume);
            if (row && (row->pack.locked_ms || row->volume.locked_ms))
                fail_msg("a writer asks to delete locked data");
        }
}

/* A stripe counts as the copies that survive as many losses. */
static inline unsigned copies_at(struct observer *o, struct needed_place place)
{
    if (!place.volume) return fake_find(&o->net, FAKE_PACK, bucket_id(o->bucket), place.pack)->pack.copies;
    const struct volume_code code =
        fake_find(&o->net, FAKE_VOLUME, bucket_id(o->bucket), place.volume)->volume.code;
    return (unsigned)code.m + code.copies;
}

static inline void check_head(struct observer *o)
{
    struct bucket_needs *needs = bucket_needs_new(o->bucket);
    struct bucket_cursor *cursor = bucket_cursor_new(o->bucket);
    unsigned fewest = UINT8_MAX;
    int rc = DSDN_OK;
    while (!rc) {
        struct bucket_entry *entry = NULL;
        OBSERVE(rc, o, bucket_cursor_next(cursor, &entry, &o->error));
        if (!rc) rc = bucket_needs_add(needs, entry, &o->error);
        free(entry);
    }
    if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK;
    while (!rc) {
        struct needed_place place;
        OBSERVE(rc, o, bucket_needs_next(needs, &place, &o->error));
        if (!rc) fewest = MIN(fewest, copies_at(o, place));
    }
    if (rc != DSDN_E_NOT_FOUND) fail_msg("the head cannot be read: %s", o->error.message);
    if (fewest < rig.fewest_copies && fewest < bucket_copies(bucket_settings(o->bucket)))
        fail_msg("data went from %u copies to %u unasked", rig.fewest_copies, fewest);
    rig.fewest_copies = fewest;
    bucket_cursor_free(cursor);
    bucket_needs_free(needs);
}

static inline void check_bucket_invariants(void)
{
    const struct fake_net *net = rig.net;
    uint64_t changes = net->count.moves + net->count.deletes + net->count.volume_deletes;
    check_deletions_are_unlocked();
    if (rig.loses_data || changes == rig.checked_changes) return;
    rig.checked_changes = changes;
    struct observer o = {
        .net = {.protocol = net->protocol, .stamp = 1, .time_ms = net->time_ms, .state = net->state}};
    struct fake_writer *reader = fake_join(&o.net, rig.key.public_key);
    const struct space_options options = {.io = &dsdn_io_system,
                                          .remote = &reader->remote,
                                          .genesis = rig.sides[0].options.genesis,
                                          .key = &rig.key};
    int rc = space_open(&options, &o.space, &o.error);
    if (!rc) OBSERVE(rc, &o, space_find(o.space, rig_checked_bucket, &o.bucket, &o.error));
    if (rc && rc != DSDN_E_NOT_FOUND) fail_msg("the head cannot be opened: %s", o.error.message);
    if (!rc) check_head(&o);
    bucket_release(o.bucket);
    space_close(o.space);
    free(reader);
}

#endif
