/* send_entry.c: writes the entries of an upload.  Each file is one transaction of the spool, together with
 * the conflict copy of what it replaces, so an interrupted run keeps those that are done. */
#include "products/storage/client/folders/send.h"

#include "products/storage/client/folders/nodes.h"
#include "products/storage/client/folders/ownership.h"
#include "net/server/file_headers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* A failure of the space is not the file's. */
static int fatal(struct sending *s, int rc)
{
    s->f->stopped |= rc != DSDN_OK;
    return rc;
}

/* ---- content ---- */

int send_begin(struct sending *s, uint64_t size, struct bucket_upload **upload, struct dsdn_error *error)
{
    int rc;
    FOLDER_AWAIT(rc, s->f, error, bucket_upload_new(s->place->bucket, size, upload, error));
    return fatal(s, rc);
}

int send_feed(struct sending *s, struct bucket_upload *upload, const uint8_t *piece, size_t len,
              struct dsdn_error *error)
{
    int rc;
    bucket_upload_feed(upload, (struct dsdn_view){piece, len});
    FOLDER_AWAIT(rc, s->f, error, bucket_upload_drain(upload, error));
    s->f->done += len;
    return fatal(s, rc ? rc : folder_work(s->f, len, error));
}

int send_finish(struct sending *s, struct bucket_upload *upload, struct bucket_entry *entry,
                struct dsdn_error *error)
{
    int rc;
    FOLDER_AWAIT(rc, s->f, error, bucket_upload_finish(upload, entry, error));
    return fatal(s, rc);
}

int send_bytes(struct sending *s, struct folder_item *item, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct bucket_upload *upload = NULL;
    struct bucket_entry entry;
    int rc = send_begin(s, bytes.len, &upload, error);
    for (size_t at = 0; at < bytes.len && !rc; at += BUCKET_FEED_MAX)
        rc = send_feed(s, upload, bytes.bytes + at,
                       bytes.len - at < BUCKET_FEED_MAX ? bytes.len - at : BUCKET_FEED_MAX, error);
    if (!rc) rc = send_finish(s, upload, &entry, error);
    if (!rc) rc = send_entry(s, item, entry, error);
    if (upload) bucket_upload_free(upload);
    return rc;
}

/* ---- attributes ---- */

struct attributes {
    char time[FOLDER_VALUE_CAP], mode[FOLDER_VALUE_CAP], key_len[FOLDER_VALUE_CAP], node[FOLDER_VALUE_CAP];
    struct bucket_attribute items[BUCKET_ATTRIBUTES_MAX + 4];
    uint32_t cnt;
};

static void add(struct attributes *a, const char *name, const char *value)
{
    a->items[a->cnt++] = (struct bucket_attribute){name, value};
}

static void begin_attributes(struct attributes *a, const struct folder_file *file)
{
    a->cnt = 0;
    if (!file->has_mode) return;
    folder_time_format(file->time, a->time);
    (void)snprintf(a->mode, sizeof a->mode, "%u", folder_is_special(file->mode) ? S_IFREG | (file->mode & ALLPERMS) : file->mode);
    add(a, FOLDER_MTIME, a->time);
    add(a, FOLDER_MODE, a->mode);
}

static void describe(const struct folders *f, const struct folder_file *file, const char *key,
                     struct attributes *a)
{
    const char *type = f->options.type ? f->options.type : dsdn_http_type_of_name(key);
    begin_attributes(a, file);
    if (type && S_ISREG(file->mode)) add(a, "content-type", type);
    if (*f->machine) add(a, FOLDER_MACHINE, f->machine);
    if (!folder_is_utf8(file->name)) add(a, FOLDER_ESCAPED, "1");
    if (!folder_is_conflict_key(key)) return;
    (void)snprintf(a->key_len, sizeof a->key_len, "%zu", strlen(key));
    add(a, FOLDER_OWN_KEY, a->key_len);
}

/* *text is for free().  A file that has vanished since it was read is stored without its owner. */
static int add_ownership(const struct folders *f, const struct folder_item *item, struct attributes *a, char **text,
                         struct dsdn_error *error)
{
    *text = NULL;
    int rc = f->options.backup && item->tree ? folder_ownership_read(item, text, error) : DSDN_OK;
    if (*text) add(a, FOLDER_OWNERSHIP, *text);
    if (f->options.backup && folder_node_format(item, a->node)) add(a, FOLDER_NODE, a->node);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- transactions ---- */

static int transact(struct sending *s, const struct bucket_change *changes, uint32_t cnt, unsigned flags,
                    struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (!s->f->options.dry_run)
        FOLDER_AWAIT(rc, s->f, error, bucket_write(s->place->bucket, changes, cnt, flags, NULL, error));
    return fatal(s, rc);
}

static void warn_of_copy(const struct sending *s, const char *name, const char *whose, const char *key)
{
    folder_warn(s->f, name,
                "conflict: %s %s kept as " FOLDER_SCHEME "%s/%s; --force mirrors the folder without copies",
                whose, s->f->options.dry_run ? "would be" : "is", s->place->name, key);
}

static void warn_if_emptied(const struct sending *s, const char *key, uint64_t old_size, uint64_t size)
{
    enum { SHRINK_FACTOR = 100 };
    if (size >= SEND_STUB_SIZE || old_size <= size * SHRINK_FACTOR || (size && old_size < SEND_STUB_SIZE))
        return;
    folder_warn(s->f, key, "it is now %s; the %" PRIu64 " bytes that it had stay only in the bucket's history",
                size ? "almost empty" : "empty", old_size);
}

/* old: what the plan saw under the key, or NULL.  It does not see conflict copies. */
static int replace(struct sending *s, const struct bucket_entry *entry, const struct folder_item *old,
                   struct dsdn_error *error)
{
    struct bucket_change changes[2] = {
        {.entry = entry,
         .conditional = s->conditional && (old || !folder_is_conflict_key((const char *)entry->key.bytes))}};
    struct bucket_entry *copy = NULL;
    char key[FOLDER_KEY_CAP];
    if (old) changes[0].expected = (struct bucket_version){.origin = old->origin, .serial = old->serial};
    int rc = old && old->set_aside ? folder_entry(s->f, s->place, old->file.name, &copy, error) : DSDN_OK;
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    if (!copy) return transact(s, changes, 1, 0, error);
    folder_conflict_key(s->place, old->file.name, copy->md5, copy->size, key);
    copy->key = bucket_key_of(key);
    changes[1].entry = copy;
    rc = transact(s, changes, 2, 0, error);
    if (!rc) warn_of_copy(s, old->file.name, "the bucket's version", key);
    free(copy);
    return rc;
}

int send_entry(struct sending *s, struct folder_item *item, struct bucket_entry entry,
               struct dsdn_error *error)
{
    const struct folder_item *old = item->set_aside ? NULL : item->twin;
    struct attributes attributes;
    char key[FOLDER_KEY_CAP], *ownership;
    int rc = folder_key(s->place, item->file.name, key, error);
    if (rc) return rc;
    describe(s->f, &item->file, key, &attributes);
    if ((rc = add_ownership(s->f, item, &attributes, &ownership, error))) return rc;
    if (item->set_aside) folder_conflict_key(s->place, item->file.name, entry.md5, entry.size, key);
    entry.key = bucket_key_of(key);
    entry.time_ms = 0;
    entry.attributes = attributes.items;
    entry.attribute_cnt = attributes.cnt;
    rc = replace(s, &entry, old, error);
    free(ownership);
    if (rc) return rc;
    if (item->set_aside)
        warn_of_copy(s, item->file.name, "the bucket's version is newer and stays, and the local one", key);
    if (old && !old->set_aside) warn_if_emptied(s, key, old->file.size, entry.size);
    folder_report(s->f, FOLDER_UPLOAD, key, NULL, entry.size);
    item->content = folder_content_of(&entry);
    if (item->tree) folder_state_synced(&s->plan.state, item, &item->content, folder_stamp(&item->file));
    folder_state_trust(&s->plan.state, item->record, &item->file);
    return DSDN_OK;
}

/* It is dropped if another writer changes the key first. */
static int write_update(struct sending *s, const struct folder_item *item, struct bucket_entry entry,
                        struct dsdn_error *error)
{
    struct attributes attributes;
    char *ownership;
    begin_attributes(&attributes, &item->file);
    int rc = add_ownership(s->f, item, &attributes, &ownership, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < entry.attribute_cnt; i++)
        if (strcmp(entry.attributes[i].name, FOLDER_MTIME) != 0 &&
            strcmp(entry.attributes[i].name, FOLDER_OWNERSHIP) != 0 &&
            strcmp(entry.attributes[i].name, FOLDER_NODE) != 0 &&
            strcmp(entry.attributes[i].name, FOLDER_MODE) != 0)
            add(&attributes, entry.attributes[i].name, entry.attributes[i].value);
    entry.time_ms = 0;
    entry.attributes = attributes.items;
    entry.attribute_cnt = attributes.cnt;
    rc = transact(s, &(struct bucket_change){&entry, true, entry.version}, 1, BUCKET_NO_RESCUE, error);
    free(ownership);
    if (!rc) folder_report(s->f, FOLDER_UPDATE, (const char *)entry.key.bytes, NULL, entry.size);
    return rc;
}

int send_update(struct sending *s, const struct folder_item *item, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    int rc = folder_entry(s->f, s->place, item->file.name, &entry, error);
    if (rc) return rc;
    if (memcmp(entry->md5, item->twin->content.md5, FOLDER_MD5_LEN) !=
        0) /* our time must not vouch for other content */
        rc = dsdn_fail(error, DSDN_E_EXISTS, "another writer has just changed it");
    else
        rc = write_update(s, item, *entry, error);
    free(entry);
    return rc;
}

int send_deletion(struct sending *s, const struct folder_item *remote, struct dsdn_error *error)
{
    char key[FOLDER_KEY_CAP];
    int rc = folder_key(s->place, remote->file.name, key, error);
    if (!rc)
        rc = replace(s, &(struct bucket_entry){.key = bucket_key_of(key), .kind = BUCKET_DELETED}, remote,
                     error);
    if (rc) return rc;
    folder_report(s->f, FOLDER_DELETE, key, NULL, remote->file.size);
    folder_state_forget(&s->plan.state, remote->record);
    return folder_work(s->f, FOLDER_ITEM_WORK, error);
}
