/* map_private.h: what the files behind map.h and fill.h share with the rest of a space.
 *
 *     map.c          the runs of a map                    fill.c          closes and records new volumes
 *     map_moves.c    transactions that change it          fill_resume.c   the volumes of earlier runs
 *     map_build.c    the map of the next commit
 *     map_locate.c   finds and reads a pack */
#ifndef DSDN_STORAGE_BUCKETS_MAP_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_MAP_PRIVATE_H

#include "products/storage/buckets/fill.h"
#include "products/storage/buckets/map.h"
#include "products/storage/buckets/packs_volumes.h"
#include "products/storage/buckets/private.h"

enum { MAP_KEY_LEN = 8, MAP_PLACE_LEN = 24, MAP_VALUE_LEN = 1 + MAP_PLACE_LEN };

static inline int map_no_memory(struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the map of a bucket");
    return DSDN_E_NO_MEMORY;
}

/* ---- map.c ---- */

void map_place_encode(const struct pack_place *place, uint8_t out[MAP_PLACE_LEN]);
/* False: it is neither a place nor all zeros. */
bool map_place_decode(const uint8_t bytes[MAP_PLACE_LEN], struct pack_place *place);
/* A removal has volume 0.  MALFORMED. */
int map_entry_decode(struct dsdn_view key, struct dsdn_view value, struct map_entry *entry,
                     struct dsdn_error *error);
struct run_source map_source(struct bucket *b);
/* As run_cursor_peek.  It also gives removals. */
int map_cursor_peek(struct run_cursor *cursor, struct map_entry *entry, struct dsdn_error *error);

/* ---- map_moves.c ---- */

enum moves_kind { MOVES_PLAIN, MOVES_REWRITE, MOVES_NEW_VOLUME };

bool moves_valid(struct dsdn_view moves);
enum moves_kind moves_kind(const struct transaction *t);
struct volume_code moves_code(const struct transaction *t);
uint32_t moves_cnt(const struct transaction *t);
struct map_move moves_at(const struct transaction *t, uint32_t index);
/* For packs_record_volumes. */
int moves_record_volume(void *bucket, struct packs_volume *volume, struct dsdn_error *error);
/* The place that the latest transaction after this serial gives a pack in a new volume, or zeros. */
struct pack_place moves_new_place(const struct bucket *b, uint64_t after, uint64_t pack);
/* The place to which an unpublished call of map_write moves it, or zeros. */
struct pack_place moves_next_place(const struct bucket *b, uint64_t pack);

/* ---- map_locate.c ---- */

enum volume_presence { VOLUME_ABSENT, VOLUME_UNREADABLE, VOLUME_READABLE };
enum volume_presence map_volume_presence(const struct bucket *b, uint64_t volume);
/* True if waiting for nodes cannot help: no node has the pack, or the map that leads to it. */
bool bucket_pack_is_lost(struct bucket *b, uint64_t pack);
bool bucket_pack_is_spooled(const struct bucket *b, uint64_t pack);

/* ---- map_build.c; each call does a bounded amount of work, and is repeated until it sets *done ---- */

enum map_rewrite { MAP_KEEP, MAP_REWRITE, MAP_DROP };

/* map_build_need notes that the attempt needs a pack.  INCOMPLETE: it is gone. */
int map_build_need(struct bucket *b, uint64_t pack, struct dsdn_error *error);
/* map_build_plan judges the moves of the attempt, whose transactions have been judged.  It may add
 * transactions of new volumes to the attempt. */
int map_build_plan(struct bucket *b, enum map_rewrite rewrite, bool *done, struct dsdn_error *error);
/* After the plan: whether it will write blocks. */
bool map_build_writes(const struct attempt *a);
int map_build_write(struct bucket *b, const struct run_sink *sink, bool *done, struct dsdn_error *error);
/* False: a volume that the attempt adds to the map has been lost, so it has to be built again. */
bool map_build_holds(const struct bucket *b);
void map_build_free(struct map_builder *m);

/* ---- fill.c ---- */

/* fill_open is called once the space has its journal and its packs. */
int fill_open(struct space *s, struct dsdn_error *error);
/* fill_size_spool adapts a spool of the default size to the free space on its disk. */
void fill_size_spool(struct space *s);
int fill_step(struct bucket *b, struct dsdn_error *error);
int fill_send_needed(struct bucket *b, struct dsdn_error *error);

/* What a commit that nobody waits for should do. */
enum fill_advice {
    FILL_USUAL, /* no volume is worth waiting for */
    FILL_WAIT,
    FILL_COMMIT,
};
/* With FILL_COMMIT, it may lower *limit, the serial of the last transaction to include. */
enum fill_advice fill_advise(struct bucket *b, uint64_t *limit);
/* The longest time for which a write waits for its volume to fill. */
uint64_t fill_wait_ms(const struct space *s);

/* ---- fill_resume.c ---- */

/* fill_resume takes the packs that belong to volumes out of b->leftovers. */
int fill_resume(struct bucket *b, struct dsdn_error *error);
/* fill_show_volumes tells the packs of a read-only space which of them are in volumes. */
int fill_show_volumes(struct bucket *b, struct dsdn_error *error);

#endif
