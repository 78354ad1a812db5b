#include "sinks/fallback/shelf.h"

#include "log/array.h"
#include "log/batch.h"
#include "log/fallback_message.h"
#include "sinks/publish/journal.h"

#include <stdlib.h>

enum { FIXED = 40, FILE_SMALL = 1 << 20 };

struct kept {
    uint64_t sequence;
    uint8_t hash[32], *certificate;
    uint32_t len;
};

struct dsdn_shelf {
    struct dsdn_journal *journal;
    struct kept *kept; /* ascending by sequence */
    uint32_t cnt, cap;
    uint64_t floor;
};

/* The first one of this sequence or above. */
static uint32_t place_of(const struct dsdn_shelf *s, uint64_t sequence)
{
    uint32_t low = 0, high = s->cnt;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (s->kept[middle].sequence < sequence)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void forget(struct dsdn_shelf *s, uint64_t next)
{
    uint32_t gone = place_of(s, next);
    for (uint32_t i = 0; i < gone; i++) free(s->kept[i].certificate);
    s->cnt -= gone;
    if (gone) memmove(s->kept, s->kept + gone, s->cnt * sizeof *s->kept);
    if (next > s->floor) s->floor = next;
}

static int add(struct dsdn_shelf *s, uint64_t sequence, const uint8_t hash[32], struct dsdn_view certificate,
               struct dsdn_error *error)
{
    uint8_t *copy = malloc(certificate.len);
    if (!copy || !ARRAY_ROOM(s->kept, s->cnt, s->cap)) {
        free(copy);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a certificate");
    }
    memcpy(copy, certificate.bytes, certificate.len);
    uint32_t at = place_of(s, sequence);
    memmove(s->kept + at + 1, s->kept + at, (s->cnt - at) * sizeof *s->kept);
    s->kept[at] = (struct kept){.sequence = sequence, .certificate = copy, .len = (uint32_t)certificate.len};
    memcpy(s->kept[at].hash, hash, 32);
    s->cnt++;
    return DSDN_OK;
}

static int recall(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    struct dsdn_shelf *s = self;
    if (len == 8) {
        forget(s, dsdn_load64(payload));
        return DSDN_OK;
    }
    if (len <= FIXED) return dsdn_fail(error, DSDN_E_MALFORMED, "the certificate store has an unknown record");
    if (dsdn_load64(payload) < s->floor) return DSDN_OK;
    return add(s, dsdn_load64(payload), payload + 8, (struct dsdn_view){payload + FIXED, len - FIXED}, error);
}

int dsdn_shelf_open(const struct dsdn_io *io, const char *path, const uint8_t genesis[32], struct dsdn_shelf **shelf,
                    struct dsdn_error *error)
{
    struct dsdn_shelf *s = calloc(1, sizeof *s);
    bool created;
    uint64_t cut;
    *shelf = NULL;
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for certificates");
    struct dsdn_journal_options options = {.io = io,
                                           .path = path,
                                           .kind = DSDN_JOURNAL_SHELF,
                                           .genesis = genesis,
                                           .payload_max = FIXED + DSDN_CERTIFICATE_MAX,
                                           .record = recall,
                                           .self = s};
    int rc = dsdn_journal_open(&options, &s->journal, &created, &cut, error);
    if (rc)
        dsdn_shelf_close(s);
    else
        *shelf = s;
    return rc;
}

void dsdn_shelf_close(struct dsdn_shelf *s)
{
    if (!s) return;
    dsdn_journal_close(s->journal);
    for (uint32_t i = 0; i < s->cnt; i++) free(s->kept[i].certificate);
    free(s->kept);
    free(s);
}

static const struct kept *find(const struct dsdn_shelf *s, uint64_t sequence, const uint8_t hash[32])
{
    for (uint32_t i = place_of(s, sequence); i < s->cnt && s->kept[i].sequence == sequence; i++)
        if (dsdn_equal32(s->kept[i].hash, hash)) return &s->kept[i];
    return NULL;
}

struct dsdn_view dsdn_shelf_find(const struct dsdn_shelf *s, uint64_t sequence, const uint8_t hash[32])
{
    const struct kept *kept = find(s, sequence, hash);
    return kept ? (struct dsdn_view){kept->certificate, kept->len} : (struct dsdn_view){NULL, 0};
}

bool dsdn_shelf_any(const struct dsdn_shelf *s, uint64_t sequence)
{
    uint32_t at = place_of(s, sequence);
    return at < s->cnt && s->kept[at].sequence == sequence;
}

static int write_down(struct dsdn_journal *to, uint64_t sequence, const uint8_t hash[32], struct dsdn_view certificate,
                      struct dsdn_error *error)
{
    uint8_t head[FIXED];
    struct dsdn_view parts[2] = {{head, FIXED}, certificate};
    dsdn_store64(head, sequence);
    memcpy(head + 8, hash, 32);
    return dsdn_journal_append(to, parts, 2, error);
}

int dsdn_shelf_put(struct dsdn_shelf *s, uint64_t sequence, const uint8_t hash[32], struct dsdn_view certificate,
                   struct dsdn_error *error)
{
    if (sequence < s->floor || find(s, sequence, hash)) return DSDN_OK;
    int rc = write_down(s->journal, sequence, hash, certificate, error);
    if (!rc) rc = dsdn_journal_sync(s->journal, error);
    return rc ? rc : add(s, sequence, hash, certificate, error);
}

int dsdn_shelf_blob(const struct dsdn_shelf *s, struct dsdn_store *store, uint64_t sequence, struct dsdn_buffer *out,
                    struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    uint8_t hash[32];
    int rc = dsdn_store_read(store, sequence, &buffer, &record, error);
    out->len = 0;
    if (!rc) {
        dsdn_batch_hash(record.batch, hash);
        struct dsdn_view certificate = record.certificate.len ? record.certificate : dsdn_shelf_find(s, sequence, hash);
        if (!certificate.len)
            rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "no certificate is stored for batch %llu", (unsigned long long)sequence);
        if (!rc) rc = dsdn_buffer_add(out, (const uint8_t *)"DSDC", 4, error);
        if (!rc) rc = dsdn_buffer_add(out, certificate.bytes, certificate.len, error);
        if (!rc) rc = dsdn_buffer_add(out, record.batch, record.len, error);
    }
    dsdn_buffer_free(&buffer);
    return rc;
}

static int write_live(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    const struct dsdn_shelf *s = self;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < s->cnt; i++) {
        const struct kept *k = &s->kept[i];
        rc = write_down(to, k->sequence, k->hash, (struct dsdn_view){k->certificate, k->len}, error);
    }
    return rc;
}

int dsdn_shelf_settled(struct dsdn_shelf *s, uint64_t next, struct dsdn_error *error)
{
    if (next <= s->floor || !s->cnt || s->kept[0].sequence >= next) return DSDN_OK;
    uint8_t floor[8];
    forget(s, next);
    dsdn_store64(floor, next);
    /* Durable with the next certificate: what comes back after a crash is forgotten again. */
    if (s->cnt || dsdn_journal_bytes(s->journal) < FILE_SMALL)
        return dsdn_journal_append(s->journal, &(struct dsdn_view){floor, sizeof floor}, 1, error);
    return dsdn_journal_rewrite(s->journal, write_live, s, error);
}
