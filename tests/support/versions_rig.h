/* versions_rig.h: versions and restores on the network of space_rig.h.  Static functions only. */
#ifndef DSDN_TESTS_VERSIONS_RIG_H
#define DSDN_TESTS_VERSIONS_RIG_H

#include "products/storage/buckets/deleted.h"
#include "products/storage/buckets/versions.h"
#include "tests/support/space_rig.h"

enum { RIG_TEXT_CAP = 64 };

static inline void rig_set_versioning(struct side *s, enum bucket_versioning state)
{
    const struct bucket_settings settings = {.features.versioning = (uint8_t)state};
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_VERSIONING, &settings, NULL, &rig.error));
}

/* The first machine, with a published bucket. */
static inline struct side *side_start_with(enum bucket_versioning state)
{
    struct side *s = side_start(0);
    if (state) rig_set_versioning(s, state);
    side_flush(s);
    return s;
}

/* "-" for a marker.  Valid until the next call. */
static inline const char *rig_content(struct bucket *b, const struct bucket_entry *e)
{
    static char text[RIG_TEXT_CAP];
    struct bucket_download *d;
    struct dsdn_view bytes;
    size_t len = 0;
    if (version_is_marker(e)) return "-";
    assert_true(e->size < sizeof text);
    RIG_OK(bucket_download_new(b, e, 0, e->size, &d, &rig.error));
    do {
        RIG_OK(bucket_download_read(d, &bytes, &rig.error));
        if (bytes.len) memcpy(text + len, bytes.bytes, bytes.len);
        len += bytes.len;
    } while (bytes.len);
    text[len] = 0;
    bucket_download_free(d);
    return text;
}

/* NULL: the end. */
static inline struct bucket_entry *rig_next_version(struct version_cursor *cursor)
{
    struct bucket_entry *e;
    int rc;
    RIG_AWAIT(rc, version_cursor_next(cursor, &e, &rig.error));
    if (rc != DSDN_E_NOT_FOUND) RIG_OK(rc);
    return e;
}

static inline struct version_id rig_latest_id(struct bucket *b, const char *key)
{
    struct bucket_entry *e;
    RIG_OK(version_get(b, bucket_key_of(key), NULL, &e, &rig.error));
    const struct version_id id = version_id_of(e);
    free(e);
    return id;
}

/* Returns why the edit was refused.  With `attributes` it is a change, and otherwise a removal. */
static inline int rig_edit_version(struct bucket *b, const char *key, struct version_id id,
                                   const struct bucket_attribute *attributes, uint32_t cnt)
{
    const struct bucket_entry e = {.key = bucket_key_of(key), .attributes = attributes, .attribute_cnt = cnt};
    struct version_edit edit = {
        .action = attributes ? VERSION_CHANGE : VERSION_REMOVE, .change.entry = &e, .id = id};
    RIG_OK(versions_edit(b, &edit, 1, 0, NULL, &rig.error));
    return edit.refused;
}

/* Publishes all writes, and gives a request that would bring that state back. */
static inline struct restore_request side_remember(struct side *s, enum restore_mode mode)
{
    struct restore_request request = {.mode = mode};
    struct space_status status;
    side_flush(s);
    space_status(s->space, s->bucket, &status);
    memcpy(request.root, status.root, 32);
    return request;
}

static inline void side_restore(struct side *s, const struct restore_request *request)
{
    RIG_OK(bucket_restore(s->bucket, request, 0, NULL, &rig.error));
    side_flush(s);
}

static inline void side_restart(struct side *s)
{
    RIG_OK(space_reached(s->space, NULL, space_serial(s->space), BUCKET_SPOOL, &rig.error));
    side_stop(s);
    side_start((int)(s - rig.sides));
}

#endif
