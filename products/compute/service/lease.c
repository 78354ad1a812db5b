#include "products/compute/service/lease.h"

#include "products/storage/buckets/bytes.h"
#include "products/storage/buckets/read.h"
#include "products/storage/buckets/takeover.h"

#include <sodium.h>
#include <stdlib.h>

/* BUCKET_INTERNAL and BUCKET_CONFIGURATION.  The values are in the index, so that reading them needs no
 * further pack. */
#define KEY(name) "\377cservice-" name
#define VALUE     ":value"

static const char *const KEPT_KEYS[SERVICE_KEPT_CNT] = {KEY("newest"), KEY("running")};

enum { LEASE_MAX = 1024, QUESTION_LEN = 16, NOTES_MAX = 1 + SERVICE_KEPT_CNT };

typedef int getter(struct bucket *bucket, struct dsdn_view key, struct bucket_entry **entry,
                   struct dsdn_error *error);

static int damaged(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the lease in the service's bucket is damaged");
}

/* *len is the room on entry. */
static int read_note(struct bucket *b, getter *get, const char *key, uint8_t *out, size_t *len,
                     struct bucket_version *version, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    int rc = get(b, bucket_key_of(key), &entry, error);
    if (rc) return rc;
    const char *hex = bucket_entry_attribute(entry, VALUE);
    if (!hex || sodium_hex2bin(out, *len, hex, strlen(hex), NULL, len, NULL)) rc = damaged(error);
    if (version) *version = entry->version;
    free(entry);
    return rc;
}

static size_t encode(const struct service_lease *l, uint8_t out[LEASE_MAX])
{
    const uint64_t numbers[] = {l->term,     l->newest,  l->running,     l->failed,
                                l->saved_ms, l->save_id, l->usage.bytes, l->usage.entries};
    size_t len = strnlen(l->failure, sizeof l->failure - 1);
    uint8_t *at = out;
    bytes_put(&at, numbers, sizeof numbers);
    bytes_put(&at, l->holder, 32);
    bytes_put_number(&at, l->released, 1);
    bytes_put_number(&at, l->alone, 1);
    bytes_put_number(&at, len, 2);
    bytes_put(&at, l->failure, len);
    service_loss_put(&at, &l->loss);
    service_loss_put(&at, &l->earlier);
    bytes_put_number(&at, l->scheduled_minute, 8);
    bytes_put_number(&at, l->synced.place, 1);
    bytes_put_number(&at, l->synced.journal, 8);
    bytes_put_number(&at, l->loss.is_whole, 1);
    bytes_put_number(&at, l->earlier.is_whole, 1);
    return (size_t)(at - out);
}

static bool decode(struct bytes_in in, struct service_lease *l)
{
    uint64_t *const numbers[] = {&l->term,     &l->newest,  &l->running,     &l->failed,
                                 &l->saved_ms, &l->save_id, &l->usage.bytes, &l->usage.entries};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) *numbers[i] = bytes_get_number(&in, 8);
    bytes_get(&in, l->holder, 32);
    l->released = bytes_get_number(&in, 1);
    l->alone = bytes_get_number(&in, 1);
    size_t len = bytes_get_number(&in, 2);
    if (len >= sizeof l->failure) return false;
    bytes_get(&in, l->failure, len);
    l->has_journal = in.at < in.end;
    if (l->has_journal) service_loss_get(&in, &l->loss);
    if (l->has_journal) service_loss_get(&in, &l->earlier);
    if (in.at < in.end) l->scheduled_minute = bytes_get_number(&in, 8);
    if (in.at < in.end) {
        l->synced.place = synced_place_of(bytes_get_number(&in, 1));
        l->synced.journal = bytes_get_number(&in, 8);
        l->loss.is_whole = bytes_get_number(&in, 1);
        l->earlier.is_whole = bytes_get_number(&in, 1);
    }
    return !in.failed;
}

static int read_lease(struct bucket *b, getter *get, struct service_lease *lease, struct dsdn_error *error)
{
    uint8_t bytes[LEASE_MAX];
    size_t len = sizeof bytes;
    int rc = read_note(b, get, KEY("lease"), bytes, &len, &lease->version, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    return decode((struct bytes_in){bytes, bytes + len, false}, lease) ? DSDN_OK : damaged(error);
}

static int read_question(struct bucket *b, getter *get, const struct service_lease *about, bool *asked,
                         struct dsdn_error *error)
{
    uint8_t bytes[QUESTION_LEN];
    size_t len = sizeof bytes;
    int rc = read_note(b, get, KEY("question"), bytes, &len, NULL, error);
    *asked = !rc && len == sizeof bytes && dsdn_load64(bytes) == about->version.origin &&
             dsdn_load64(bytes + 8) == about->version.serial;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

int service_lease_read(struct bucket *b, struct service_lease_state *state, struct dsdn_error *error)
{
    struct service_lease_state s = {.asked = false};
    int rc = index_ready(b, error);
    if (!rc) rc = read_lease(b, bucket_get_published, &s.published, error);
    if (!rc) rc = read_lease(b, bucket_get, &s.spooled, error);
    if (!rc && s.published.alone) rc = read_question(b, bucket_get_published, &s.published, &s.asked, error);
    if (!rc && s.published.alone) rc = read_question(b, bucket_get, &s.published, &s.asking, error);
    if (!rc) *state = s;
    return rc;
}

int service_lease_description(struct bucket *b, enum service_kept which, uint8_t out[SERVICE_DESCRIPTION_MAX],
                              size_t *len, struct dsdn_error *error)
{
    *len = SERVICE_DESCRIPTION_MAX;
    return read_note(b, bucket_get, KEPT_KEYS[which], out, len, NULL, error);
}

/* ---- writing ---- */

struct note {
    struct bucket_entry entry;
    struct bucket_attribute attribute;
    char hex[2 * SERVICE_DESCRIPTION_MAX + 1];
};

static struct bucket_change make_note(struct note *n, const char *key, struct dsdn_view bytes)
{
    dsdn_hex_encode(bytes.bytes, bytes.len, n->hex);
    n->attribute = (struct bucket_attribute){VALUE, n->hex};
    n->entry = (struct bucket_entry){
        .key = bucket_key_of(key), .kind = BUCKET_OBJECT, .attribute_cnt = 1, .attributes = &n->attribute};
    return (struct bucket_change){.entry = &n->entry};
}

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the lease of a service");
}

int service_lease_write(struct bucket *b, const struct service_lease_change *c, struct dsdn_error *error)
{
    struct {
        struct note notes[NOTES_MAX];
        struct bucket_change changes[];
    } *t = malloc(sizeof *t + (NOTES_MAX + (size_t)c->file_cnt) * sizeof(struct bucket_change));
    uint8_t bytes[LEASE_MAX];
    uint32_t cnt = 1;
    if (!t) return no_memory(error);
    t->changes[0] =
        make_note(&t->notes[0], KEY("lease"), (struct dsdn_view){bytes, encode(&c->lease, bytes)});
    t->changes[0].conditional = true;
    t->changes[0].expected = c->lease.version;
    for (int i = 0; i < SERVICE_KEPT_CNT; i++)
        if (c->kept[i].len) t->changes[cnt++] = make_note(&t->notes[1 + i], KEPT_KEYS[i], c->kept[i]);
    for (uint32_t i = 0; i < c->file_cnt; i++) t->changes[cnt++] = c->files[i];
    int rc = bucket_take_over(b, t->changes, cnt, error);
    free(t);
    return rc;
}

int service_lease_name_running(struct bucket *b, struct dsdn_view description, struct dsdn_error *error)
{
    struct note *note = malloc(sizeof *note);
    if (!note) return no_memory(error);
    const struct bucket_change change = make_note(note, KEPT_KEYS[SERVICE_KEPT_RUNNING], description);
    if (!description.len) note->entry = (struct bucket_entry){.key = note->entry.key, .kind = BUCKET_DELETED};
    int rc = bucket_write(b, &change, 1, BUCKET_NO_RESCUE, NULL, error);
    free(note);
    return rc;
}

int service_lease_ask(struct bucket *b, const struct service_lease *lease, struct dsdn_error *error)
{
    uint8_t bytes[QUESTION_LEN];
    struct note *note = malloc(sizeof *note);
    if (!note) return no_memory(error);
    dsdn_store64(bytes, lease->version.origin);
    dsdn_store64(bytes + 8, lease->version.serial);
    const struct bucket_change change =
        make_note(note, KEY("question"), (struct dsdn_view){bytes, sizeof bytes});
    int rc = bucket_write_as_guest(b, &change, error);
    free(note);
    return rc;
}
