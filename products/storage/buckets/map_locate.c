/* map_locate.c: finds a pack, loose or in a volume, and reads it.
 *
 * Each read looks at the current head, so a download survives the merging of its packs.  A reader who cannot
 * open that head uses the last map that it has. */
#include "products/storage/buckets/map_private.h"

#include <inttypes.h>

enum volume_presence map_volume_presence(const struct bucket *b, uint64_t volume)
{
    const struct bucket_remote *remote = b->space->options.remote;
    struct remote_volume row;
    if (!volume || !remote->volume(remote->self, &b->id, volume, &row) || row.deleted) return VOLUME_ABSENT;
    if (row.live >= volume_data_cnt(row.code)) return VOLUME_READABLE;
    return row.declared ? VOLUME_UNREADABLE : VOLUME_ABSENT;
}

/* The bucket whose map counts. */
static struct bucket *head_of(struct bucket *b)
{
    return b->head ? b->head : b;
}

/* The best place so far. */
struct search {
    struct bucket *bucket;
    uint64_t pack;
    struct pack_place place;
    enum volume_presence presence;
    int code; /* of a head or a map that could not be read */
    struct dsdn_error *error;
};

/* These three return true if the search is over. */
static bool try_place(struct search *s, struct pack_place place)
{
    enum volume_presence presence = map_volume_presence(s->bucket, place.volume);
    if (presence > s->presence) {
        s->place = place;
        s->presence = presence;
    }
    return s->presence == VOLUME_READABLE;
}

static bool try_map(struct search *s, const struct bucket_commit *commit)
{
    struct pack_place place;
    int rc = map_find(s->bucket, commit, s->pack, &place, s->code == DSDN_E_AGAIN ? NULL : s->error);
    if (rc && s->code != DSDN_E_AGAIN) s->code = rc;
    return rc ? rc == DSDN_E_AGAIN : try_place(s, place);
}

static bool try_loose(struct search *s)
{
    const struct bucket_remote *remote = s->bucket->space->options.remote;
    struct remote_pack row;
    /* A thief can declare a loose pack with any other id. */
    if (s->bucket->own_map && s->pack / BUCKET_SLOTS != bucket_root_pack(s->bucket->root) / BUCKET_SLOTS) return false;
    if (!remote->pack(remote->self, &s->bucket->id, s->pack, &row) || row.deleted) return false;
    if (row.live || !s->presence) {
        s->place = (struct pack_place){.len = row.size};
        s->presence = row.live ? VOLUME_READABLE : VOLUME_UNREADABLE;
    }
    return row.live != 0;
}

static void search(struct search *s)
{
    struct bucket *b = s->bucket, *head = head_of(b);
    if (!head->pinned) s->code = bucket_follow(head, s->error);
    if (s->code == DSDN_E_NOT_FOUND)
        s->code = dsdn_fail(s->error, DSDN_E_INCOMPLETE,
                            "pack %016" PRIx64
                            " has been moved or deleted, and the bucket is no longer shared with this key",
                            s->pack);
    if (try_place(s, moves_new_place(head, head->published, s->pack)) || try_map(s, &head->commit) ||
        try_loose(s))
        return;
    if (try_place(s, moves_next_place(head, s->pack))) return;
    if (head != b && s->code != DSDN_E_AGAIN) (void)try_map(s, &b->commit);
}

int bucket_locate(struct bucket *b, uint64_t pack, struct pack_place *place, struct dsdn_error *error)
{
    const struct remote_log log = space_log(b->space);
    struct located *recent = &b->located[pack % BUCKET_LOCATED_MAX];
    if (recent->place.len && recent->pack == pack && recent->stamp == log.stamp) {
        *place = recent->place;
        return DSDN_OK;
    }
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct search s = {.bucket = b, .pack = pack, .error = &why};
    search(&s);
    *place = s.place;
    if (s.presence == VOLUME_READABLE && !s.code) *recent = (struct located){pack, log.stamp, s.place};
    if (s.presence == VOLUME_READABLE || (s.presence && s.code != DSDN_E_AGAIN)) return DSDN_OK;
    if (s.code) return dsdn_fail(error, s.code, "%s", why.message);
    if (!log.live)
        return dsdn_fail(error, DSDN_E_IO,
                         "cannot find pack %016" PRIx64 " without the newest state of the log", pack);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "neither the disk nor the log has pack %016" PRIx64, pack);
}

bool bucket_pack_is_lost(struct bucket *b, uint64_t pack)
{
    struct search s = {.bucket = b, .pack = pack};
    search(&s);
    if (s.presence == VOLUME_READABLE || s.code == DSDN_E_AGAIN || s.code == DSDN_E_NO_MEMORY) return false;
    return s.code != DSDN_E_IO || !try_loose(&(struct search){.bucket = b, .pack = b->unread_map_pack});
}

bool bucket_pack_is_spooled(const struct bucket *b, uint64_t pack)
{
    return space_writes(b->space) && packs_place(b->space->packs, &b->id, pack) == PACKS_IN_SPOOL;
}

int bucket_pack_stored(struct bucket *b, uint64_t pack, struct dsdn_error *error)
{
    struct pack_place place;
    if (bucket_pack_is_spooled(b, pack)) return packs_stored(b->space->packs, &b->id, pack, error);
    int rc = bucket_locate(b, pack, &place, error);
    if (rc && !space_log(b->space).live)
        return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the newest state of the log");
    return rc;
}

int bucket_read(struct bucket *b, struct bucket_span span, uint32_t ahead, uint8_t *out,
                struct dsdn_error *error)
{
    struct packs *packs = b->space->packs;
    struct pack_place place;
    if (!span.len) return DSDN_OK;
    if ((!ahead || bucket_pack_is_spooled(b, span.pack)) && packs_read_local(packs, &b->id, span, out)) return DSDN_OK;
    int rc = bucket_locate(b, span.pack, &place, error);
    if (!rc) return packs_read_at(packs, &b->id, &place, span, ahead, out, error);
    if (rc == DSDN_E_INCOMPLETE && bucket_pack_is_spooled(b, span.pack))
        return packs_read(packs, &b->id, span, 0, out, error);
    return packs_read_local(packs, &b->id, span, out) ? DSDN_OK : rc;
}

void bucket_prefetch(struct bucket *b, struct bucket_span span)
{
    struct pack_place place = {0};
    if (bucket_pack_is_spooled(b, span.pack) || bucket_locate(b, span.pack, &place, NULL)) return;
    packs_prefetch_at(b->space->packs, &b->id, &place, span);
}
