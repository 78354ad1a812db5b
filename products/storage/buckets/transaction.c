#include "products/storage/buckets/transaction.h"

#include "products/storage/buckets/journal.h"
#include "products/storage/buckets/map_private.h"
#include "products/storage/files/format/format.h"

#include <assert.h>
#include <stdlib.h>

enum {
    HEADER_LEN = 1 + 32 + 4 * 8 + 2 + 2 + 4 + 4,
    CHANGE_LEN = 1 + 8 + 8 + 2 + 4,
    BASICS_LEN = 3,
    FORMAT2 = 0x80, /* added to the number of copies: the features follow the name.  Only stored records lack it */
    DETAILS_LEN = 8 + 8 + sizeof(struct bucket_writer) + 1,
    TAIL_LEN = TAIL_ID_BYTES + sizeof(struct tail_place), /* the id that it expects, and the next place */
    SOURCE_LEN = 8 + 8,
    CHANGE_MEMORY = 64, /* its node in the ordered map */
};

/* ---- settings ---- */

static size_t tail_len(unsigned which)
{
    static_assert(sizeof(struct tail_place) == TAIL_ID_BYTES + 1 + (32 * TAIL_NODES));
    return which & TRANSACTION_SETS_TAIL ? TAIL_LEN : 0;
}

static size_t settings_len(const struct bucket_settings *s, unsigned which)
{
    return BASICS_LEN + strlen(s->name) + BUCKET_FEATURES_LEN + (which ? DETAILS_LEN + 32 * s->reader_cnt : 0) + tail_len(which);
}

static uint8_t *write_settings(uint8_t *p, const struct bucket_settings *s, unsigned which)
{
    size_t name_len = strlen(s->name);
    *p++ = s->enc;
    *p++ = s->copies < FORMAT2 ? s->copies | FORMAT2 : 0;
    *p++ = (uint8_t)name_len;
    p = mempcpy(p, s->name, name_len);
    bucket_features_encode(&s->features, p);
    p += BUCKET_FEATURES_LEN;
    if (!which) return p;
    dsdn_store64(p, s->created_ms);
    dsdn_store64(p + 8, s->keep_ms);
    p = mempcpy(p + 16, &s->writer, sizeof s->writer);
    *p++ = (uint8_t)s->reader_cnt;
    p = mempcpy(p, s->readers, 32 * (size_t)s->reader_cnt);
    if (!tail_len(which)) return p;
    memset(p, 0, TAIL_LEN);
    memcpy(p, s->tail.place.id, TAIL_ID_BYTES);
    return p + TAIL_LEN;
}

static const uint8_t *tail_bytes(const struct transaction *t)
{
    return t->settings.bytes + t->settings.len - TAIL_LEN;
}

static bool settings_valid(struct dsdn_view v, unsigned which)
{
    if (v.len < BASICS_LEN || v.bytes[0] > DSDN_FILE_AES || !(v.bytes[1] & ~FORMAT2) || (v.bytes[1] & ~FORMAT2) > 16 || v.bytes[2] > BUCKET_NAME_MAX) return false;
    size_t len = BASICS_LEN + (size_t)v.bytes[2];
    if (v.bytes[1] & FORMAT2) {
        struct bucket_features features;
        if (v.len < len + BUCKET_FEATURES_LEN || !bucket_features_decode(v.bytes + len, &features)) return false;
        len += BUCKET_FEATURES_LEN;
    }
    if (!which) return v.len == len;
    len += DETAILS_LEN;
    return v.len >= len && v.bytes[len - 1] <= BUCKET_READERS_MAX && !v.bytes[len - 2] && v.len == len + 32 * (size_t)v.bytes[len - 1] + tail_len(which);
}

bool transaction_has_format_1(const struct transaction *t)
{
    return !(t->settings.bytes[1] & FORMAT2);
}

static void read_settings(const struct transaction *t, struct bucket_settings *s)
{
    const uint8_t *p = t->settings.bytes;
    *s = (struct bucket_settings){.enc = p[0], .copies = p[1] % FORMAT2, .created_ms = t->header.time_ms, .keep_ms = BUCKET_KEEP_DEVELOPMENT_MS};
    memcpy(s->name, p + BASICS_LEN, p[2]);
    p += BASICS_LEN + p[2];
    if (!transaction_has_format_1(t)) {
        (void)bucket_features_decode(p, &s->features);
        p += BUCKET_FEATURES_LEN;
    }
    if (!t->header.which) return;
    s->created_ms = dsdn_load64(p);
    s->keep_ms = dsdn_load64(p + 8);
    memcpy(&s->writer, p + 16, sizeof s->writer);
    s->reader_cnt = p[DETAILS_LEN - 1];
    memcpy(s->readers, p + DETAILS_LEN, 32 * (size_t)s->reader_cnt);
}

static void set_reader(struct bucket_settings *s, const uint8_t key[32], bool reads)
{
    uint32_t i = 0;
    while (i < s->reader_cnt && !dsdn_equal32(s->readers[i], key)) i++;
    if (reads && i == s->reader_cnt && i < BUCKET_READERS_MAX) memcpy(s->readers[s->reader_cnt++], key, 32);
    if (!reads && i < s->reader_cnt) memmove(s->readers[i], s->readers[--s->reader_cnt], 32);
}

void transaction_set_features(unsigned which, const struct bucket_features *given, struct bucket_features *f)
{
    if (which & BUCKET_SET_ERASURE) f->erasure = given->erasure;
    if (which & BUCKET_SET_TIER) f->tier = given->tier;
    if (which & BUCKET_SET_VOLUME_SIZE) f->volume_size = given->volume_size;
    if (which & BUCKET_SET_VERSIONING && given->versioning) f->versioning = given->versioning;
    if (which & BUCKET_SET_LOCK && given->lock.enabled) f->lock = given->lock;
    if (f->lock.enabled) f->versioning = BUCKET_VERSIONING_ON;
    if (f->volume_size > bucket_volume_size_max(f->erasure)) f->volume_size = bucket_volume_size_max(f->erasure);
}

bool transaction_knows_tail(const struct transaction *t, const struct bucket_settings *s)
{
    unsigned which = t->header.which;
    if (!(which & TRANSACTION_SETS_TAIL)) return !(which & BUCKET_SET_WRITER) || !s->tail.origin;
    struct bucket_settings given;
    read_settings(t, &given);
    bool is_writer = which & BUCKET_SET_WRITER || !memcmp(given.writer.id, s->writer.id, sizeof s->writer.id);
    return is_writer && !memcmp(tail_bytes(t), s->tail.place.id, TAIL_ID_BYTES);
}

static struct bucket_tail next_tail(const struct transaction *t)
{
    struct bucket_tail next = {.origin = t->header.origin, .through = t->header.serial};
    memcpy(&next.place, tail_bytes(t) + TAIL_ID_BYTES, sizeof next.place);
    return next.place.node_cnt ? next : (struct bucket_tail){};
}

bool transaction_apply(const struct transaction *t, struct bucket_settings *s)
{
    static const struct bucket_writer nobody;
    unsigned which = t->header.which;
    bool agrees = (t->settings.bytes[0] == DSDN_FILE_PLAIN) == (s->enc == DSDN_FILE_PLAIN);
    if (!s->deleted && !agrees && !(which & BUCKET_SET_DELETED)) return false;
    if (!s->deleted && !which) return true;
    if (!transaction_knows_tail(t, s) && s->copies) return true;

    struct bucket_settings given;
    read_settings(t, &given);
    if (s->deleted || which & BUCKET_SET_DELETED) {
        *s = given;
        s->deleted = which & BUCKET_SET_DELETED || which == TRANSACTION_SETS_TAIL;
        s->writer = nobody;
        s->reader_cnt = 0;
    }
    if (which & TRANSACTION_SETS_TAIL && transaction_knows_tail(t, s)) s->tail = next_tail(t);
    if (which & BUCKET_SET_ENC) s->enc = given.enc;
    if (which & BUCKET_SET_COPIES) s->copies = given.copies;
    transaction_set_features(which, &given.features, &s->features);
    if (which & BUCKET_SET_KEEP) s->keep_ms = given.keep_ms;
    if (which & BUCKET_SET_WRITER || (which & TRANSACTION_CLAIMS && !memcmp(s->writer.id, nobody.id, sizeof nobody.id))) s->writer = given.writer;
    for (uint32_t i = 0; which & (BUCKET_ADD_READERS | BUCKET_REMOVE_READERS) && i < given.reader_cnt; i++)
        set_reader(s, given.readers[i], which & BUCKET_ADD_READERS);
    return true;
}

/* ---- records ---- */

static struct transaction *allocate(size_t len, uint32_t cnt, uint8_t **record)
{
    size_t fixed = sizeof(struct transaction) + cnt * sizeof(struct change);
    struct transaction *t = malloc(fixed + len);
    if (!t) return NULL;
    *record = (uint8_t *)t + fixed;
    *t = (struct transaction){.record = {*record, len}, .memory = fixed + len + (size_t)cnt * CHANGE_MEMORY, .cnt = cnt};
    return t;
}

/* The first byte of a change is twice its role, plus 1 if it is conditional. */
static bool read_role(uint8_t byte, struct change *c)
{
    c->conditional = byte & 1;
    c->privileged = byte >> 1 & ROLE_PRIVILEGED;
    c->role = (uint8_t)(byte >> 1 & ~ROLE_PRIVILEGED);
    return c->role <= ROLE_RELEASES;
}

void transaction_set_roles(struct transaction *t, const uint8_t *roles)
{
    for (uint32_t i = 0; i < t->cnt; i++) {
        uint8_t *first = (uint8_t *)t->changes[i].key.bytes - CHANGE_LEN;
        *first |= (uint8_t)(roles[i] << 1);
        (void)read_role(*first, &t->changes[i]);
    }
}

/* The record has its header, and t->cnt is that of the header. */
static bool parse(struct transaction *t)
{
    const uint8_t *p = t->record.bytes + 1, *end = t->record.bytes + t->record.len;
    struct transaction_header *h = &t->header;
    memcpy(h->head, p, 32);
    h->origin = dsdn_load64(p + 32);
    h->serial = dsdn_load64(p + 40);
    h->base = dsdn_load64(p + 48);
    h->time_ms = dsdn_load64(p + 56);
    h->flags = dsdn_load16(p + 64);
    h->which = dsdn_load16(p + 66);
    t->settings = (struct dsdn_view){t->record.bytes + HEADER_LEN, dsdn_load32(p + 68)};
    if (t->settings.len > t->record.len - HEADER_LEN || !settings_valid(t->settings, h->which)) return false;
    if (h->which) {
        struct bucket_settings given;
        read_settings(t, &given);
        t->bucket_created_ms = given.created_ms;
    }
    p = t->settings.bytes + t->settings.len;
    for (uint32_t i = 0; i < t->cnt; i++) {
        if (end - p < CHANGE_LEN) return false;
        size_t key_len = dsdn_load16(p + 17), value_len = dsdn_load32(p + 19);
        if (!key_len || key_len > BUCKET_RAW_KEY_MAX || value_len < BUCKET_VALUE_MIN || key_len + value_len > (size_t)(end - p - CHANGE_LEN))
            return false;
        t->changes[i] = (struct change){.transaction = t,
                                        .expected_origin = dsdn_load64(p + 1),
                                        .expected_serial = dsdn_load64(p + 9),
                                        .key = {p + CHANGE_LEN, key_len},
                                        .value = {p + CHANGE_LEN + key_len, value_len}};
        if (!read_role(p[0], &t->changes[i])) return false;
        if (h->flags & TRANSACTION_DATED && !t->changes[i].conditional) t->bucket_created_ms = dsdn_load64(p + 1);
        p += CHANGE_LEN + key_len + value_len;
    }
    t->source_origin = h->origin;
    t->source_serial = h->serial;
    if (h->flags & TRANSACTION_ADOPTED) {
        if (end - p != SOURCE_LEN) return false;
        t->source_origin = dsdn_load64(p);
        t->source_serial = dsdn_load64(p + 8);
        p = end;
    }
    if (!(h->flags & TRANSACTION_MOVES)) return p == end;
    t->moves = (struct dsdn_view){p, (size_t)(end - p)};
    return !t->cnt && !h->which && moves_valid(t->moves);
}

int transaction_read(struct dsdn_view record, struct transaction **transaction, struct dsdn_error *error)
{
    uint32_t cnt = record.len < HEADER_LEN ? UINT32_MAX : dsdn_load32(record.bytes + HEADER_LEN - 4);
    if (cnt <= record.len / CHANGE_LEN) {
        uint8_t *copy;
        struct transaction *t = allocate(record.len, cnt, &copy);
        if (!t) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the journal of the spool");
        memcpy(copy, record.bytes, record.len);
        *transaction = t;
        if (parse(t)) return DSDN_OK;
        free(t);
    }
    *transaction = NULL;
    return dsdn_fail(error, DSDN_E_MALFORMED, "a transaction in the journal of the spool is malformed");
}

static struct bucket_entry stamped(const struct transaction_header *h, const struct bucket_entry *given)
{
    struct bucket_entry e = *given;
    if (!(h->flags & BUCKET_KEEP_VERSION)) e.version = (struct bucket_version){h->origin, h->serial, 0};
    if (!e.time_ms && e.kind != BUCKET_DELETED) e.time_ms = h->time_ms;
    return e;
}

static uint8_t *write_header(uint8_t *p, const struct transaction_header *h, size_t settings, uint32_t cnt)
{
    *p++ = JOURNAL_TRANSACTION;
    memcpy(p, h->head, 32);
    dsdn_store64(p + 32, h->origin);
    dsdn_store64(p + 40, h->serial);
    dsdn_store64(p + 48, h->base);
    dsdn_store64(p + 56, h->time_ms);
    dsdn_store16(p + 64, h->flags);
    dsdn_store16(p + 66, h->which);
    dsdn_store32(p + 68, (uint32_t)settings);
    dsdn_store32(p + 72, cnt);
    return p + HEADER_LEN - 1;
}

int transaction_new_moves(const struct transaction_header *header, const struct bucket_settings *settings, struct dsdn_view moves,
                          struct transaction **transaction, struct dsdn_error *error)
{
    uint8_t *p;
    struct transaction *t = allocate(HEADER_LEN + settings_len(settings, 0) + moves.len, 0, &p);
    if (!t) return map_no_memory(error);
    p = write_header(p, header, settings_len(settings, 0), 0);
    memcpy(write_settings(p, settings, 0), moves.bytes, moves.len);
    if (parse(t)) {
        *transaction = t;
        return DSDN_OK;
    }
    free(t);
    return dsdn_fail(error, DSDN_E_USAGE, "a change of the map repeats a pack or has an invalid place");
}

int transaction_new(const struct transaction_header *header, const struct bucket_settings *settings, const struct bucket_change *changes,
                    uint32_t cnt, struct transaction **transaction, struct dsdn_error *error)
{
    size_t len = HEADER_LEN + settings_len(settings, header->which), value_len;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct bucket_entry e = stamped(header, changes[i].entry);
        bool internal = e.key.len && e.key.len <= BUCKET_RAW_KEY_MAX && e.key.bytes[0] == BUCKET_INTERNAL;
        int rc = internal ? DSDN_OK : bucket_key_check(e.key, error);
        if (!rc) rc = bucket_entry_len(&e, &value_len, error);
        if (rc) return rc;
        len += CHANGE_LEN + e.key.len + value_len;
        if (len > TRANSACTION_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the changes of one transaction exceed %d MiB", TRANSACTION_MAX >> 20);
    }
    uint8_t *p;
    struct transaction *t = allocate(len, cnt, &p);
    if (!t) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a write to a bucket");
    p = write_header(p, header, settings_len(settings, header->which), cnt);
    p = write_settings(p, settings, header->which);
    for (uint32_t i = 0; i < cnt; i++) {
        const struct bucket_entry e = stamped(header, changes[i].entry);
        (void)bucket_entry_len(&e, &value_len, NULL);
        p[0] = changes[i].conditional;
        dsdn_store64(p + 1, changes[i].conditional ? changes[i].expected.origin : settings->created_ms);
        dsdn_store64(p + 9, changes[i].expected.serial);
        dsdn_store16(p + 17, (uint16_t)e.key.len);
        dsdn_store32(p + 19, (uint32_t)value_len);
        p = mempcpy(p + CHANGE_LEN, e.key.bytes, e.key.len);
        bucket_entry_encode(&e, p);
        p += value_len;
    }
    if (parse(t)) {
        *transaction = t;
        return DSDN_OK;
    }
    free(t);
    return dsdn_fail(error, DSDN_E_USAGE, "a bucket needs 1 to 16 copies and a known cipher");
}

int transaction_new_tail(const struct transaction_header *header, const struct bucket_settings *settings, const struct tail_place *place,
                         struct transaction **transaction, struct dsdn_error *error)
{
    assert(header->which & TRANSACTION_SETS_TAIL);
    int rc = transaction_new(header, settings, NULL, 0, transaction, error);
    if (!rc && place) memcpy((uint8_t *)tail_bytes(*transaction) + TAIL_ID_BYTES, place, sizeof *place);
    return rc;
}

int transaction_adopt(const struct transaction_header *header, const struct transaction *source, struct transaction **transaction,
                      struct dsdn_error *error)
{
    uint8_t *p;
    struct transaction_header own = source->header;
    own.origin = header->origin;
    own.serial = header->serial;
    own.base = header->base;
    own.flags = (uint16_t)((own.flags & ~TRANSACTION_EXCLUSIVE) | TRANSACTION_ADOPTED);
    struct transaction *t = allocate(source->record.len + SOURCE_LEN, source->cnt, &p);
    if (!t) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a write to a bucket");
    memcpy(p, source->record.bytes, source->record.len);
    (void)write_header(p, &own, source->settings.len, source->cnt);
    dsdn_store64(p + source->record.len, source->header.origin);
    dsdn_store64(p + source->record.len + 8, source->header.serial);
    if (parse(t)) {
        *transaction = t;
        return DSDN_OK;
    }
    free(t);
    return dsdn_fail(error, DSDN_E_MALFORMED, "a tail has a transaction that cannot be repeated");
}
