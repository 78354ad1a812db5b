/* send.h: what the parts of an upload share. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_SEND_H
#define DSDN_STORAGE_CLIENT_FOLDERS_SEND_H

#include "products/storage/client/folders/plan.h"
#include "client/outgoing/upload.h"
#include "products/storage/buckets/stream.h"

enum { SEND_STUB_SIZE = 4096 }; /* a dump that has failed after its header is smaller */

struct sending {
    struct folders *f;
    struct folder_place *place;
    bool is_public;
    struct folder_tree *trees; /* one for each source */
    uint32_t tree_cnt;
    struct folder_items local, remote;
    struct folder_plan plan;
    bool conditional; /* a write holds only if its key is still as the plan saw it */
    bool vanished;    /* a file has, since the scan */
    struct bucket_entry **reused; /* for each local item of a backup: an entry with its content, or NULL */
    uint8_t *piece;   /* BUCKET_FEED_MAX bytes, and as many for what a public stream reads ahead */
    struct outgoing outgoing; /* of a public upload */
};

/* ---- send.c ---- */

/* send_sources is folder_send.  If `scanned` is set, it takes the items of the only source from there. */
int send_sources(struct folders *f, const struct folder_source *sources, uint32_t cnt, struct folder_items *scanned, struct folder_place *place,
                 const struct folder_bucket *want, struct dsdn_error *error);

/* ---- send_entry.c: writes to the bucket ---- */

int send_begin(struct sending *s, uint64_t size, struct bucket_upload **upload, struct dsdn_error *error);
int send_feed(struct sending *s, struct bucket_upload *upload, const uint8_t *piece, size_t len,
              struct dsdn_error *error);
int send_finish(struct sending *s, struct bucket_upload *upload, struct bucket_entry *entry,
                struct dsdn_error *error);
/* send_entry gives uploaded content the item's name and attributes.  A dry run needs only its size and MD5.
 */
int send_entry(struct sending *s, struct folder_item *item, struct bucket_entry entry,
               struct dsdn_error *error);
/* send_bytes does all of the above. */
int send_bytes(struct sending *s, struct folder_item *item, struct dsdn_view bytes, struct dsdn_error *error);
/* send_update changes only time and mode. */
int send_update(struct sending *s, const struct folder_item *item, struct dsdn_error *error);
int send_deletion(struct sending *s, const struct folder_item *remote, struct dsdn_error *error);

/* ---- send_file.c ---- */

/* send_item uploads or updates a local item, and reports a failure that concerns only that one. */
int send_item(struct sending *s, struct folder_item *item, struct dsdn_error *error);

/* ---- send_secrets.c ---- */

/* Of all files that the plan copies. */
int send_check_secrets(struct sending *s, struct dsdn_error *error);
/* Of one that has changed since. */
int send_check_again(struct sending *s, const struct folder_item *item, struct file_content content, struct dsdn_error *error);

/* ---- send_reuse.c ---- */

int send_plan_reuse(struct sending *s, struct dsdn_error *error);
bool send_can_reuse(const struct sending *s, const struct folder_item *item);
int send_reused(struct sending *s, struct folder_item *item, struct dsdn_error *error);
void send_free_reused(struct sending *s);

/* ---- send_stream.c ---- */

/* send_is_stream: only reading the source to its end tells what it holds. */
bool send_is_stream(const struct folder_source *source);
int send_stream(struct sending *s, const struct folder_source *source, const struct folder_bucket *want,
                struct dsdn_error *error);
/* send_check_name warns if a name clashes with a file or a folder in the bucket. */
int send_check_name(struct sending *s, const char *name, struct dsdn_error *error);

#endif
