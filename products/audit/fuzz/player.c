/* player.c: applies moves as the batches that their story (write.c) will have, but unsigned, and with a
 * story's checks. */
#include "products/audit/fuzz/history.h"

#include "statemachine/engine/reducer_check.h"
#include "statemachine/ledger.h"
#include "statemachine/undo.h"

int player_open(struct player *p, struct opening opening, struct dsdn_error *error)
{
    const struct opening *old = &p->opening;
    struct dsdn_text text;
    if (p->story.step_cnt && old->example == opening.example && old->version == opening.version &&
        old->has_primary == opening.has_primary)
        return DSDN_OK;
    p->opening = opening;
    dsdn_story_close(&p->story);
    dsdn_text_init(&text, 2 * DSDN_FIXTURE_MAX, 0);
    opening_write(p->subject, opening, "It is only played.", &text);
    dsdn_text_format(&text, "batch\n");
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = dsdn_story_compile(&p->story, p->subject->catalogue, text.bytes, text.len, error);
    if (!rc) keyring_of_story(&p->ring, &p->story);
    dsdn_text_free(&text);
    return rc;
}

int player_begin(struct player *p, struct opening opening, struct dsdn_error *error)
{
    dsdn_engine_free(p->engine);
    p->engine = NULL;
    p->result = PLAYER_APPLIED;
    p->failure[0] = 0;
    int rc = player_open(p, opening, error);
    if (rc) return rc;
    p->batch.header = p->story.batches->header;
    return dsdn_story_begin(&p->story, &(struct dsdn_engine_options){.fingerprint = true}, &p->engine, error);
}

void player_free(struct player *p)
{
    dsdn_engine_free(p->engine);
    dsdn_prepared_free(&p->prepared);
    dsdn_buffer_free(&p->batch.bytes);
    dsdn_story_close(&p->story);
}

uint64_t player_height_at(const struct player *p, uint64_t time_ms)
{
    return p->story.genesis.event.da_start + (time_ms - dsdn_story_start(&p->story)) / DSDN_STORY_HEIGHT_MS;
}

/* ---- batches ---- */

enum { FRAME_HEAD = 3, BODY_MAX = DSDN_BUNDLE_LEN + FRAME_HEAD + DSDN_VARINT_MAX + MOVE_PAYLOAD_MAX };

static size_t encode_bundle(const struct move *m, uint16_t type, uint8_t out[BODY_MAX])
{
    uint8_t *frame = out + DSDN_BUNDLE_LEN;
    dsdn_store16(frame, type);
    frame[2] = m->version;
    const uint8_t *end = mempcpy(dsdn_varint_put(frame + FRAME_HEAD, m->len), m->payload, m->len);
    memset(out, 0, DSDN_BUNDLE_LEN);
    dsdn_story_bundle_head(
        &(struct dsdn_bundle){.kind = dsdn_zero32(m->author) ? DSDN_BUNDLE_AUTHORITY : DSDN_BUNDLE_POOL,
                              .scheme = DSDN_SCHEME_ED25519,
                              .author = m->author,
                              .nonce = m->nonce,
                              .event_count = 1,
                              .events_len = (uint32_t)(end - frame)},
        out);
    return (size_t)(end - out);
}

/* Returns 0 for an event that a story could not have. */
static size_t encode_event(const struct player *p, const struct move *m, uint8_t out[BODY_MAX])
{
    const struct dsdn_catalogue *catalogue = p->subject->catalogue;
    const struct dsdn_event_desc *desc = &catalogue->events->events[m->event];
    struct move sent;
    if (!dsdn_zero32(m->author) && !keyring_find(&p->ring, m->author)) return 0;
    memcpy(&sent, m, move_size(m));
    move_sign(&sent, desc, p->story.genesis.hash, &p->ring);
    if (catalogue->check &&
        catalogue->check(p->story.genesis.hash, desc->type, sent.version, sent.payload, sent.len, NULL))
        return 0;
    return encode_bundle(&sent, desc->type, out);
}

static int seal(struct player *p, uint64_t time_ms, struct dsdn_view body, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->engine));
    struct dsdn_header *h = &p->batch.header;
    h->sequence = head->sequence;
    memcpy(h->prev, head->batch_hash, 32);
    h->time_ms = time_ms;
    h->bundle_count = body.len > 0;
    if (p->subject->catalogue->certified) h->committee_epoch = head->authority_epoch;
    if (p->opening.has_primary) {
        const uint64_t height = player_height_at(p, time_ms);
        if (height != h->origin.height)
            h->origin = dsdn_story_origin(p->story.genesis.event.da_start, height);
        h->cursor = (struct dsdn_cursor){height, DSDN_CURSOR_END};
    }
    return dsdn_story_seal(h, body.bytes, body.len, NULL, &p->batch.bytes, error);
}

/* ---- verdicts ---- */

static bool has_changed_rows(const struct dsdn_state *s)
{
    for (const struct dsdn_old_value *old = s->old_values; old < s->old_values + s->old_cnt; old++) {
        const bool always_changes = old->table == dsdn_sys_TABLE_head || old->table == dsdn_sys_TABLE_nonce ||
                                    old->table == dsdn_sys_TABLE_outcome_count;
        if (!always_changes && dsdn_state_differs(s, old)) return true;
    }
    return false;
}

static bool is_expected(const struct player *p, const struct dsdn_rule_fault *fault)
{
    return fault->step == DSDN_STEP_EVENT && !fault->unbalanced &&
           p->subject->expected_traps[p->prepared.ops->event] >> (fault->code - DSDN_RULE_CODES) & 1;
}

/* The text has no rows or amounts, which change as a history shrinks. */
static void find_failure(struct player *p, const struct dsdn_reducer_fault *mistake, bool has_changed)
{
    char rule[DSDN_RULE_NAME_TEXT] = "";
    uint32_t cnt;
    const struct dsdn_rule_fault *faults = dsdn_rule_faults(dsdn_engine_state(p->engine), &cnt);
    if (cnt && !is_expected(p, faults)) { /* an event is the last rule of its batch */
        (void)snprintf(p->failure, sizeof p->failure, "%s %d %d",
                       dsdn_rule_name(&p->prepared, faults->step, faults->number, rule), faults->code,
                       faults->unbalanced);
    } else if (mistake->message[0]) {
        if (mistake->op != UINT32_MAX) dsdn_rule_name(&p->prepared, DSDN_STEP_EVENT, mistake->op, rule);
        (void)snprintf(p->failure, sizeof p->failure, "mistake %s %s", rule,
                       mistake->table ? mistake->table->name : "");
    } else if (has_changed || !p->batch.header.sequence) {
        const struct dsdn_invariant *broken = dsdn_story_broken_invariant(&p->story, p->engine);
        const struct dsdn_story_pending *unmet = NULL;
        if (broken)
            (void)snprintf(p->failure, sizeof p->failure, "invariant %s", broken->name);
        else if (dsdn_story_check_pending(&p->story, 0, dsdn_engine_state(p->engine), &unmet, NULL) && unmet)
            (void)snprintf(p->failure, sizeof p->failure, "pending %s", unmet->kind->name);
    }
}

static int apply(struct player *p, struct move *m, struct dsdn_view body, struct dsdn_error *error)
{
    const struct dsdn_catalogue *catalogue = p->subject->catalogue;
    const struct dsdn_state *s = dsdn_engine_state(p->engine);
    struct dsdn_reducer_fault mistake;
    p->result = PLAYER_REFUSED;
    int rc = seal(p, m->time_ms, body, error);
    if (!rc) rc = dsdn_story_judge(NULL, &p->batch, false, p->engine, &p->prepared, NULL);
    if (rc) return rc == DSDN_E_NO_MEMORY ? dsdn_fail(error, rc, "no memory for a batch") : DSDN_OK;
    const bool is_earlier =
        m->kind != MOVE_UPGRADE && dsdn_head(s)->version < catalogue->version && dsdn_is_ledger(catalogue);
    if (p->covered && !is_earlier) covered_watch(p->covered, p->engine, &p->prepared);
    rc = dsdn_engine_apply_checked(p->engine, &p->prepared, &mistake, error);
    if (rc) return rc;
    m->outcome = body.len ? p->prepared.outcomes[0] : DSDN_OUTCOME_OK;
    m->had_effect = has_changed_rows(s);
    find_failure(p, &mistake, m->had_effect);
    p->result = !p->failure[0] ? PLAYER_APPLIED : is_earlier ? PLAYER_FAILED_EARLIER : PLAYER_FAILED;
    return DSDN_OK;
}

static int adopt_newest_rules(struct player *p, struct dsdn_error *error)
{
    struct move m = {
        .time_ms = dsdn_head(dsdn_engine_state(p->engine))->time_ms, .version = 1, .len = sizeof(uint16_t)};
    uint8_t body[BODY_MAX];
    dsdn_store16(m.payload, DSDN_RULES_NUMBER(p->subject->catalogue->version));
    int rc = apply(p, &m, (struct dsdn_view){body, encode_bundle(&m, DSDN_TYPE_RULES_ADOPTED, body)}, error);
    if (m.outcome) p->result = PLAYER_FAILED_EARLIER;
    return rc;
}

int player_move(struct player *p, struct move *m, struct dsdn_error *error)
{
    uint8_t body[BODY_MAX];
    const size_t len = m->kind == MOVE_EVENT ? encode_event(p, m, body) : 0;
    p->result = PLAYER_REFUSED;
    if (m->kind == MOVE_EVENT && !len) return DSDN_OK;
    if (m->kind != MOVE_UPGRADE) return apply(p, m, (struct dsdn_view){body, len}, error);
    int rc = adopt_newest_rules(p, error);
    if (!rc && p->result == PLAYER_APPLIED) rc = apply(p, m, (struct dsdn_view){NULL, 0}, error);
    if (p->result == PLAYER_REFUSED) p->result = PLAYER_FAILED_EARLIER; /* half of it may have happened */
    return rc;
}
