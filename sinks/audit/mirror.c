#include "sinks/audit/mirror.h"

#include "roles/committee/queries.h"
#include "roles/gas/queries.h"

/* The field `ref`: this tag and three big-endian numbers, so that its hex digits can be read. */
#define REF_TAG "dsdnaud1"
enum { AT_FIRST_BATCH = 8, AT_RECORDS = 16, AT_BATCH = 24 };

enum { PUBLIC_PERIOD_MIN_MS = 3600000 };

static void offer_entry(struct dsdn_outbox *outbox, const struct dsdn_row_audit_chain *chain, const struct dsdn_audit_entry *entry)
{
    uint8_t ref[32];
    memcpy(ref, REF_TAG, AT_FIRST_BATCH);
    dsdn_store64_be(ref + AT_FIRST_BATCH, entry->first_batch);
    dsdn_store64_be(ref + AT_RECORDS, entry->tip.records);
    dsdn_store64_be(ref + AT_BATCH, entry->batch);
    struct dsdn_duty duty = {.event = dsdn_EVENT_audit_record_posted, .subject = chain->next_seq, .force_after_ms = DSDN_DUTY_NEVER_FORCED};
    struct dsdn_ev_audit_record_posted event = {
        .log_type = (uint16_t)entry->type, .ref = ref, .seq = chain->next_seq, .prev = chain->head, .body_hash = entry->tip.hash};
    dsdn_outbox_put(outbox, &duty, &event);
}

static void offer_seal(struct dsdn_outbox *outbox, const struct dsdn_row_audit_chain *chain)
{
    struct dsdn_duty duty = {.event = dsdn_EVENT_worm_segment_sealed, .subject = chain->segments, .force_after_ms = DSDN_DUTY_NEVER_FORCED};
    struct dsdn_ev_worm_segment_sealed event = {.segment = chain->segments, .first = chain->sealed, .last = chain->next_seq - 1, .root = chain->head};
    dsdn_outbox_put(outbox, &duty, &event);
}

/* A da_sync record is not news, because posting an entry makes a batch, and so could make such a record. */
static bool has_news(const struct dsdn_audit_mirror *m, const struct dsdn_audit_progress *file)
{
    return file->current && file->notable > (m->entry.first_batch == file->last.first_batch ? m->entry.tip.records : 0);
}

/* Periods begin in the same batch for all validators, so their entries share the next one. */
static uint64_t period_of(const struct dsdn_audit_mirror *m, const struct dsdn_state *s)
{
    uint64_t length_ms = (uint64_t)DSDN_SETTING(s, validator_epoch_ms);
    if (!m->is_devnet && length_ms < PUBLIC_PERIOD_MIN_MS) length_ms = PUBLIC_PERIOD_MIN_MS;
    return dsdn_head(s)->time_ms / length_ms + 1;
}

void dsdn_audit_mirror_offer(struct dsdn_audit_mirror *m, struct dsdn_outbox *outbox, const struct dsdn_state *s, const uint8_t key[32],
                             const struct dsdn_audit_progress *file)
{
    static const struct dsdn_row_audit_chain none;
    uint32_t row = dsdn_audit_chain_find(s, key);
    const struct dsdn_row_audit_chain *chain = row == DSDN_NO_ROW ? &none : dsdn_audit_chain_at(s, row);
    uint64_t period = period_of(m, s);
    bool landed = chain->next_seq >= m->entry_cnt;
    if (landed) m->mirrored = m->entry.tip.records;
    if (!dsdn_validator_active(s, key) || !dsdn_gas_to_spare(s, key)) return;
    if (chain->next_seq - chain->sealed >= DSDN_AUDIT_SEGMENT_ENTRIES) {
        offer_seal(outbox, chain);
        return;
    }
    if (landed && (period == m->period || !has_news(m, file))) return;
    if (landed) {
        m->entry = file->last;
        m->period = period;
    }
    m->entry_cnt = chain->next_seq + 1; /* also after a rollback */
    offer_entry(outbox, chain, &m->entry);
}

bool dsdn_audit_entry_read(const struct dsdn_op *op, struct dsdn_audit_entry *entry)
{
    struct dsdn_ev_audit_record_posted e;
    if (!dsdn_event_try_decode(&dsdn_event_table.events[dsdn_EVENT_audit_record_posted], op->payload, op->payload + op->len, op->version, &e) ||
        memcmp(e.ref, REF_TAG, AT_FIRST_BATCH) != 0)
        return false;
    *entry = (struct dsdn_audit_entry){.first_batch = dsdn_load64_be(e.ref + AT_FIRST_BATCH),
                                       .batch = dsdn_load64_be(e.ref + AT_BATCH),
                                       .type = (enum dsdn_audit_type)e.log_type,
                                       .tip.records = dsdn_load64_be(e.ref + AT_RECORDS)};
    memcpy(entry->tip.hash, e.body_hash, 32);
    return true;
}
