/* export_source.c: decides what an export has and may have, and copies it into the stage. */
#include "products/storage/client/arweave/export.h"

#include "products/storage/client/folders/private.h"
#include "client/outgoing/upload.h"
#include "log/array.h"
#include "products/storage/formats/arweave/manifest.h"
#include "products/storage/files/secrets.h"
#include "net/server/file_headers.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct source {
    const char *name, *type, *encoding, *imported_tags; /* each may be NULL */
    uint64_t size;
};

/* ---- tags ---- */

static bool has_tag(struct dsdn_view tags, struct dsdn_view name)
{
    struct dsdn_view value;
    return arweave_tags_find(tags, name, &value);
}

static int add_default(struct dsdn_buffer *tags, const char *name, const char *value,
                       struct dsdn_error *error)
{
    if (!value || has_tag(arweave_tags_view(tags), arweave_view(name))) return DSDN_OK;
    return arweave_tags_add(tags, (struct arweave_tag){arweave_view(name), arweave_view(value)}, error);
}

/* Contracts on Arweave read tags as orders of the signer, so a stranger's are signed only on request. */
static int add_imported_tags(struct arweave_export *x, const struct source *source, struct dsdn_buffer *tags,
                             struct dsdn_error *error)
{
    uint8_t bytes[ARWEAVE_TAGS_MAX];
    struct dsdn_view rest = {bytes, 0};
    size_t own_len = tags->len;
    int rc = DSDN_OK;
    if (!arweave_decode(arweave_view(source->imported_tags), bytes, sizeof bytes, &rest.len))
        return x->keep_tags ? dsdn_fail(error, DSDN_E_MALFORMED,
                                        "the imported tags of a file are damaged; leave out --keep-tags")
                            : DSDN_OK;
    for (struct arweave_tag tag; !rc && arweave_tags_next(&rest, &tag);) {
        if (has_tag((struct dsdn_view){tags->bytes, own_len}, tag.name)) continue;
        if (x->keep_tags) {
            rc = arweave_tags_add(tags, tag, error);
        } else if (!x->has_warned_of_tags) {
            agent_warn(x->server->client,
                       "warning: tags from an import are left out; --keep-tags signs them with your wallet");
            x->has_warned_of_tags = true;
        }
    }
    return rc;
}

static int choose_tags(struct arweave_export *x, const struct source *source, struct dsdn_buffer *tags,
                       struct dsdn_error *error)
{
    const char *type = source->type && *source->type ? source->type : dsdn_http_type_of_name(source->name);
    int rc = x->tags.len ? dsdn_buffer_add(tags, x->tags.bytes, x->tags.len, error) : DSDN_OK;
    if (!rc) rc = add_default(tags, "Content-Type", type ? type : "application/octet-stream", error);
    if (!rc) rc = add_default(tags, "Content-Encoding", source->encoding, error);
    if (!rc) rc = add_imported_tags(x, source, tags, error);
    if (rc || arweave_tags_fit_transaction(tags)) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "the tags of %.200s exceed Arweave's limit of %d bytes",
                     source->name ? source->name : "the manifest", ARWEAVE_TRANSACTION_TAGS_MAX);
}

/* ---- guards ---- */

static int check_privacy(struct arweave_export *x, const char *name, bool is_public, struct dsdn_error *error)
{
    x->is_private = !is_public;
    if (is_public || x->allow_private) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "%.200s is private, and on Arweave anyone could read it for ever; --allow-private publishes it unencrypted",
        name);
}

/* A stored key has lost its mode, and a wallet may be wrapped in any text. */
static int check_not_key(const struct arweave_stage *stage, const struct arweave_file *file,
                            struct dsdn_error *error)
{
    if (!file->name || !dsdn_key_guard_is_on() || file->data.len > ARWEAVE_WALLET_FILE_MAX) return DSDN_OK;
    const struct dsdn_view text = {stage->chunk, (size_t)file->data.len};
    int rc = arweave_stage_read(stage, file->data, stage->chunk, error);
    if (rc) return rc;
    return dsdn_secret_in_copy(file->name, text) || dsdn_secret_has_web_key(text)
               ? dsdn_secret_refuse(file->name, error)
               : DSDN_OK;
}

static int read_stage(void *stage, uint64_t offset, void *bytes, size_t len)
{
    return arweave_stage_read(stage, (struct arweave_span){offset, len}, bytes, NULL);
}

/* `folder` is put before the names of the staged files. */
static int check_secrets(const struct arweave_export *x, const char *folder, struct dsdn_error *error)
{
    struct outgoing o;
    int rc = outgoing_upload_begin(&o, &x->server->client->options, x->allow_secrets, error);
    for (size_t i = 0; i < x->cnt && !rc; i++) {
        const struct arweave_span data = x->files[i].data;
        char name[2 * FOLDER_KEY_CAP];
        (void)snprintf(name, sizeof name, "%s%s", folder, x->files[i].name);
        const struct file_content content = {
            name, .fd = -1, .size = data.len, .at = data.at, .read = read_stage, .self = &x->server->stage};
        rc = outgoing_upload_file(&o, &(struct outgoing_upload){.name = name, .content = content}, error);
    }
    return outgoing_end(&o, rc, error);
}

/* ---- files ---- */

/* The data has been written at the end of the stage. */
static int add_staged(struct arweave_export *x, const struct source *source, struct dsdn_error *error)
{
    struct arweave_stage *stage = &x->server->stage;
    if (!ARRAY_ROOM(x->files, x->cnt, x->cap)) return arweave_no_memory(error);
    struct arweave_file *file = &x->files[x->cnt++];
    *file = (struct arweave_file){.name = source->name ? strdup(source->name) : NULL,
                                  .data = {stage->len, source->size}};
    stage->len += source->size;
    if (source->name && !file->name) return arweave_no_memory(error);
    int rc = check_not_key(stage, file, error);
    return rc ? rc : choose_tags(x, source, &file->tags, error);
}

struct copying {
    const struct arweave_stage *stage;
    struct dsdn_error error;
};

static int write_stage(void *self, const void *bytes, size_t len)
{
    struct copying *c = self;
    return dsdn_descriptor_write(c->stage->fd, (struct dsdn_view){bytes, len}, c->stage->directory,
                                 c->stage->waiter, &c->error);
}

int arweave_export_add_file(struct arweave_export *x, const char *file, const uint8_t *owner,
                            struct dsdn_error *error)
{
    struct dsdn_file_info info = {.struct_size = sizeof info};
    struct copying copying = {&x->server->stage, DSDN_ERROR_INIT};
    char object[65];
    const struct dsdn_get_options get = {
        .struct_size = sizeof get, .file = object, .owner = owner, .write = write_stage, .self = &copying};
    int rc = dsdn_stat_file(x->server->client, file, owner, &info, error);
    if (rc == DSDN_E_NOT_FOUND && access(file, F_OK) == 0)
        return dsdn_fail(error, rc, "%.200s is not stored in DSDN; upload it first", file);
    dsdn_hex_encode(info.object, sizeof info.object, object);
    if (!rc) rc = check_privacy(x, info.name, info.is_public, error);
    if (!rc) rc = arweave_stage_check_room(copying.stage, info.size, error);
    if (!rc) rc = dsdn_get_file(x->server->client, &get, NULL, error);
    if (copying.error.code) return client_fail(error, &copying.error);
    if (!rc) rc = add_staged(x, &(struct source){.name = info.name, .type = info.type, .size = info.size}, error);
    return rc ? rc : check_secrets(x, "", error);
}

/* ---- buckets ---- */

struct listing {
    struct arweave_export *export;
    struct folders *f;
    const struct folder_place *place;
    uint64_t file_cnt;
};

static const char *why_left_out(const struct listing *l, const struct folder_file *file,
                                const struct bucket_entry *entry)
{
    if (!S_ISREG(file->mode)) return "it is not a regular file";
    if (!l->place->is_folder) return NULL;
    if (folder_is_conflict_copy(entry) || strncmp(file->name, ".dsdn/", strlen(".dsdn/")) == 0)
        return "it is one of DSDN's own files";
    return folder_path_fault(file->name);
}

static int measure_entry(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                         struct dsdn_error *error)
{
    struct listing *l = self;
    if (why_left_out(l, file, entry)) return DSDN_OK;
    l->f->total += entry->size;
    if (++l->file_cnt <= ARWEAVE_PATHS_MAX) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the folder has more than %d files; export its subfolders",
                     ARWEAVE_PATHS_MAX);
}

static int add_entry(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                     struct dsdn_error *error)
{
    const struct listing *l = self;
    const char *why = why_left_out(l, file, entry);
    if (why && (!S_ISDIR(file->mode) || file->size)) folder_warn(l->f, file->name, "left out: %s", why);
    if (why) return DSDN_OK;
    const struct source source = {file->name, bucket_entry_attribute(entry, "content-type"),
                                  bucket_entry_attribute(entry, "content-encoding"),
                                  bucket_entry_attribute(entry, ARWEAVE_TAGS_ATTRIBUTE), entry->size};
    int rc = folder_fetch(l->f, l->place, entry, 0, entry->size, l->export->server->stage.fd, error);
    return rc ? rc : add_staged(l->export, &source, error);
}

int arweave_export_add_place(struct arweave_export *x, struct folders *f, const struct folder_place *place,
                             struct dsdn_error *error)
{
    struct listing listing = {x, f, place, 0};
    const struct dsdn_view tags = arweave_tags_view(&x->tags);
    if (place->is_folder &&
        (has_tag(tags, arweave_view("Content-Type")) || has_tag(tags, arweave_view("Content-Encoding"))))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--tag can set the content type or encoding of one file, but not of a folder");
    int rc = folder_check_exists(place, error);
    if (!rc) rc = check_privacy(x, place->name, folder_is_public(place), error);
    if (!rc) rc = folder_list(f, place, true, measure_entry, &listing, error);
    if (!rc) rc = arweave_stage_check_room(&x->server->stage, f->total, error);
    if (!rc) rc = folder_list(f, place, true, add_entry, &listing, error);
    if (!rc && !x->cnt) rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "there are no files to export");
    char folder[FOLDER_KEY_CAP];
    (void)snprintf(folder, sizeof folder, "%.*s", (int)(basename(place->key) - place->key), place->key);
    if (!rc) rc = check_secrets(x, folder, error);
    return rc || !place->is_folder ? rc
                                   : add_staged(x, &(struct source){.type = ARWEAVE_MANIFEST_TYPE}, error);
}
