#include "products/storage/client/arweave/import.h"

#include "products/storage/client/folders/send.h"
#include "log/typed.h"
#include "products/storage/formats/arweave/manifest.h"
#include "net/server/file_headers.h"

#include <stdlib.h>

/* Funding a space can take a block, so files are verified and then stored in batches. */
enum { BATCH_FILES = 256, BATCH_BYTES = 256 << 20 };

struct importing {
    const struct arweave_import *job;
    const struct folder_bucket *want;
    struct sending sending;
    size_t cnt;
    struct staged {
        const char *name;
        struct arweave_content content;
    } batch[BATCH_FILES];
};

static bool is_folder(const struct arweave_import *job, const struct arweave_content *content)
{
    return !job->raw && arweave_is_manifest(&content->header.tags);
}

/* ---- a single file ---- */

static int read_stage(void *stage, uint64_t offset, void *bytes, size_t len)
{
    return arweave_stage_read(stage, (struct arweave_span){offset, len}, bytes, NULL);
}

int arweave_import_file(const struct arweave_import *job, struct dsdn_put_options put, uint8_t object[32],
                        struct dsdn_error *error)
{
    struct arweave_content content = {.id = job->id};
    char type[ARWEAVE_TAG_TEXT_CAP];
    int rc = arweave_fetch(job->server, &content, job->allow_unverified, error);
    if (!rc && is_folder(job, &content))
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "%s is a folder; import it to dsdn://BUCKET, or its manifest with --raw", job->id);
    put.allow_secrets = true; /* it is public already */
    put.read = read_stage;
    put.self = &job->server->stage;
    put.size = content.data.len;
    put.type = arweave_tags_text(&content.header.tags, "Content-Type", type);
    if (!rc) rc = dsdn_put_file(job->server->client, &put, object, error);
    if (!rc && arweave_tags_count(&content.header.tags) > (put.type ? 1u : 0u))
        agent_warn(
            job->server->client,
            "warning: a single file keeps only the content type; import to dsdn://BUCKET to keep all tags");
    if (!rc) job->stored(put.name, &content);
    arweave_header_free(&content.header);
    return rc;
}

/* ---- storing in a bucket ---- */

static int write_entry(const struct importing *m, const char *key, const struct arweave_content *c,
                       struct bucket_entry entry, struct dsdn_error *error)
{
    char type[ARWEAVE_TAG_TEXT_CAP], encoding[ARWEAVE_TAG_TEXT_CAP];
    const struct dsdn_buffer *tags = &c->header.tags;
    json_t *encoded = arweave_encode(arweave_tags_view(tags));
    struct bucket_attribute attributes[] = {
        {"content-type", arweave_tags_text(tags, "Content-Type", type) ? type : dsdn_http_type_of_name(key)},
        {"content-encoding", arweave_tags_text(tags, "Content-Encoding", encoding)},
        {ARWEAVE_ID_ATTRIBUTE, c->verified ? c->id : NULL},
        {ARWEAVE_TAGS_ATTRIBUTE, tags->len ? json_string_value(encoded) : NULL}};
    int rc;
    if (!encoded) return arweave_no_memory(error);
    entry.key = bucket_key_of(key);
    entry.attributes = attributes;
    for (size_t i = 0; i < sizeof attributes / sizeof *attributes; i++)
        if (attributes[i].value) attributes[entry.attribute_cnt++] = attributes[i];
    FOLDER_AWAIT(
        rc, m->sending.f, error,
        bucket_write(m->sending.place->bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, error));
    json_decref(encoded);
    return rc;
}

static int store(struct importing *m, const struct staged *file, struct dsdn_error *error)
{
    struct sending *s = &m->sending;
    struct bucket_upload *upload = NULL;
    struct bucket_entry entry;
    struct dsdn_view chunk;
    char key[FOLDER_KEY_CAP];
    int rc = folder_key(s->place, file->name, key, error);
    if (!rc) rc = send_check_name(s, file->name, error);
    if (!rc) rc = send_begin(s, file->content.data.len, &upload, error);
    for (struct arweave_span rest = file->content.data; !rc && rest.len;) {
        rc = arweave_stage_next(&m->job->server->stage, &rest, false, &chunk, error);
        if (!rc) rc = send_feed(s, upload, chunk.bytes, chunk.len, error);
    }
    if (!rc) rc = send_finish(s, upload, &entry, error);
    if (!rc) rc = write_entry(m, key, &file->content, entry, error);
    if (!rc) folder_report(s->f, FOLDER_UPLOAD, key, NULL, entry.size);
    if (!rc) m->job->stored(key, &file->content);
    bucket_upload_free(upload);
    return rc;
}

static void clear_batch(struct importing *m)
{
    for (size_t i = 0; i < BATCH_FILES; i++) arweave_header_free(&m->batch[i].content.header);
    m->cnt = 0;
    m->job->server->stage.len = 0;
}

static int store_batch(struct importing *m, struct dsdn_error *error)
{
    if (!m->cnt) return DSDN_OK;
    m->sending.f->sending = true;
    int rc = folder_prepare_bucket(m->sending.f, m->sending.place, m->want, NULL, m->job->server->stage.len,
                                   m->cnt, error);
    for (size_t i = 0; i < m->cnt && !rc; i++) rc = store(m, &m->batch[i], error);
    clear_batch(m);
    return rc;
}

/* Adds what was fetched last. */
static void add_to_batch(struct importing *m, const char *name)
{
    m->batch[m->cnt].name = name;
    m->job->server->stage.len += m->batch[m->cnt++].content.data.len;
}

static int fetch_next(struct importing *m, const char *id, struct dsdn_error *error)
{
    struct arweave_content *content = &m->batch[m->cnt].content;
    arweave_header_free(&content->header);
    content->id = id;
    return arweave_fetch(m->job->server, content, m->job->allow_unverified, error);
}

/* *present: an earlier import has stored this ID there. */
static int check_target(const struct importing *m, const char *name, const char *id, bool *present,
                        struct dsdn_error *error)
{
    const struct sending *s = &m->sending;
    struct bucket_entry *old = NULL;
    char key[FOLDER_KEY_CAP];
    int rc = folder_key(s->place, name, key, error);
    if (!rc) rc = bucket_key_check(bucket_key_of(key), error);
    if (!rc && s->place->bucket) rc = folder_entry(s->f, s->place, name, &old, error);
    const char *old_id = old ? bucket_entry_attribute(old, ARWEAVE_ID_ATTRIBUTE) : NULL;
    *present = old_id && strcmp(old_id, id) == 0;
    s->f->totals.unchanged += *present;
    if (old && !*present && !s->f->options.replaces)
        rc = dsdn_fail(error, DSDN_E_EXISTS, "\"%.200s\" exists already; --force replaces it", key);
    free(old);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- manifests ---- */

static const char *path_fault(const char *path)
{
    char shown[BUCKET_KEY_MAX + 1];
    size_t len = strlen(path);
    if (!len || len > BUCKET_KEY_MAX || path[len - 1] == '/')
        return "it is not a file name: it is empty, too long, or ends with a slash";
    memcpy(shown, path, len + 1);
    if (dsdn_shown(shown, len) != len || strcmp(shown, path) != 0)
        return "it is not a file name: it has control characters";
    if (strncmp(path, ".dsdn", strlen(".dsdn")) == 0) return "names that begin with .dsdn are reserved";
    return folder_path_fault(path);
}

static int import_path(struct importing *m, const char *path, const char *id, struct dsdn_error *error)
{
    const char *fault = arweave_is_id(id) ? path_fault(path) : "the manifest has no valid ID for it";
    bool present = false;
    if (fault) return dsdn_fail(error, DSDN_E_MALFORMED, "%s", fault);
    int rc = check_target(m, path, id, &present, error);
    if (rc || present || (rc = fetch_next(m, id, error))) return rc;
    add_to_batch(m, path);
    return DSDN_OK;
}

static int import_paths(struct importing *m, json_t *paths, struct dsdn_error *error)
{
    const struct arweave_server *server = m->job->server;
    int rc = DSDN_OK;
    for (void *at = json_object_iter(paths); at && !rc; at = json_object_iter_next(paths, at)) {
        const char *path = json_object_iter_key(at);
        rc =
            import_path(m, path, (const char *)arweave_member(json_object_iter_value(at), "id").bytes, error);
        if (rc && rc != DSDN_E_INTERRUPTED && !server->gave_up)
            rc = folder_excuse(m->sending.f, path, rc, error);
        if (!rc && (m->cnt == BATCH_FILES || server->stage.len >= BATCH_BYTES)) rc = store_batch(m, error);
    }
    return rc ? rc : store_batch(m, error);
}

static int load_manifest(const struct importing *m, struct dsdn_json_document *document, json_t **paths,
                         struct dsdn_error *error)
{
    const struct arweave_span span = m->batch->content.data;
    if (span.len > ARWEAVE_MANIFEST_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "it is larger than %d MiB", ARWEAVE_MANIFEST_MAX >> 20);
    uint8_t *text = malloc((size_t)span.len + 1);
    int rc = text ? arweave_stage_read(&m->job->server->stage, span, text, error) : arweave_no_memory(error);
    if (!rc) rc = arweave_manifest_load(document, (struct dsdn_view){text, (size_t)span.len}, paths, error);
    free(text);
    return rc;
}

static int import_manifest(struct importing *m, struct dsdn_error *error)
{
    struct folder_place *place = m->sending.place;
    struct dsdn_json_document document = {.root = NULL};
    struct dsdn_error why = DSDN_ERROR_INIT;
    json_t *paths = NULL;
    int rc = load_manifest(m, &document, &paths, &why);
    if (rc)
        return dsdn_fail(error, rc, "the manifest %s cannot be used: %.200s; --raw imports it as a file",
                         m->job->id, why.message);
    const char *index = json_string_value(json_object_get(json_object_get(document.root, "index"), "path"));
    if (index && strcmp(index, ARWEAVE_INDEX) != 0)
        folder_warn(m->sending.f, index, "this is the manifest's home page, but a site's is " ARWEAVE_INDEX);
    if (!place->is_folder) memcpy(place->key + strlen(place->key), "/", sizeof "/");
    place->is_folder = true;
    rc = import_paths(m, paths, error);
    dsdn_json_unload(&document);
    return rc;
}

static int import_object(struct importing *m, struct dsdn_error *error)
{
    const char *name = m->sending.place->is_folder ? m->job->id : "";
    bool present = false;
    int rc = check_target(m, name, m->job->id, &present, error);
    if (rc || present) return rc;
    add_to_batch(m, name);
    return store_batch(m, error);
}

int arweave_import_to_bucket(const struct arweave_import *job, struct folders *f, struct folder_place *place,
                             const struct folder_bucket *want, struct dsdn_error *error)
{
    struct importing *m = calloc(1, sizeof *m);
    if (!m) return arweave_no_memory(error);
    m->job = job;
    m->want = want;
    m->sending = (struct sending){.f = f, .place = place};
    int rc = folder_check_bucket(f, place, want, NULL, error);
    if (!rc) rc = fetch_next(m, job->id, error);
    if (!rc) rc = is_folder(job, &m->batch->content) ? import_manifest(m, error) : import_object(m, error);
    clear_batch(m);
    free(m);
    return rc;
}
