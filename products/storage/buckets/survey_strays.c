/* survey_strays.c: finds the volumes that hold bytes outside the packs that the map places in them.
 *
 * A pack that has moved to another volume leaves its bytes behind, which a purge has to remove.  If it is small, the map
 * cannot tell them from padding.  Padding is zeros, so it is read. */
#include "products/storage/buckets/upkeep_private.h"

#include "log/chunk_tree.h"

#include <sodium.h>
#include <stdlib.h>

struct strays {
    size_t volume;
    uint32_t gap; /* before this member, or at the end */
    bool fetches;
    struct remote_fetch fetch;
    uint8_t bytes[VOLUME_PIECES_MAX * DSDN_LEAF_BYTES];
};

static int check_gap(struct bucket *b, struct strays *s, struct surveyed_volume *w, struct dsdn_error *error)
{
    const struct bucket_remote *remote = b->space->options.remote;
    bool last = s->gap == w->member_cnt;
    uint64_t from = s->gap ? w->members[s->gap - 1]->offset + w->members[s->gap - 1]->size : 0;
    uint64_t to = last ? w->size : w->members[s->gap]->offset;
    uint64_t padded = last ? volume_chunk_size(w->code, from) * volume_data_cnt(w->code) : volume_place(from, w->members[s->gap]->size);
    w->has_strays = to != padded;
    if (w->has_strays || from == to) return DSDN_OK;
    if (!s->fetches) {
        s->fetch = (struct remote_fetch){.bucket = b->id, .volume = w->id, .offset = from, .len = (uint32_t)(to - from), .bytes = s->bytes, .code = DSDN_E_AGAIN};
        remote->fetch(remote->self, &s->fetch);
        b->space->upkeep_work++;
    }
    s->fetches = s->fetch.code == DSDN_E_AGAIN;
    if (s->fetches) return dsdn_fail(error, DSDN_E_AGAIN, "reading the padding of the volumes");
    w->has_strays = s->fetch.code || !sodium_is_zero(s->bytes, s->fetch.len);
    return DSDN_OK;
}

int survey_find_strays(struct bucket_survey *v, struct dsdn_error *error)
{
    if (!v->strays && !(v->strays = calloc(1, sizeof *v->strays))) return merge_fail_memory(error);
    for (struct strays *s = v->strays; s->volume < v->volume_cnt; s->volume++, s->gap = 0) {
        struct surveyed_volume *w = &v->volumes[s->volume];
        for (; !w->deleted && !w->locked && !w->has_strays && s->gap <= w->member_cnt; s->gap++) {
            int rc = check_gap(v->bucket, s, w, error);
            if (rc) return rc;
        }
    }
    return DSDN_OK;
}

void survey_strays_free(struct bucket_survey *v)
{
    const struct bucket_remote *remote = v->bucket->space->options.remote;
    if (v->strays && v->strays->fetch.code == DSDN_E_AGAIN) remote->cancel_fetch(remote->self, &v->strays->fetch);
    free(v->strays);
}
