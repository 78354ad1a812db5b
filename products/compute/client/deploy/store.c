#include "products/compute/client/deploy/store.h"

#include "products/storage/client/folders/address.h"
#include "products/storage/client/folders/meter.h"
#include "log/array.h"
#include "net/http.h"
#include "net/url.h"
#include "roles/storage/chunk.h"
#include "products/storage/buckets/stream.h"
#include "products/storage/gateway/label.h"

#include <openssl/evp.h>
#include <stdlib.h>

enum { PIECE = 64 << 10, TURN_BYTES = 1 << 20, TURN_FILES = 64 };

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a deployment");
}

static void drop_changes(struct store *s)
{
    while (s->change_cnt) free((void *)s->changes[--s->change_cnt].entry);
}

int store_open(struct store *s, struct dsdn *client, const struct deploy_options *options, bool writes, struct dsdn_error *error)
{
    *s = (struct store){.client = client, .options = options};
    const struct client_space_options how = {.number = options->space, .writes = writes, .days = options->days};
    return client_space_open(client, &how, &s->space, error);
}

int store_close(struct store *s, int rc)
{
    drop_changes(s);
    free(s->changes);
    if (s->bucket) bucket_release(s->bucket);
    client_space_close(s->space);
    *s = (struct store){.client = NULL};
    return rc;
}

/* ---- finding ---- */

static int not_deployed(const char *name, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no deployment named \"%.80s\"; `dsdn status` lists yours", name);
}

int store_select(struct store *s, const char *name, struct dsdn_error *error)
{
    const struct bucket_remote *remote = remote_calls(s->space->remote);
    bool writes = s->space->options.writes;
    struct remote_head head;
    struct bucket_id id;
    int rc;
    if (s->bucket) bucket_release(s->bucket);
    s->bucket = NULL;
    if (bucket_name_check(name, NULL)) return not_deployed(name, error);
    bucket_id_of(&s->space->key, name, &id);
    if (!writes && !remote->head(remote->self, &id, &head)) return not_deployed(name, error);
    CLIENT_SPACE_AWAIT(rc, s->space, error, space_visit(s->space->space, &id, writes ? NULL : head.root, &s->bucket, error));
    return rc == DSDN_E_NOT_FOUND ? not_deployed(name, error) : rc;
}

int store_site_url(const char *gateway, const uint8_t site[32], char url[DEPLOY_URL_CAP], struct dsdn_error *error)
{
    char label[SITE_LABEL_LEN + 1], name[SITE_HOST_CAP];
    struct dsdn_url parts;
    if (!gateway) gateway = DEPLOY_GATEWAY;
    const bool is_origin = !dsdn_http_check(gateway, NULL) && dsdn_url_parse(gateway, &parts) && dsdn_url_is_origin(&parts);
    const bool is_local = is_origin && (strcmp(parts.host, "[::1]") == 0 || strcmp(parts.host, "127.0.0.1") == 0);
    if (!is_origin || !site_host_parse(is_local ? "localhost" : parts.host, name) || !name[strspn(name, "0123456789.")])
        return dsdn_fail(error, DSDN_E_USAGE, "the gateway's URL must have the domain of its sites and no path, such as https://example.net, not \"%.100s\"", gateway);
    site_label(site, label);
    (void)snprintf(url, DEPLOY_URL_CAP, "%.5s://%s.%s%.6s/", parts.scheme, label, name, parts.port);
    return DSDN_OK;
}

int store_locate(const struct store *s, struct deployment *d, struct dsdn_error *error)
{
    const struct bucket_id *id = bucket_id(s->bucket);
    memcpy(d->name, bucket_settings(s->bucket)->name, sizeof d->name);
    dsdn_object_key(id->owner, id->head, d->id);
    return d->spec.site && !d->spec.encrypted ? store_site_url(s->options->gateway, d->id, d->url, error) : DSDN_OK;
}

int store_record(struct store *s, struct bucket *bucket, struct deployment *d, struct dsdn_error *error)
{
    const struct bucket_settings *settings = bucket_settings(s->bucket);
    char path[sizeof FOLDER_SCHEME + BUCKET_NAME_MAX + sizeof DEPLOY_RECORD];
    bool encrypted = settings->enc != 0;
    uint8_t *text;
    size_t len;
    (void)snprintf(path, sizeof path, FOLDER_SCHEME "%s/" DEPLOY_RECORD, settings->name);
    int rc = store_read(s, bucket, DEPLOY_RECORD, DEPLOY_RECORD_MAX, &text, &len, error);
    if (rc == DSDN_E_NOT_FOUND) return not_deployed(bucket_settings(s->bucket)->name, error);
    if (!rc) rc = record_read(text, len, d, error);
    /* A record that was copied into a private bucket must not send its program to nodes. */
    if (!rc && d->spec.encrypted != encrypted) rc = dsdn_fail(error, DSDN_E_MALFORMED, "the record's visibility is not that of its bucket");
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(text);
    return rc ? rc : store_locate(s, d, error);
}

int store_find(struct store *s, struct dsdn *client, const struct deploy_options *options, bool writes, struct deployment *d, struct dsdn_error *error)
{
    char name[DEPLOY_NAME_CAP];
    *s = (struct store){.client = NULL};
    if (!options->name) return dsdn_fail(error, DSDN_E_USAGE, "the name of the deployment is missing");
    /* The name of the project's folder also works where it had to be changed. */
    bool is_folder = bucket_name_check(options->name, NULL) && !folder_bucket_name(options->name, name, NULL);
    int rc = store_open(s, client, options, writes, error);
    if (!rc && (rc = store_select(s, is_folder ? name : options->name, error)) == DSDN_E_NOT_FOUND) return not_deployed(options->name, error);
    return rc ? rc : store_record(s, s->bucket, d, error);
}

/* ---- reading ---- */

static int download(struct store *s, struct bucket *bucket, const struct bucket_entry *entry, uint8_t *bytes, struct dsdn_error *error)
{
    struct bucket_download *d = NULL;
    struct dsdn_view piece = {NULL, 0};
    int rc = bucket_download_new(bucket, entry, 0, entry->size, &d, error);
    for (uint64_t at = 0; at < entry->size && !rc; at += piece.len) {
        CLIENT_SPACE_AWAIT(rc, s->space, error, bucket_download_read(d, &piece, error));
        if (!rc) memcpy(bytes + at, piece.bytes, piece.len);
    }
    bucket_download_free(d);
    return rc;
}

int store_read(struct store *s, struct bucket *bucket, const char *key, size_t max, uint8_t **bytes, size_t *len, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    int rc;
    *bytes = NULL;
    *len = 0;
    CLIENT_SPACE_AWAIT(rc, s->space, error, bucket_get(bucket, bucket_key_of(key), &entry, error));
    if (rc) return rc;
    uint8_t *content = entry->size <= max ? calloc((size_t)entry->size + 1, 1) : NULL;
    if (content)
        rc = download(s, bucket, entry, content, error);
    else
        rc = entry->size > max ? dsdn_fail(error, DSDN_E_TOO_LARGE, "%s has more than %zu bytes", key, max) : no_memory(error);
    if (rc) {
        free(content);
    } else {
        *bytes = content;
        *len = (size_t)entry->size;
    }
    free(entry);
    return rc;
}

bool store_has(struct store *s, const char *key)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct bucket_entry *entry = NULL;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s->space, &error, bucket_get(s->bucket, bucket_key_of(key), &entry, &error));
    if (!rc) free(entry);
    return rc != DSDN_E_NOT_FOUND;
}

int store_next(struct store *s, struct bucket_cursor *cursor, struct bucket_entry **entry, struct dsdn_error *error)
{
    int rc;
    *entry = NULL;
    if (!cursor) return no_memory(error);
    CLIENT_SPACE_AWAIT(rc, s->space, error, bucket_cursor_next(cursor, entry, error));
    if (!rc && (*entry)->key.bytes[0] != BUCKET_INTERNAL) return DSDN_OK;
    if (!rc) free(*entry);
    *entry = NULL;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- changes ---- */

static int read_piece(struct store *s, const struct store_content *c, uint64_t at, uint8_t buffer[PIECE], struct dsdn_view *piece, struct dsdn_error *error)
{
    size_t len = c->size - at < PIECE ? (size_t)(c->size - at) : PIECE;
    *piece = (struct dsdn_view){c->fd < 0 ? c->bytes + at : buffer, len};
    int rc = at && at % TURN_BYTES == 0 ? client_space_turn(s->space, error) : DSDN_OK;
    return rc || c->fd < 0 ? rc : dsdn_io_read_at(&dsdn_io_system, c->fd, buffer, len, at, c->key, error);
}

int store_is_same(struct store *s, const struct store_content *c, const struct bucket_entry *entry, bool *same, struct dsdn_error *error)
{
    uint8_t buffer[PIECE], hash[16];
    struct dsdn_view piece;
    int rc = DSDN_OK;
    *same = entry->size == c->size && !entry->parts && !entry->attribute_cnt;
    if (!*same) return DSDN_OK;
    EVP_MD_CTX *md5 = EVP_MD_CTX_new();
    *same = md5 && EVP_DigestInit_ex(md5, EVP_md5(), NULL);
    for (uint64_t at = 0; at < c->size && *same; at += piece.len)
        *same = !(rc = read_piece(s, c, at, buffer, &piece, error)) && EVP_DigestUpdate(md5, piece.bytes, piece.len);
    *same = *same && EVP_DigestFinal_ex(md5, hash, NULL) && memcmp(hash, entry->md5, sizeof hash) == 0;
    EVP_MD_CTX_free(md5);
    return rc;
}

int store_keep(struct store *s, const struct bucket_entry *entry, struct dsdn_error *error)
{
    struct bucket_entry *copy = NULL;
    size_t len;
    if (!ARRAY_ROOM(s->changes, s->change_cnt, s->change_cap)) return no_memory(error);
    int rc = bucket_entry_len(entry, &len, error);
    if (rc) return rc;
    uint8_t *value = malloc(len);
    if (!value) return no_memory(error);
    bucket_entry_encode(entry, value);
    rc = bucket_entry_decode(entry->key, (struct dsdn_view){value, len}, &copy, error);
    free(value);
    if (rc) return rc;
    copy->time_ms = 0; /* the time of this write */
    s->changes[s->change_cnt++] = (struct bucket_change){.entry = copy};
    return s->change_cnt % TURN_FILES ? DSDN_OK : client_space_turn(s->space, error);
}

int store_delete(struct store *s, struct dsdn_view key, struct dsdn_error *error)
{
    return store_keep(s, &(struct bucket_entry){.key = key, .kind = BUCKET_DELETED}, error);
}

static void show_progress(const struct store *s)
{
    char text[128], sizes[2][METER_SIZE_CAP];
    struct space_status status;
    if (s->total < TURN_BYTES) return;
    space_status(s->space->space, NULL, &status);
    uint64_t done = s->done > status.packs.unstored_bytes ? s->done - status.packs.unstored_bytes : 0;
    if (done > s->total) done = s->total;
    (void)snprintf(text, sizeof text, TR(s->client, "%s of %s"), meter_size(done, sizes[0]), meter_size(s->total, sizes[1]));
    agent_progress(s->client, &(struct dsdn_progress){.done = done, .total = s->total, .text = text});
}

int store_put(struct store *s, const struct store_content *c, struct dsdn_error *error)
{
    struct bucket_upload *upload = NULL;
    struct bucket_entry entry;
    struct dsdn_view piece;
    uint8_t buffer[PIECE];
    int rc;
    CLIENT_SPACE_AWAIT(rc, s->space, error, bucket_upload_new(s->bucket, c->size, &upload, error));
    for (uint64_t at = 0; at < c->size && !rc && !(rc = read_piece(s, c, at, buffer, &piece, error)); at += piece.len) {
        bucket_upload_feed(upload, piece);
        CLIENT_SPACE_AWAIT(rc, s->space, error, bucket_upload_drain(upload, error));
        if ((s->done += piece.len) % TURN_BYTES < piece.len) show_progress(s);
    }
    if (!rc) CLIENT_SPACE_AWAIT(rc, s->space, error, bucket_upload_finish(upload, &entry, error));
    entry.key = bucket_key_of(c->key);
    if (!rc) rc = store_keep(s, &entry, error);
    bucket_upload_free(upload);
    return rc;
}

/* ---- the switch ---- */

int store_version(struct store *s, struct bucket_version *version, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    int rc = DSDN_E_NOT_FOUND;
    if (s->bucket) CLIENT_SPACE_AWAIT(rc, s->space, error, bucket_get(s->bucket, bucket_key_of(DEPLOY_RECORD), &entry, error));
    *version = rc ? (struct bucket_version){0} : entry->version;
    if (!rc) free(entry);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int overtaken(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_EXISTS, "another machine has changed the deployment meanwhile, and its change stays; run the command again");
}

int store_commit(struct store *s, const struct deployment *d, struct bucket_version replaced, struct dsdn_error *error)
{
    struct bucket_version now;
    struct dsdn_text record;
    dsdn_text_init(&record, DEPLOY_RECORD_MAX, 2);
    record_write(d, &record);
    int rc = dsdn_text_status(&record, error);
    if (!rc) rc = store_put(s, &(struct store_content){DEPLOY_RECORD, record.len, (uint8_t *)record.bytes, -1}, error);
    dsdn_text_free(&record);
    if (rc) return rc;
    s->changes[s->change_cnt - 1].conditional = true;
    s->changes[s->change_cnt - 1].expected = replaced;
    do {
        if ((rc = store_version(s, &now, error))) break;
        rc = now.origin != replaced.origin || now.serial != replaced.serial
                 ? overtaken(error)
                 : bucket_write(s->bucket, s->changes, s->change_cnt, BUCKET_NO_RESCUE, NULL, error);
    } while (rc == DSDN_E_AGAIN && !(rc = client_space_wait(s->space, error)));
    drop_changes(s);
    return rc;
}

int store_flush(struct store *s, struct dsdn_error *error)
{
    int rc;
    while (space_reached(s->space->space, NULL, space_serial(s->space->space), BUCKET_LOG, error) == DSDN_E_AGAIN) {
        show_progress(s);
        if ((rc = client_space_wait(s->space, error))) return rc;
    }
    rc = client_space_flush(s->space, error);
    return rc == DSDN_E_EXISTS ? overtaken(error) : rc;
}
