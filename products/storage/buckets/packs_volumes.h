/* packs_volumes.h: packs that are, or will be, in volumes.
 *
 * A sealed pack first waits.  Once enough of a group wait, they begin a volume, which later ones
 * fill.  It is closed when it is full, or when somebody needs one of its packs to be stored.  The caller then
 * records its places, and it is declared once that record is durable.  Its packs share its state. */
#ifndef DSDN_STORAGE_BUCKETS_PACKS_VOLUMES_H
#define DSDN_STORAGE_BUCKETS_PACKS_VOLUMES_H

#include "products/storage/buckets/packs.h"
#include "products/storage/buckets/volume.h"

/* ---- reading ---- */

/* As packs_read and packs_prefetch.  What is missing is fetched from this place. */
int packs_read_at(struct packs *packs, const struct bucket_id *bucket, const struct pack_place *place,
                  struct bucket_span span, uint32_t ahead, uint8_t *out, struct dsdn_error *error);
void packs_prefetch_at(struct packs *packs, const struct bucket_id *bucket, const struct pack_place *place,
                       struct bucket_span span);
/* True if the span could be read without the log and the nodes. */
bool packs_read_local(struct packs *packs, const struct bucket_id *bucket, struct bucket_span span,
                      uint8_t *out);

/* ---- waiting packs ---- */

/* After this call, sealed packs wait.  Otherwise each is sent loose at once. */
void packs_use_volumes(struct packs *packs);
/* Of sealed packs that wait or fill a volume.  bucket NULL: of all. */
uint64_t packs_waiting_bytes(const struct packs *packs, const struct bucket_id *bucket);
/* True if the pack is open, waits, or fills a volume. */
bool packs_is_waiting(const struct packs *packs, const struct bucket_id *bucket, uint64_t id);
/* packs_keep_loose keeps a pack that is open or waits out of volumes; with id 0, all of the bucket's that
 * wait. */
void packs_keep_loose(struct packs *packs, const struct bucket_id *bucket, uint64_t id);
/* packs_need_all marks the bucket's packs as needed, as packs_stored does for one. */
void packs_need_all(struct packs *packs, const struct bucket_id *bucket, bool also_open);

struct packs_filling {
    bool has_news, has_needs; /* for packs_fill and for packs_send_needed */
    bool is_sending;          /* a closed volume is not stored yet */
    bool has_most;            /* no bucket has more waiting bytes */
    uint64_t idle_ms;         /* since the last append */
    uint64_t filled_bytes;    /* of the volumes that have become full since the start */
};
struct packs_filling packs_filling(const struct packs *packs, const struct bucket_id *bucket);

/* packs_fill adds waiting packs to volumes. */
int packs_fill(struct packs *packs, const struct bucket_id *bucket, const struct volume_policy *policy,
               uint8_t enc, struct dsdn_error *error);
/* packs_send_needed does so too, and ends the wait of the needed ones: in a volume, or loose if they are few.
 */
int packs_send_needed(struct packs *packs, const struct bucket_id *bucket, const struct volume_policy *policy,
                      uint8_t enc, struct dsdn_error *error);

/* ---- closed volumes ---- */

struct placed_pack {
    uint64_t id;
    struct pack_place place;
};

struct packs_volume {
    struct volume_code code;
    const struct placed_pack *packs; /* in the order of their offsets */
    uint32_t cnt;                    /* at least 1 */
    uint64_t serial;                 /* of the transaction with its places */
};

/* packs_record_volumes calls `record`, which sets `serial`, for each newly closed volume. */
int packs_record_volumes(struct packs *packs, const struct bucket_id *bucket,
                         int (*record)(void *self, struct packs_volume *volume, struct dsdn_error *error),
                         void *self, struct dsdn_error *error);
/* packs_adopt_volume gives packs of an earlier run their places.  Only a whole volume can be sent again.  The
 * packs of another are stored loose if the log loses it. */
int packs_adopt_volume(struct packs *packs, const struct bucket_id *bucket, const struct packs_volume *volume,
                       bool is_whole, uint8_t enc, struct dsdn_error *error);
/* packs_undeclared_volumes lists those to declare now, among the ones that are recorded up to this serial. */
uint32_t packs_undeclared_volumes(struct packs *packs, const struct bucket_id *bucket, uint64_t durable,
                                  struct remote_change *changes, uint32_t cap);

/* False: the pack is not in a closed volume of the spool. */
bool packs_volume_place(const struct packs *packs, const struct bucket_id *bucket, uint64_t id,
                        struct pack_place *place);
/* One of the volume's packs in the spool, or 0. */
uint64_t packs_volume_member(const struct packs *packs, const struct bucket_id *bucket, uint64_t volume);

/* packs_note_settled releases the stored packs of earlier runs, loose or in volumes, that were declared before this time. */
void packs_note_settled(struct packs *packs, const struct bucket_id *bucket, uint64_t before_ms);

/* True if writers should wait for volumes that are being sent.  Room comes back a volume at a time, so a
 * spool that ran full would refuse all writes for minutes. */
bool packs_is_ahead(const struct packs *packs, uint64_t spool_max);
/* Rises while volumes are hashed, sent or copied. */
uint64_t packs_volume_work(const struct packs *packs);

#endif
