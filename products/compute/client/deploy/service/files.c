/* files.c: the layers and secrets of services among their owner's files. */
#include "products/compute/client/deploy/service/owned.h"

#include "products/storage/client/buckets/bucket_history.h"
#include "client/light.h"
#include "products/compute/client/work/layers.h"
#include "roles/dsdn.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"

#include <stdlib.h>

#define PREFIX "service:"

const char *owned_file_name(const struct owned *s, const char *kind, char out[OWNED_FILE_CAP])
{
    (void)snprintf(out, OWNED_FILE_CAP, PREFIX "%s:%s", s->label, kind);
    return out;
}

/* A file whose name cannot be read now is found at another time. */
static int each_file(struct dsdn *client, dsdn_entry_fn *each, void *self, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_list_files(client, NULL, each, self, &why);
    return rc && rc != DSDN_E_INCOMPLETE ? client_fail(error, &why) : DSDN_OK;
}

/* ---- deleting ---- */

struct doomed {
    char prefix[OWNED_FILE_CAP];
    uint64_t before_ms;
    struct dsdn_buffer objects; /* 32 bytes each */
    struct dsdn_error failure;
};

static void note_doomed(void *self, const struct dsdn_entry *entry)
{
    struct doomed *d = self;
    if (entry->name && strncmp(entry->name, d->prefix, strlen(d->prefix)) == 0 && entry->declared_ms &&
        entry->declared_ms < d->before_ms && entry->state != DSDN_ENTRY_EXPIRED && !entry->locked_ms)
        (void)dsdn_buffer_add(&d->objects, entry->object, 32, &d->failure);
}

static int find_doomed(struct owned *s, const char *kind, uint64_t before_ms, struct doomed *d,
                       struct dsdn_error *error)
{
    *d = (struct doomed){.before_ms = before_ms};
    owned_file_name(s, kind, d->prefix);
    int rc = each_file(s->client, note_doomed, d, error);
    return rc || !d->failure.code ? rc : client_fail(error, &d->failure);
}

/* `key` is that of the object's row. */
static void spare(const struct owned *s, struct doomed *d, const uint8_t key[32])
{
    for (size_t at = 0; at < d->objects.len; at += 32) {
        uint8_t found[32];
        dsdn_object_key(s->client->key.public_key, d->objects.bytes + at, found);
        if (!dsdn_equal32(found, key)) continue;
        d->objects.len -= 32;
        memmove(d->objects.bytes + at, d->objects.bytes + d->objects.len, 32);
    }
}

static int delete_doomed(struct owned *s, const struct doomed *d, struct dsdn_error *error)
{
    struct dsdn_ev_delete_requested deletions[AGENT_EVENTS_MAX];
    struct agent_event events[AGENT_EVENTS_MAX];
    if (!d->objects.len) return DSDN_OK;
    int rc = agent_begin_light(s->client, AGENT_WRITES, error);
    if (rc) return rc;
    for (size_t at = 0; at < d->objects.len && !rc;) {
        uint32_t cnt = 0;
        for (; at < d->objects.len && cnt < AGENT_EVENTS_MAX; at += 32, cnt++) {
            deletions[cnt] = (struct dsdn_ev_delete_requested){.target = d->objects.bytes + at};
            events[cnt] = (struct agent_event){dsdn_EVENT_delete_requested, &deletions[cnt]};
        }
        rc = agent_do_all(s->client, events, cnt, error);
    }
    return agent_end_light(s->client, rc, error);
}

int owned_delete_files(struct owned *s, const char *kind, const uint8_t *except, size_t *cnt,
                       struct dsdn_error *error)
{
    struct doomed d;
    uint8_t key[32] = {0};
    int rc = find_doomed(s, kind, UINT64_MAX, &d, error);
    if (except) dsdn_object_key(s->client->key.public_key, except, key);
    spare(s, &d, key);
    if (!rc) rc = delete_doomed(s, &d, error);
    if (cnt) *cnt = d.objects.len / 32;
    free(d.objects.bytes);
    return rc;
}

/* ---- measuring ---- */

struct measure {
    char prefix[OWNED_FILE_CAP];
    uint64_t bytes;
};

static void add_size(void *self, const struct dsdn_entry *entry)
{
    struct measure *m = self;
    if (entry->name && strncmp(entry->name, m->prefix, strlen(m->prefix)) == 0 &&
        entry->state != DSDN_ENTRY_EXPIRED)
        m->bytes += owned_paid_bytes(entry->size);
}

int owned_measure_files(struct owned *s, uint64_t *paid_bytes, struct dsdn_error *error)
{
    struct measure m = {.bytes = 0};
    owned_file_name(s, "", m.prefix);
    int rc = each_file(s->client, add_size, &m, error);
    *paid_bytes = m.bytes;
    return rc;
}

/* ---- layers ---- */

static int spare_layers_of(struct owned *s, struct store *store, const uint8_t root[32], struct doomed *d,
                           struct dsdn_error *error)
{
    struct dsdn_image_manifest manifest = {.layer_cnt = 0};
    struct service_version version;
    struct bucket *past = NULL;
    int rc;
    CLIENT_SPACE_AWAIT(rc, store->space, error,
                       space_visit(store->space->space, bucket_id(store->bucket), root, &past, error));
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    rc = owned_read_version(store, past, &version, error);
    bucket_release(past);
    if (rc) return rc == DSDN_E_MALFORMED ? DSDN_OK : rc; /* it was not a service then */
    rc = dsdn_image_manifest_read((struct dsdn_view){version.manifest, version.manifest_len}, &manifest,
                                  error);
    for (uint32_t i = 0; i < manifest.layer_cnt && !rc; i++) spare(s, d, manifest.layers[i].object);
    return rc;
}

static int spare_kept_layers(struct owned *s, struct doomed *d, struct dsdn_error *error)
{
    struct bucket_history history = {0};
    struct store store;
    int rc = store_open(&store, s->client, &s->options, true, error);
    if (!rc && (rc = store_select(&store, s->name, error)) == DSDN_E_NOT_FOUND)
        return store_close(&store, DSDN_OK);
    if (!rc) rc = client_bucket_history(store.space, store.bucket, &history, error);
    for (size_t i = history.commit_cnt; i-- && !rc && d->objects.len;)
        rc = spare_layers_of(s, &store, history.commits[i].root, d, error);
    for (size_t i = history.snapshot_cnt; i-- && !rc && d->objects.len;)
        rc = spare_layers_of(s, &store, history.snapshots[i].commit.root, d, error);
    bucket_history_free(&history);
    return store_close(&store, rc);
}

void owned_tidy_layers(struct owned *s, uint64_t before_ms)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    struct doomed d;
    int rc = find_doomed(s, LAYER_NAME, before_ms, &d, &why);
    if (!rc && d.objects.len) rc = spare_kept_layers(s, &d, &why);
    if (!rc) rc = delete_doomed(s, &d, &why);
    if (rc)
        agent_warn(a, TR(a, "warning: unused layers of %s were not deleted: %s"), s->name, why.message);
    else if (d.objects.len)
        agent_info(a, TR(a, "deleted %s that no kept version of %s needs"),
                   TR_COUNTED(a, d.objects.len / 32, "file", "files"), s->name);
    free(d.objects.bytes);
}

bool owned_is_stored(const struct owned *s, const uint8_t key[32])
{
    uint32_t row = dsdn_object_find(owned_state(s), key);
    return row != DSDN_NO_ROW && !dsdn_object_gone(owned_state(s), dsdn_object_at(owned_state(s), row));
}

int owned_check_layers(const struct owned *s, struct dsdn_error *error)
{
    struct dsdn_image_manifest manifest;
    int rc = agent_begin_light(s->client, AGENT_READS, error);
    if (rc) return rc;
    bool stored = s->version.manifest_len &&
                  !dsdn_image_manifest_read((struct dsdn_view){s->version.manifest, s->version.manifest_len},
                                            &manifest, NULL);
    for (uint32_t i = 0; stored && i < manifest.layer_cnt; i++)
        stored = owned_is_stored(s, manifest.layers[i].object);
    if (!stored)
        rc = dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "a part of the image of %s is no longer stored, so a new node cannot start it; deploy the project again",
            s->name);
    return agent_end_light(s->client, rc, error);
}

/* ---- the names of all services ---- */

static void note_label(void *self, const struct dsdn_entry *entry)
{
    const char *label =
        entry->name && strncmp(entry->name, PREFIX, strlen(PREFIX)) == 0 ? entry->name + strlen(PREFIX) : "";
    if (strchr(label, ':') && entry->state != DSDN_ENTRY_EXPIRED)
        word_list_add(self, "%.*s", (int)strcspn(label, ":"), label);
}

static int compare_words(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

int services_names(struct dsdn *client, const struct deploy_options *options, struct word_list *names,
                   struct dsdn_error *error)
{
    struct word_list labels = {.items = NULL};
    struct deployment *list;
    size_t cnt;
    int rc = deploy_list(client, options, &list, &cnt, error); /* which leaves a note for each service */
    free(list);
    if (!rc) rc = each_file(client, note_label, &labels, error);
    owned_noted_labels(client, &labels);
    if (labels.cnt) qsort((void *)labels.items, labels.cnt, sizeof *labels.items, compare_words);
    for (size_t i = 0; i < labels.cnt; i++) {
        char name[DEPLOY_NAME_CAP];
        uint32_t space;
        owned_split_label(labels.items[i], name, &space);
        if (space == options->space && !bucket_name_check(name, NULL) &&
            (!i || strcmp(labels.items[i - 1], labels.items[i]) != 0))
            word_list_add(names, "%s", name);
    }
    if (!rc && (labels.failed || names->failed))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the names of services");
    word_list_free(&labels);
    return rc;
}
