#include "sinks/fallback/petition.h"

#include "roles/events.h"
#include "statemachine/catalogue.h"

#include <stdlib.h>

enum { ENTRY_LEN = 32 + 64, FRAME_MOST = 2 + 1 + 5 };

struct dsdn_list *dsdn_petition_approvals(uint32_t event, void *fields)
{
    for (const struct dsdn_field *f = dsdn_event_fields(&dsdn_event_table.events[event]); f->name; f++)
        if (strcmp(f->name, "approvals") == 0)
            return (struct dsdn_list *)(void *)((uint8_t *)fields + f->offset);
    return NULL;
}

void dsdn_petition_end(struct dsdn_petition *p)
{
    dsdn_buffer_free(&p->bundle);
    *p = (struct dsdn_petition){.cnt = 0};
}

/* Header of the bundle, frame of the event, payload.  `approvals` is the last field of every event that has
 * it. */
static void write_bundle(struct dsdn_petition *p, const struct dsdn_event_desc *desc,
                         const uint8_t author[32], uint64_t nonce, uint64_t valid_until,
                         const uint8_t *payload, uint32_t len)
{
    uint8_t *b = p->bundle.bytes, *frame = b + DSDN_BUNDLE_LEN, *at = frame;
    memset(b, 0, DSDN_BUNDLE_LEN);
    b[0] = DSDN_BUNDLE_POOL;
    b[DSDN_BUNDLE_AT_SCHEME] = DSDN_SCHEME_ED25519;
    memcpy(b + DSDN_BUNDLE_AT_AUTHOR, author, 32);
    dsdn_store64(b + DSDN_BUNDLE_AT_NONCE, nonce);
    dsdn_store64(b + DSDN_BUNDLE_AT_VALID_UNTIL, valid_until);
    dsdn_store16(b + DSDN_BUNDLE_AT_EVENT_COUNT, 1);
    dsdn_store16(at, desc->type);
    at[2] = desc->version;
    at = dsdn_varint_put(at + 3, len);
    memcpy(at, payload, len);
    at += len;
    dsdn_store32(b + DSDN_BUNDLE_AT_EVENTS_LEN, (uint32_t)(at - frame));
    p->bundle.len = (size_t)(at - b);
    p->approvals = p->bundle.len - p->cnt * (size_t)ENTRY_LEN;
}

int dsdn_petition_begin(struct dsdn_petition *p, const uint8_t genesis[32], uint32_t event, void *fields,
                        uint64_t nonce, uint64_t valid_until, const uint8_t *signers, uint32_t cnt,
                        struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    struct dsdn_list *approvals = dsdn_petition_approvals(event, fields);
    uint32_t len = 0;
    dsdn_petition_end(p);
    if (!approvals || !cnt || cnt > DSDN_PETITION_SIGNERS)
        return dsdn_fail(error, DSDN_E_USAGE, "validators do not approve events of type %s", desc->name);
    uint8_t *entries = calloc(cnt, ENTRY_LEN), *payload = malloc(DSDN_PAYLOAD_MAX);
    int rc = entries && payload
                 ? dsdn_buffer_reserve(&p->bundle, DSDN_BUNDLE_LEN + FRAME_MOST + DSDN_PAYLOAD_MAX, error)
                 : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a bundle");
    for (uint32_t i = 1; !rc && i < cnt; i++)
        memcpy(entries + (i - 1) * (size_t)ENTRY_LEN, signers + 32 * (size_t)i, 32);
    *approvals = (struct dsdn_list){.items = entries, .count = cnt - 1, .len = (cnt - 1) * ENTRY_LEN};
    if (!rc) rc = dsdn_event_encode(desc, desc->version, fields, payload, DSDN_PAYLOAD_MAX, &len, error);
    *approvals = (struct dsdn_list){.items = NULL};
    if (!rc) {
        memcpy(p->genesis, genesis, 32);
        p->cnt = cnt - 1;
        write_bundle(p, desc, signers, nonce, valid_until, payload, len);
    } else {
        dsdn_petition_end(p);
    }
    free(entries);
    free(payload);
    return rc;
}

/* ---- signatures ---- */

static bool is_missing(const uint8_t signature[64])
{
    return dsdn_zero32(signature) && dsdn_zero32(signature + 32);
}

/* Where the key's signature belongs; NULL: nowhere. */
static uint8_t *place_of(const struct dsdn_petition *p, const uint8_t key[32])
{
    uint8_t *b = p->bundle.bytes;
    if (!b) return NULL;
    if (dsdn_equal32(b + DSDN_BUNDLE_AT_AUTHOR, key)) return b + DSDN_BUNDLE_AT_SIGNATURE;
    for (uint32_t i = 0; i < p->cnt; i++)
        if (dsdn_equal32(b + p->approvals + i * (size_t)ENTRY_LEN, key))
            return b + p->approvals + i * (size_t)ENTRY_LEN + 32;
    return NULL;
}

bool dsdn_petition_wants(const struct dsdn_petition *p, const uint8_t key[32])
{
    const uint8_t *place = p->done || p->refusal.code ? NULL : place_of(p, key);
    if (!place) return false;
    if (place != p->bundle.bytes + DSDN_BUNDLE_AT_SIGNATURE) return is_missing(place);
    for (uint32_t i = 0; i < p->cnt; i++)
        if (is_missing(p->bundle.bytes + p->approvals + i * (size_t)ENTRY_LEN + 32)) return false;
    return true;
}

static bool message_of(const struct dsdn_petition *p, bool author, uint8_t digest[32])
{
    const uint8_t *at = p->bundle.bytes, *end = at + p->bundle.len, *events;
    struct dsdn_bundle b;
    struct dsdn_frame f;
    if (dsdn_bundle_next(p->bundle.bytes, &at, end, &b, NULL)) return false;
    events = b.events;
    if (dsdn_frame_next(b.events, &events, end, &f, NULL)) return false;
    if (author) {
        dsdn_bundle_message(p->genesis, &b, digest);
        return true;
    }
    return !dsdn_embedded_message(&dsdn_event_table.events[dsdn_event_find(&dsdn_event_table, f.type)],
                                  f.version, "approvals", p->genesis, b.author, b.nonce, f.payload, f.len,
                                  digest, NULL);
}

void dsdn_petition_take(struct dsdn_petition *p, const uint8_t key[32], const uint8_t signature[64])
{
    uint8_t *place = place_of(p, key), digest[32];
    if (!dsdn_petition_wants(p, key)) return;
    bool author = place == p->bundle.bytes + DSDN_BUNDLE_AT_SIGNATURE;
    if (!message_of(p, author, digest) || !dsdn_verify(NULL, key, digest, signature)) {
        dsdn_fail(&p->refusal, DSDN_E_SIGNATURE, "a member's signature does not verify");
        return;
    }
    memcpy(place, signature, 64);
    p->done = author;
}

void dsdn_petition_refused(struct dsdn_petition *p, const char *who, const char *why)
{
    if (!p->refusal.code) dsdn_fail(&p->refusal, DSDN_E_AUTHORITY, "%s: %.300s", who, why);
}
