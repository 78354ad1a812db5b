#include "services/sequencer/rival.h"

#include "services/sequencer/sequencer.h"

#include <stdio.h>

enum { RIVAL_HEIGHTS = 50 };

static uint64_t read_up_to(const struct sequencer *seq)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(seq->follow, &log);
    return log.newest.height;
}

static bool signed_here(const struct sequencer *seq, uint64_t sequence, const uint8_t hash[32])
{
    const struct dsdn_signed *own = dsdn_signer_find(seq->signer, sequence);
    return sequence < dsdn_signer_floor(seq->signer) || (own && dsdn_equal32(own->lock.hash, hash));
}

static void judge(struct sequencer *seq, struct dsdn_view batch)
{
    struct dsdn_header h;
    uint8_t hash[32];
    char text[200];
    if (dsdn_header_decode(batch.bytes, batch.len, &h, NULL) || !dsdn_equal32(h.publisher, seq->key.public_key))
        return;
    dsdn_batch_hash(batch.bytes, hash);
    if (h.origin.height <= seq->first_head || signed_here(seq, h.sequence, hash)) return;
    seq->rival.height = read_up_to(seq);
    snprintf(text, sizeof text, "another process signs with this key: batch %llu was not signed here",
             (unsigned long long)h.sequence);
    dsdn_trouble_on(seq->lines, &seq->rival.trouble, "coordinator", text,
                    "stop the other coordinator; if you run no other, the key has been stolen");
}

/* What was applied just now can be read when it is durable.  It is rare that somebody else signed it. */
static void judge_applied(struct sequencer *seq, uint64_t sequence)
{
    struct dsdn_store *store = dsdn_follow_store(seq->follow);
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    if (!dsdn_store_sync(store, NULL) && !dsdn_store_read(store, sequence, &buffer, &record, NULL))
        judge(seq, (struct dsdn_view){record.batch, record.len});
    dsdn_buffer_free(&buffer);
}

void rival_look(struct sequencer *seq, const struct dsdn_follow_event *e)
{
    if (sequencer_member_key(seq) || !seq->first_head) return; /* members of a committee publish in turn */
    if (e->kind == DSDN_FOLLOW_EVIDENCE && e->evidence == DSDN_EVIDENCE_EQUIVOCATION) {
        judge(seq, e->bytes);
        judge(seq, e->second);
    } else if (e->kind == DSDN_FOLLOW_APPLIED && e->origin.height > seq->first_head &&
               !signed_here(seq, e->sequence, e->hash)) {
        judge_applied(seq, e->sequence);
    }
}

void rival_turn(struct sequencer *seq)
{
    if (seq->rival.trouble.on && read_up_to(seq) > seq->rival.height + RIVAL_HEIGHTS)
        dsdn_trouble_off(seq->lines, &seq->rival.trouble, "coordinator");
}

void rival_health(const struct sequencer *seq, struct health *h)
{
    if (seq->rival.trouble.on)
        health_because(h, "KEY_IN_USE", seq->rival.trouble.advice, "%s", seq->rival.trouble.message);
}
