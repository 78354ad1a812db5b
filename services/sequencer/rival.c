#include "services/sequencer/rival.h"

#include "services/coordinator/coordinator.h"

#include <stdio.h>

enum { RIVAL_HEIGHTS = 50 };

static uint64_t read_up_to(const struct coordinator *c)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(c->follow, &log);
    return log.newest.height;
}

static bool signed_here(const struct coordinator *c, uint64_t sequence, const uint8_t hash[32])
{
    const struct dsdn_signed *own = dsdn_signer_find(c->signer, sequence);
    return sequence < dsdn_signer_floor(c->signer) || (own && dsdn_equal32(own->lock.hash, hash));
}

static void judge(struct coordinator *c, struct dsdn_view batch)
{
    struct dsdn_header h;
    uint8_t hash[32];
    char text[200];
    if (dsdn_header_decode(batch.bytes, batch.len, &h, NULL) || !dsdn_equal32(h.publisher, c->key.public_key))
        return;
    dsdn_batch_hash(batch.bytes, hash);
    if (h.origin.height <= c->first_head || signed_here(c, h.sequence, hash)) return;
    c->rival.height = read_up_to(c);
    snprintf(text, sizeof text, "another process signs with this key: batch %llu was not signed here",
             (unsigned long long)h.sequence);
    dsdn_trouble_on(c->lines, &c->rival.trouble, "coordinator", text,
                    "stop the other coordinator; if you run no other, the key has been stolen");
}

/* What was applied just now can be read when it is durable.  It is rare that somebody else signed it. */
static void judge_applied(struct coordinator *c, uint64_t sequence)
{
    struct dsdn_store *store = dsdn_follow_store(c->follow);
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    if (!dsdn_store_sync(store, NULL) && !dsdn_store_read(store, sequence, &buffer, &record, NULL))
        judge(c, (struct dsdn_view){record.batch, record.len});
    dsdn_buffer_free(&buffer);
}

void rival_look(struct coordinator *c, const struct dsdn_follow_event *e)
{
    if (c->committee || !c->first_head) return; /* members of a committee publish in turn */
    if (e->kind == DSDN_FOLLOW_EVIDENCE && e->evidence == DSDN_EVIDENCE_EQUIVOCATION) {
        judge(c, e->bytes);
        judge(c, e->second);
    } else if (e->kind == DSDN_FOLLOW_APPLIED && e->origin.height > c->first_head &&
               !signed_here(c, e->sequence, e->hash)) {
        judge_applied(c, e->sequence);
    }
}

void rival_turn(struct coordinator *c)
{
    if (c->rival.trouble.on && read_up_to(c) > c->rival.height + RIVAL_HEIGHTS)
        dsdn_trouble_off(c->lines, &c->rival.trouble, "coordinator");
}

void rival_health(const struct coordinator *c, struct health *h)
{
    if (c->rival.trouble.on)
        health_because(h, "KEY_IN_USE", c->rival.trouble.advice, "%s", c->rival.trouble.message);
}
