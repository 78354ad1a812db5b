#include "products/storage/client/folders/transplant.h"

#include "products/storage/client/folders/private.h"
#include "products/storage/buckets/lock.h"
#include "products/storage/buckets/span_copy.h"
#include "products/storage/buckets/versions.h"

#include <stdlib.h>

struct transplant {
    struct folders *f;
    const struct folder_place *from, *to;
    uint64_t files;
};

/* *same: an earlier run has copied it. */
static int check_target(const struct transplant *t, const char *name, const struct bucket_entry *entry,
                        bool *same, struct dsdn_error *error)
{
    struct bucket_entry *there = NULL;
    int rc = t->to->bucket ? folder_entry(t->f, t->to, name, &there, error) : DSDN_E_NOT_FOUND;
    *same = !rc && there->size == entry->size && !memcmp(there->md5, entry->md5, sizeof entry->md5);
    free(there);
    if (rc) return rc == DSDN_E_NOT_FOUND || rc == DSDN_E_TOO_LARGE ? DSDN_OK : rc;
    if (*same || t->f->options.replaces) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS, "files in bucket %s would be replaced, such as %.100s",
                     t->to->name, name);
}

static int measure(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                   struct dsdn_error *error)
{
    struct transplant *t = self;
    bool same;
    int rc = check_target(t, file->name, entry, &same, error);
    t->files += !same;
    t->f->total += same ? 0 : entry->size;
    return rc;
}

static int copy_spans(const struct transplant *t, struct bucket_entry *e, struct dsdn_error *error)
{
    struct version_lock lock = {0};
    struct span_copy copy = {0};
    int rc = DSDN_OK;
    (void)lock_apply_default(t->to->bucket, &lock);
    for (uint32_t i = 0; !rc && i < e->extent_cnt; i++)
        for (uint32_t j = 0; !rc && j < e->extents[i].span_cnt; j++) {
            struct bucket_span *span = (struct bucket_span *)&e->extents[i].spans[j];
            FOLDER_AWAIT(
                rc, t->f, error,
                span_copy_step(&copy, t->from->bucket, t->to->bucket, lock_group(&lock), span, error));
            if (!rc) rc = folder_work(t->f, span->len, error);
        }
    free(copy.buffer);
    return rc;
}

static void drop_version(struct bucket_entry *e)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < e->attribute_cnt; i++)
        if (!version_owns_attribute(e->attributes[i].name))
            ((struct bucket_attribute *)e->attributes)[cnt++] = e->attributes[i];
    e->attribute_cnt = cnt;
    e->time_ms = 0;
}

static int copy_entry(const struct transplant *t, const char *name, struct dsdn_error *error)
{
    char key[FOLDER_KEY_CAP];
    struct bucket_entry *e;
    int rc = folder_key(t->to, name, key, error);
    if (rc || (rc = folder_entry(t->f, t->from, name, &e, error))) return rc;
    e->key = bucket_key_of(key);
    drop_version(e);
    rc = copy_spans(t, e, error);
    if (!rc)
        FOLDER_AWAIT(rc, t->f, error,
                     bucket_write(t->to->bucket, &(struct bucket_change){.entry = e}, 1, 0, NULL, error));
    if (!rc) folder_report(t->f, FOLDER_UPLOAD, name, NULL, e->size);
    t->f->done += e->size;
    free(e);
    return rc;
}

static int copy(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                struct dsdn_error *error)
{
    const struct transplant *t = self;
    bool same;
    int rc = *file->name ? check_target(t, file->name, entry, &same, error) : DSDN_OK;
    if (rc || !*file->name) return rc;
    t->f->totals.unchanged += same;
    return same ? DSDN_OK : folder_excuse(t->f, file->name, copy_entry(t, file->name, error), error);
}

int folder_transplant(struct folders *f, const struct folder_place *from, struct folder_place *to,
                      const struct folder_bucket *bucket, struct dsdn_error *error)
{
    struct transplant t = {f, from, to, 0};
    f->sending = true;
    int rc = folder_check_bucket(f, to, bucket, NULL, error);
    if (!rc) rc = folder_list(f, from, true, measure, &t, error);
    if (!rc) rc = folder_prepare_bucket(f, to, bucket, NULL, f->total, t.files, error);
    return rc ? rc : folder_list(f, from, true, copy, &t, error);
}
