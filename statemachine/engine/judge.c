/* judge.c: is a batch valid after the state of its predecessor?  protocol.md, section 5: a function of state
 * and bytes alone; no reducer runs. */
#include "statemachine/engine/engine_internal.h"

#include "statemachine/gas.h"
#include "statemachine/quorum.h"
#include "statemachine/rules.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

static int refuse(struct dsdn_error *error, uint64_t sequence, int code, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
static int refuse(struct dsdn_error *error, uint64_t sequence, int code, const char *format, ...)
{
    char text[256];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    dsdn_fail(error, code, "%s", text);
    return dsdn_error_in(error, sequence), code;
}

const struct dsdn_certificate dsdn_certificate_verified = {0};

static int judge_chain(const struct dsdn_sys_row_head *head, const struct dsdn_header *h,
                       struct dsdn_error *error)
{
    if (!dsdn_equal32(h->genesis, head->genesis))
        return refuse(error, h->sequence, DSDN_E_WRONG_GENESIS, "the batch belongs to a different network");
    if (h->sequence != head->sequence)
        return refuse(error, h->sequence, DSDN_E_CHAIN, "got sequence %llu; expected %llu",
                      (unsigned long long)h->sequence, (unsigned long long)head->sequence);
    if (!dsdn_equal32(h->prev, head->batch_hash))
        return refuse(error, h->sequence, DSDN_E_CHAIN, "prev is not the hash of the batch before it");
    return DSDN_OK;
}

enum dsdn_right dsdn_engine_right(const struct dsdn_engine *e, const uint8_t publisher[32], uint64_t epoch)
{
    const struct dsdn_sys_row_head *head = dsdn_head(&e->state);
    if (dsdn_zero32(publisher)) return DSDN_RIGHT_UNKNOWN; /* of a takeover: nobody's key */
    if (epoch == head->authority_epoch && dsdn_equal32(publisher, head->authority)) return DSDN_RIGHT_CURRENT;
    return epoch == head->next_epoch && dsdn_equal32(publisher, head->next_authority) ? DSDN_RIGHT_ANNOUNCED
                                                                                      : DSDN_RIGHT_UNKNOWN;
}

static int judge_publisher(const struct dsdn_engine *e, const struct dsdn_header *h, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(&e->state);
    switch (dsdn_engine_right(e, h->publisher, h->committee_epoch)) {
    case DSDN_RIGHT_CURRENT: return DSDN_OK;
    case DSDN_RIGHT_ANNOUNCED:
        if (h->time_ms >= head->next_from) return DSDN_OK;
        return refuse(error, h->sequence, DSDN_E_AUTHORITY,
                      "time_ms %llu: the hand-off to epoch %llu begins at %llu",
                      (unsigned long long)h->time_ms, (unsigned long long)head->next_epoch,
                      (unsigned long long)head->next_from);
    default:
        return refuse(
            error, h->sequence, DSDN_E_AUTHORITY,
            "the publisher or its committee epoch %llu is not the current sequencer (epoch %llu)",
            (unsigned long long)h->committee_epoch, (unsigned long long)head->authority_epoch);
    }
}

static int judge_certificate(const struct dsdn_engine *e, const struct dsdn_prepared *p,
                             const struct dsdn_certificate *certificate, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(&e->state);
    const struct dsdn_header *h = &p->batch.header;
    if (certificate == &dsdn_certificate_verified) return DSDN_OK;
    if (certificate->set_id != head->quorum_set)
        return refuse(error, h->sequence, DSDN_E_AUTHORITY,
                      "the certificate is from set %u, but the current quorum is set %u", certificate->set_id,
                      head->quorum_set);
    uint8_t members[DSDN_QUORUM_MEMBER_MAX * 32];
    uint32_t n = dsdn_quorum_members(&e->state, members, DSDN_QUORUM_MEMBER_MAX);
    int rc = dsdn_certificate_verify(certificate, members, n, head->quorum_pct, h->genesis, h->sequence,
                                     p->batch.hash, e->keys, error);
    return rc ? (dsdn_error_in(error, h->sequence), rc) : DSDN_OK;
}

/* Rule 7 for a certified catalogue. */
static int judge_certified(const struct dsdn_engine *e, const struct dsdn_prepared *p,
                           const struct dsdn_certificate *certificate, struct dsdn_error *error)
{
    const struct dsdn_header *h = &p->batch.header;
    uint64_t epoch = dsdn_head(&e->state)->authority_epoch;
    if (!dsdn_zero32(h->publisher) || !dsdn_zero32(p->batch.signature) || !dsdn_zero32(p->batch.signature + 32))
        return refuse(error, h->sequence, DSDN_E_AUTHORITY, "the publisher and the signature must be zero in a certified log");
    if (h->committee_epoch != epoch)
        return refuse(error, h->sequence, DSDN_E_AUTHORITY, "the batch is for epoch %llu, but the current epoch is %llu",
                      (unsigned long long)h->committee_epoch, (unsigned long long)epoch);
    if (!certificate) return refuse(error, h->sequence, DSDN_E_AUTHORITY, "a batch of a certified log needs a quorum certificate");
    return judge_certificate(e, p, certificate, error);
}

static int judge_authority(const struct dsdn_engine *e, const struct dsdn_prepared *p,
                           const struct dsdn_certificate *certificate, struct dsdn_error *error)
{
    const struct dsdn_state *s = &e->state;
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    const struct dsdn_header *h = &p->batch.header;
    if (e->catalogue->certified) return judge_certified(e, p, certificate, error);
    if (!dsdn_zero32(h->publisher)) {
        if (p->takeover_cnt)
            return refuse(error, h->sequence, DSDN_E_AUTHORITY,
                          "only a failover batch may contain AuthorityReplaced");
        return judge_publisher(e, h, error);
    }
    /* Takeover: the quorum certificate stands in place of the signature (protocol.md, section 9). */
    if (p->bundle_cnt != 1 || p->bundles[0].bundle.kind != DSDN_BUNDLE_AUTHORITY || p->op_cnt != 1 ||
        p->takeover_cnt != 1)
        return refuse(
            error, h->sequence, DSDN_E_AUTHORITY,
            "a failover batch must contain exactly one sequencer bundle with exactly one AuthorityReplaced");
    if (h->committee_epoch != head->authority_epoch)
        return refuse(error, h->sequence, DSDN_E_AUTHORITY,
                      "the failover batch is for epoch %llu, but the current epoch is %llu",
                      (unsigned long long)h->committee_epoch, (unsigned long long)head->authority_epoch);
    if (h->cursor.height != head->cursor_height || h->cursor.blob_index != head->cursor_index)
        return refuse(error, h->sequence, DSDN_E_CURSOR,
                      "a failover batch must not change da_cursor");
    if (!certificate)
        return refuse(error, h->sequence, DSDN_E_AUTHORITY, "a failover batch needs a quorum certificate");
    return judge_certificate(e, p, certificate, error);
}

/* The first event that `version` does not have, or NULL.  A network without founders has no other way to a later version than
 * UpgradeAdopted, so there that event is never too early. */
static const struct dsdn_op *first_too_early(const struct dsdn_engine *e, const struct dsdn_prepared *p, uint64_t version)
{
    enum { TYPE_UPGRADE_ADOPTED = 0x0D03 };
    for (uint32_t i = 0; p->since > version && i < p->op_cnt; i++) {
        const struct dsdn_event_desc *desc = &p->catalogue->events->events[p->ops[i].event];
        bool adopts = desc->type == TYPE_UPGRADE_ADOPTED && !dsdn_head(&e->state)->founder_m;
        if (!adopts && dsdn_event_since(desc, p->ops[i].version) > version) return &p->ops[i];
    }
    return NULL;
}

/* With the log's own module, an event that cannot be read is the batch's fault, unless a later release may have it built in. */
static bool knows_all_events(const struct dsdn_engine *e, const struct dsdn_catalogue *rules, const struct dsdn_prepared *p)
{
    struct dsdn_rules_record record;
    if (p->unknown_type && p->unknown_code >> 8 == 0) return false;
    return rules->rules && dsdn_rules_find(&e->state, DSDN_RULES_NUMBER(rules->version), &record) && record.size &&
           dsdn_equal32(record.identity, rules->rules->identity);
}

static int judge_types(const struct dsdn_engine *e, const struct dsdn_prepared *p, uint64_t version,
                       struct dsdn_error *error)
{
    uint64_t sequence = p->batch.header.sequence;
    const struct dsdn_catalogue *rules = e->catalogue;
    /* Only the state knows a ledger's rules, so its batch may have been prepared for others.  It remains the same batch. */
    int rc = e->is_ledger ? dsdn_rules_bind(e, (struct dsdn_prepared *)p, version, &rules, error) : dsdn_catalogue_version(rules, version, error);
    if (rc) return dsdn_error_in(error, sequence), rc;
    uint32_t bundle = p->unknown_bundle, index = p->unknown_index;
    const struct dsdn_op *op = p->unknown_type ? NULL : first_too_early(e, p, version);
    if ((p->unknown_type || op) && rules->loaded && !knows_all_events(e, rules, p)) {
        if (op) dsdn_prepared_position(p, (uint32_t)(op - p->ops), &bundle, &index);
        rc = refuse(error, sequence, DSDN_E_UPGRADE_REQUIRED,
                    "this build of the catalogue %s cannot read an event of type 0x%04X here; use the module that the sequencer runs",
                    e->catalogue->name, op ? p->catalogue->events->events[op->event].type : p->unknown_code);
    } else if (p->unknown_type)
        rc = refuse(error, sequence, DSDN_E_TYPE_DISABLED,
                    "event type 0x%04x version %u is not known to the protocol", p->unknown_code,
                    p->unknown_version);
    else if (op) {
        const struct dsdn_event_desc *events = p->catalogue->events->events;
        uint64_t since = dsdn_event_since(&events[op->event], op->version);
        dsdn_prepared_position(p, (uint32_t)(op - p->ops), &bundle, &index);
        rc = refuse(error, sequence, DSDN_E_TYPE_DISABLED, "%s v%u requires protocol version %u.%u.%u",
                    events[op->event].name, op->version, (unsigned)(since >> 32), (unsigned)(since >> 16 & 0xffff),
                    (unsigned)(since & 0xffff));
    }
    if (rc && error) {
        error->bundle = bundle;
        error->event = index;
    }
    return rc;
}

static int judge_time(const struct dsdn_sys_row_head *head, const struct dsdn_header *h,
                      struct dsdn_error *error)
{
    const struct dsdn_origin *o = &h->origin;
    if (!head->has_primary) {
        if (o->height || o->time_ms || !dsdn_zero32(o->hash) || h->cursor.height || h->cursor.blob_index)
            return refuse(error, h->sequence, DSDN_E_TIME,
                          "da_origin and da_cursor must be zero on a network without a DA layer");
    } else {
        if (o->height < head->origin_height)
            return refuse(error, h->sequence, DSDN_E_TIME, "da_origin decreases from height %llu to %llu",
                          (unsigned long long)head->origin_height, (unsigned long long)o->height);
        /* Before batch 0 the head names da_start: its hash is known, its time is not. */
        bool same =
            dsdn_equal32(o->hash, head->origin_hash) && (!head->sequence || o->time_ms == head->origin_time);
        if (o->height == head->origin_height && !same)
            return refuse(error, h->sequence, DSDN_E_TIME, "da_origin names a different header for height %llu",
                          (unsigned long long)o->height);
        if (h->cursor.height > o->height)
            return refuse(error, h->sequence, DSDN_E_CURSOR,
                          "da_cursor at height %llu is beyond da_origin at %llu",
                          (unsigned long long)h->cursor.height, (unsigned long long)o->height);
        if (h->cursor.height < head->cursor_height ||
            (h->cursor.height == head->cursor_height && h->cursor.blob_index < head->cursor_index))
            return refuse(error, h->sequence, DSDN_E_CURSOR, "da_cursor decreases");
    }
    uint64_t least = head->time_ms > o->time_ms ? head->time_ms : o->time_ms;
    if (h->time_ms < least)
        return refuse(error, h->sequence, DSDN_E_TIME,
                      "time_ms %llu is before %llu, the later of prev and da_origin",
                      (unsigned long long)h->time_ms, (unsigned long long)least);
    return DSDN_OK;
}

bool dsdn_backlog(const struct dsdn_state *s, const struct dsdn_header *h)
{
    struct dsdn_header unmoved = *h;
    unmoved.cursor = (struct dsdn_cursor){dsdn_head(s)->cursor_height, dsdn_head(s)->cursor_index};
    struct dsdn_tick tick = dsdn_tick_of(s, &unmoved);
    uint32_t budget = dsdn_deadline_budget(s, &tick);
    struct dsdn_rules_record record;
    if (s->tables[dsdn_sys_TABLE_deadline].live_cnt <= budget) return false;
    /* A ledger's faulty deadlines might never end it. */
    if (dsdn_rules_find(s, DSDN_RULES_NUMBER(dsdn_version_at(s, &tick)), &record)) return false;
    return dsdn_deadlines_due(s, &tick, budget + 1) > budget;
}

/* The way out of a backlog for a ledger that does not record its rules yet. */
static bool only_publishes_rules(const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    if (!e->is_ledger || p->bundle_cnt != 1 || !p->op_cnt || p->bundles->bundle.kind != DSDN_BUNDLE_AUTHORITY) return false;
    const struct dsdn_event_desc *events = p->catalogue->events->events;
    const uint32_t markers = events[p->ops->event].type == DSDN_TYPE_STRICT_ANNOUNCED;
    return p->op_cnt == markers + 1 && events[p->ops[markers].event].type == DSDN_TYPE_RULES_PUBLISHED;
}

/* Does the batch hold nothing but pool bundles of governance events, by authors who can govern? */
static bool only_governs(const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    for (const struct dsdn_prepared_bundle *b = p->bundles; b < p->bundles + p->bundle_cnt; b++)
        if (b->bundle.kind != DSDN_BUNDLE_POOL || !dsdn_backlog_admits(&e->state, b->bundle.author) ||
            !dsdn_weigh(p->catalogue->reducers, &b->bundle, p->ops + b->first_op).governance)
            return false;
    return true;
}

/* `bundles` and `gas` are those of earlier parts of the batch. */
static int judge_gas(const struct dsdn_engine *e, const struct dsdn_prepared *p, uint64_t bundles, uint64_t gas,
                     struct dsdn_error *error)
{
    const struct dsdn_state *s = &e->state;
    if (!DSDN_SETTING(s, batch_bundles) && !DSDN_SETTING(s, batch_gas)) return DSDN_OK;
    for (uint32_t i = 0; i < p->bundle_cnt; i++) {
        const struct dsdn_prepared_bundle *b = &p->bundles[i];
        if (b->bundle.kind != DSDN_BUNDLE_POOL) continue;
        bundles++;
        gas += dsdn_weigh(p->catalogue->reducers, &b->bundle, p->ops + b->first_op).gas;
    }
    if (dsdn_batch_holds(s, bundles, gas)) return DSDN_OK;
    return refuse(error, p->batch.header.sequence, DSDN_E_TOO_LARGE,
                  "%llu pool bundles with %llu gas; batch_bundles is %lld and batch_gas is %lld", (unsigned long long)bundles,
                  (unsigned long long)gas, (long long)DSDN_SETTING(s, batch_bundles), (long long)DSDN_SETTING(s, batch_gas));
}

static int judge_bundles(const struct dsdn_engine *e, const struct dsdn_prepared *p, const struct dsdn_tick *tick,
                         struct dsdn_error *error)
{
    const struct dsdn_state *s = &e->state;
    const struct dsdn_header *h = &p->batch.header;
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    bool others = false;
    for (uint32_t i = 0; i < p->bundle_cnt; i++) {
        if (p->bundles[i].bundle.kind != DSDN_BUNDLE_DIRECT) {
            others = true;
            continue;
        }
        if (!head->has_primary || others) {
            refuse(error, h->sequence, DSDN_E_CURSOR, "%s",
                   others ? "direct bundles must come before all others"
                          : "a network without a DA layer cannot have direct bundles");
            if (error) error->bundle = i;
            return DSDN_E_CURSOR;
        }
    }
    /* Of a takeover nothing is asked here: only it can end a silence in which deadlines pile up. */
    if (dsdn_zero32(h->publisher) || !dsdn_backlog(s, h)) return DSDN_OK;
    bool v3 = dsdn_version_at(s, tick) >= DSDN_PROTOCOL(3, 0, 0);
    if ((p->bundle_cnt && !(v3 && only_governs(e, p)) && !only_publishes_rules(e, p)) || h->cursor.height != head->cursor_height ||
        h->cursor.blob_index != head->cursor_index)
        return refuse(error, h->sequence, DSDN_E_BACKLOG,
                      "more than %u deadlines are due, so the batch must be empty%s and must not change da_cursor",
                      dsdn_deadline_budget(s, tick), v3 ? ", apart from founders' governance," : "");
    return DSDN_OK;
}

static int judge_size(const struct dsdn_state *s, uint64_t sequence, size_t len, struct dsdn_error *error)
{
    if (len <= (uint64_t)DSDN_SETTING(s, batch_max)) return DSDN_OK;
    return refuse(error, sequence, DSDN_E_TOO_LARGE, "a batch of %zu bytes; batch_max is %lld", len,
                  (long long)DSDN_SETTING(s, batch_max));
}

int dsdn_engine_judge(const struct dsdn_engine *e, const struct dsdn_prepared *p,
                      const struct dsdn_certificate *certificate, struct dsdn_error *error)
{
    const struct dsdn_state *s = &e->state;
    const struct dsdn_header *h = &p->batch.header;
    int rc = judge_chain(dsdn_head(s), h, error);
    if (!rc) rc = judge_size(s, h->sequence, p->batch.len, error);
    if (rc) return rc;
    struct dsdn_tick tick = dsdn_tick_of(s, h);
    rc = judge_types(e, p, dsdn_version_at(s, &tick), error);
    if (!rc) rc = judge_authority(e, p, certificate, error);
    if (!rc) rc = judge_time(dsdn_head(s), h, error);
    if (!rc) rc = judge_bundles(e, p, &tick, error);
    if (!rc) rc = judge_gas(e, p, 0, 0, error);
    if (!rc && e->is_ledger) rc = dsdn_rules_judge(e, p, dsdn_version_at(s, &tick), error);
    return rc;
}

/* The header was judged when the batch opened, and its schedules have run, so the head has the batch's version. */
int dsdn_engine_judge_part(const struct dsdn_engine *e, struct dsdn_prepared *part, struct dsdn_error *error)
{
    const uint64_t sequence = part->batch.header.sequence, version = dsdn_head(&e->state)->version;
    assert(e->paused);
    int rc = judge_size(&e->state, sequence, e->load.bytes + part->batch.len, error);
    if (!rc) rc = judge_types(e, part, version, error);
    if (!rc && part->takeover_cnt)
        rc = refuse(error, sequence, DSDN_E_AUTHORITY, "only a failover batch may contain AuthorityReplaced");
    for (uint32_t i = 0; !rc && i < part->bundle_cnt; i++)
        if (part->bundles[i].bundle.kind == DSDN_BUNDLE_DIRECT)
            rc = refuse(error, sequence, DSDN_E_CURSOR, "direct bundles must come before all others");
    if (!rc) rc = judge_gas(e, part, e->load.pool_bundles, e->load.pool_gas, error);
    return !rc && e->is_ledger ? dsdn_rules_judge(e, part, version, error) : rc;
}
