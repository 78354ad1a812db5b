#include "products/ledger/service/ledger_upgrade.h"

#include "log/choice.h"
#include "products/ledger/service/ledger.h"
#include "sinks/publish/ledger_hooks.h"
#include "statemachine/checkpoint.h"
#include "statemachine/undo.h"
#include "views/reports/consent.h"
#include "views/ledger_rules.h"

#include <stdio.h>
#include <unistd.h>

bool ledger_upgrade_wanted(const struct ledger *l, const struct dsdn_state *s)
{
    uint64_t version = dsdn_head(s)->version;
    bool awaits_first = version == DSDN_RULES(0) && dsdn_rules_recorded(l->seq.catalogue, s);
    return (l->seq.options->upgrade || awaits_first) && version < l->seq.catalogue->version;
}

static bool is_unpublished(const struct ledger *l, const struct dsdn_state *s)
{
    return ledger_upgrade_wanted(l, s) && !s->tables[dsdn_sys_TABLE_upgrade].live_cnt;
}

static struct dsdn_consent consent_in(const struct ledger *l, const struct dsdn_state *s,
                                      const struct dsdn_speakers *speakers)
{
    struct dsdn_proposal own = {.rules = DSDN_RULES_NUMBER(l->seq.catalogue->version)};
    if (l->seq.catalogue->rules) memcpy(own.hash, l->seq.catalogue->rules->identity, 32);
    return dsdn_consent_to(s, &own, speakers);
}

static bool is_held_up(const struct ledger *l, const struct dsdn_state *s)
{
    if (!is_unpublished(l, s)) return false;
    const struct dsdn_consent consent = consent_in(l, s, nullptr);
    return l->upgrade.refusal.code || !dsdn_consent_suffices(&consent);
}

bool ledger_upgrade_proceeds(const struct ledger *l, const struct dsdn_state *s)
{
    return ledger_upgrade_wanted(l, s) && !is_held_up(l, s);
}

/* Preconfirmations stop once the log itself has the consent.  Until then a batch may be open, and could not
 * publish the rules. */
bool ledger_upgrade_due(const struct ledger *l, const struct dsdn_state *s)
{
    return is_unpublished(l, s) && !is_held_up(l, s) && !is_held_up(l, host_state(&l->seq.host));
}

bool ledger_upgrade_hides_rules(const struct ledger *l, const struct dsdn_engine *e)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    return ledger_upgrade_wanted(l, s) && dsdn_engine_rules(e)->version > dsdn_head(s)->version;
}

size_t ledger_upgrade_room(const struct ledger *l, const struct dsdn_state *s)
{
    return DSDN_LEDGER_BUNDLE_MAX + (ledger_upgrade_due(l, s) ? l->seq.catalogue->rules->module.len : 0);
}

static int keep_values(const char *owner, const char *member, const char *older_doc, const char *newer_doc,
                       struct dsdn_error *error)
{
    struct dsdn_choices values = dsdn_choices_of(older_doc);
    struct dsdn_view name;
    uint64_t was, is;
    while (values.declared && dsdn_choices_next(&values, &was, &name))
        if (dsdn_choice_number(newer_doc, (const char *)name.bytes, name.len, &is) && is != was)
            return dsdn_fail(
                error, DSDN_E_CATALOGUE,
                "the value \"%.*s\" of %s.%s must keep its number %llu; add new values at the end",
                (int)name.len, (const char *)name.bytes, owner, member, (unsigned long long)was);
    return DSDN_OK;
}

/* Descriptions do not decide whether a batch is valid, but renumbering would change what stored rows mean. */
static int keep_enumerations(const struct dsdn_catalogue *older, const struct dsdn_catalogue *newer,
                             struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < older->table_cnt && i < newer->table_cnt; i++) {
        const struct dsdn_column *a = dsdn_table_columns(&older->tables[i]),
                                 *b = dsdn_table_columns(&newer->tables[i]);
        for (; !rc && a->name && b->name; a++, b++)
            rc = keep_values(older->tables[i].name, a->name, a->doc, b->doc, error);
    }
    for (uint32_t i = 0; i < older->events->event_cnt && i < newer->events->event_cnt; i++) {
        const struct dsdn_event_desc *event = &older->events->events[i];
        const struct dsdn_field *a = dsdn_event_fields(event),
                                *b = dsdn_event_fields(&newer->events->events[i]);
        for (; !rc && a->name && b->name; a++, b++)
            rc = keep_values(event->name, a->name, a->doc, b->doc, error);
    }
    return rc;
}

static int check_publishing(struct ledger *l, const struct dsdn_state *s, struct dsdn_error *error)
{
    const struct dsdn_rules *own = l->seq.catalogue->rules;
    const struct dsdn_rules_record next = {DSDN_RULES_NUMBER(l->seq.catalogue->version), own->identity,
                                           (uint32_t)own->module.len, own->module.bytes};
    if (DSDN_BATCH_FIXED_LEN + DSDN_LEDGER_BUNDLE_MAX + own->module.len >
        (uint64_t)DSDN_SETTING(s, batch_max))
        return dsdn_fail(
            error, DSDN_E_CATALOGUE,
            "the module has %u bytes, which do not fit in a batch: this ledger's batch_max is %lld",
            next.size, (long long)DSDN_SETTING(s, batch_max));
    const struct dsdn_engine *e = dsdn_follow_engine(l->seq.follow);
    int rc = dsdn_rules_check_next(e, dsdn_head(s)->version, &next, error);
    return rc ? rc : keep_enumerations(dsdn_engine_rules(e), l->seq.catalogue, error);
}

int ledger_upgrade_check(struct ledger *l, struct dsdn_error *error)
{
    const struct dsdn_state *s = host_state(&l->seq.host);
    struct dsdn_rules_record record;
    if (!l->seq.host.has_state || !l->seq.catalogue->rules) return DSDN_OK;
    if (dsdn_rules_find(s, DSDN_RULES_NUMBER(l->seq.catalogue->version), &record))
        return dsdn_rules_match(l->seq.catalogue, &record, error);
    if (!is_unpublished(l, s) || l->upgrade.checked_version == dsdn_head(s)->version) return DSDN_OK;
    l->upgrade.checked_version = dsdn_head(s)->version;
    return check_publishing(l, s, error);
}

static bool becomes_strict(const struct ledger *l)
{
    const struct dsdn_engine *e = dsdn_follow_engine(l->seq.follow);
    return l->seq.catalogue->strict_since &&
           !dsdn_is_strict(dsdn_engine_rules(e), dsdn_head(dsdn_engine_state(e))->version);
}

static int add_publication(const struct ledger *l, struct dsdn_batch_builder *builder,
                           struct dsdn_error *error)
{
    struct dsdn_buffer payload = {0};
    int rc = dsdn_rules_encode(l->seq.catalogue, &payload, error);
    if (!rc) rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, error);
    if (!rc && becomes_strict(l))
        rc = dsdn_batch_builder_event(builder, DSDN_TYPE_STRICT_ANNOUNCED, 1, (const uint8_t[]){0}, 1, error);
    if (!rc)
        rc = dsdn_batch_builder_event(builder, DSDN_TYPE_RULES_PUBLISHED, 1, payload.bytes,
                                      (uint32_t)payload.len, error);
    dsdn_buffer_free(&payload);
    return rc ? rc : dsdn_batch_builder_end(builder, NULL, NULL, error);
}

static int find_speakers(const struct dsdn_state *s, struct dsdn_batch_builder *builder,
                         struct dsdn_speakers *speakers, struct dsdn_error *error)
{
    struct dsdn_view batch;
    struct dsdn_bundle bundle;
    int rc = dsdn_batch_builder_finish(builder, &(struct dsdn_header){0}, nullptr, &batch, error);
    if (rc) return rc;
    for (const uint8_t *at = batch.bytes + DSDN_BATCH_FIXED_LEN, *end = batch.bytes + batch.len; at < end;) {
        if ((rc = dsdn_bundle_next(batch.bytes, &at, end, &bundle, error))) return rc;
        dsdn_speakers_note(speakers, s, &bundle);
    }
    return DSDN_OK;
}

int ledger_upgrade_add(struct ledger *l, const struct dsdn_state *s, struct dsdn_batch_builder *builder,
                       struct dsdn_error *error)
{
    struct dsdn_speakers speakers = {0};
    int rc = check_publishing(l, s, error); /* the state may have come after this tick's check */
    if (!rc) rc = find_speakers(s, builder, &speakers, error);
    if (rc) return rc;
    const struct dsdn_consent consent = consent_in(l, s, &speakers);
    return dsdn_consent_suffices(&consent) ? add_publication(l, builder, error) : DSDN_OK;
}

/* ---- trying the migrations ---- */

static int copy_engine(const struct ledger *l, struct dsdn_engine *e, struct dsdn_engine **copy,
                       struct dsdn_error *error)
{
    const struct dsdn_engine_options engine = {.hash_seed = dsdn_engine_seed(e)};
    const struct dsdn_checkpoint_options restore = {.engine = &engine, .skip_verify = true};
    const struct dsdn_view genesis = {l->seq.genesis.bytes, l->seq.genesis.len};
    int rc = dsdn_checkpoint_write(e, genesis, 1, &dsdn_io_system, l->seq.scratch_path, NULL, error);
    if (!rc)
        rc = dsdn_checkpoint_restore(l->seq.catalogue, &restore, &dsdn_io_system, l->seq.scratch_path, copy,
                                     NULL, error);
    (void)unlink(l->seq.scratch_path);
    return rc;
}

static struct dsdn_header header_after(const struct dsdn_sys_row_head *head)
{
    struct dsdn_header h = {.sequence = head->sequence,
                            .committee_epoch = head->authority_epoch,
                            .time_ms = head->time_ms,
                            .origin = {.height = head->origin_height, .time_ms = head->origin_time},
                            .cursor = {head->cursor_height, head->cursor_index}};
    memcpy(h.genesis, head->genesis, 32);
    memcpy(h.prev, head->batch_hash, 32);
    memcpy(h.publisher, head->authority, 32);
    memcpy(h.origin.hash, head->origin_hash, 32);
    return h;
}

/* Applies an unsigned batch, which is not judged.  Without `checks` it publishes the module, and with them it
 * is empty. */
static int try_batch(const struct ledger *l, struct dsdn_engine *e, struct ledger_checks *checks,
                     struct dsdn_error *error)
{
    struct dsdn_header header = header_after(dsdn_head(dsdn_engine_state(e)));
    struct dsdn_prepared prepared = {0};
    struct dsdn_view batch;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for trying the migrations");
    int rc = checks ? DSDN_OK : add_publication(l, builder, error);
    if (!rc) rc = dsdn_batch_builder_finish(builder, &header, NULL, &batch, error);
    if (!rc)
        rc = dsdn_prepare(&prepared, dsdn_engine_catalogue(e), dsdn_engine_seed(e), batch.bytes, batch.len,
                          error);
    if (!rc) rc = ledger_crashes_apply(e, &prepared, error);
    if (!rc && checks) rc = ledger_checks_batch(checks, e, &l->seq.genesis, &prepared, error);
    dsdn_prepared_free(&prepared);
    dsdn_batch_builder_free(builder);
    return rc;
}

/* Migrations are the first rules of their batch. */
static int check_migrated(const struct dsdn_state *s, struct dsdn_error *error)
{
    char text[DSDN_RULE_FAULT_TEXT];
    uint32_t cnt;
    const struct dsdn_rule_fault *first = dsdn_rule_faults(s, &cnt);
    if (!cnt || first->step != DSDN_STEP_SCHEDULE) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CATALOGUE,
                     "rules %u were not published, because a migration fails on this ledger's rows: %.200s. "
                     "Correct it, or start without --upgrade",
                     DSDN_RULES_NUMBER(dsdn_head(s)->version), dsdn_rule_fault_text(first, text));
}

static int refuse_breach(const struct ledger_note *breach, bool knows_old_breaches, struct dsdn_error *error)
{
    const char *advice = "Correct it, or repair the rows in a migration";
    if (breach->kind == NOTE_UNBALANCED)
        advice = "Declare each movement";
    else if (!dsdn_zero32(breach->previous))
        advice = "It is broken already, but with another text. Repair all rows, or keep the text";
    else if (!knows_old_breaches)
        advice = "Correct it or the rows. If it is broken already, first start once with the old module";
    return dsdn_fail(
        error, DSDN_E_CATALOGUE,
        "rules %u were not published, because the ledger's rows would break their invariant \"%.48s\": %.150s. %s",
        (unsigned)breach->rules, breach->name, breach->text, advice);
}

/* The engine's newest batch has published the module. */
static int try_migrations(const struct ledger *l, struct dsdn_engine *e, struct dsdn_error *error)
{
    struct dsdn_engine *copy = NULL;
    struct ledger_checks checks = {0};
    const bool knows_old_breaches =
        !ledger_upgrade_hides_rules(l, e) || ledger_alert_is_raised(l, ALERT_INVARIANT, dsdn_engine_state(e));
    int rc = ledger_checks_begin(&checks, e, knows_old_breaches ? &l->seq.genesis : NULL, error);
    if (!rc) rc = copy_engine(l, e, &copy, error);
    if (!rc) rc = try_batch(l, copy, &checks, error);
    if (!rc) rc = check_migrated(dsdn_engine_state(copy), error);
    for (uint64_t i = checks.at.inherited_cnt; !rc && i < checks.at.cnt; i++)
        if (ledger_note_is_breach(&checks.notes[i]))
            rc = refuse_breach(&checks.notes[i], knows_old_breaches, error);
    ledger_checks_free(&checks);
    dsdn_engine_free(copy);
    return rc;
}

int ledger_upgrade_try(struct ledger *l, struct dsdn_engine *e, struct dsdn_error *error)
{
    const int rc = try_migrations(l, e, error);
    if (rc != DSDN_E_CATALOGUE || !l->upgrade.has_waited || l->seq.options->once) return rc;
    l->upgrade.refusal = *error;
    dsdn_line(l->seq.lines, DSDN_WARN, "upgrade",
              "%s. The old rules stay in force, and a restart tries again",
              host_shown(&l->seq.host, *error).message);
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return DSDN_E_AGAIN;
}

/* So that nobody learns only at the end of the notice that the module is of no use. */
static void rehearse(const struct ledger *l)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_engine *copy = NULL;
    int rc = copy_engine(l, dsdn_follow_engine(l->seq.follow), &copy, &why);
    if (!rc) rc = try_batch(l, copy, nullptr, &why);
    if (!rc) rc = try_migrations(l, copy, &why);
    dsdn_engine_free(copy);
    if (rc)
        dsdn_line(l->seq.lines, DSDN_WARN, "upgrade",
                  "with today's rows, the upgrade would fail even with consent: %s",
                  host_shown(&l->seq.host, why).message);
}

/* ---- telling why it waits ---- */

enum { WHY_LEN = 2 * CONSENT_TEXT_LEN };

static const char *why_held_up(const struct ledger *l, const struct dsdn_consent *consent, char out[WHY_LEN])
{
    char text[CONSENT_TEXT_LEN];
    (void)snprintf(
        out, WHY_LEN, "rules %u are %s, so the ledger keeps rules %u%s",
        DSDN_RULES_NUMBER(l->seq.catalogue->version),
        l->upgrade.refusal.code ? "refused, because their migration or invariants fail on the ledger's rows"
                                : consent_text(consent, text),
        DSDN_RULES_NUMBER(dsdn_head(host_state(&l->seq.host))->version),
        consent->stage == DSDN_CONSENT_LACKS_APPROVALS
            ? ". To do: have the approvers run `dsdn approve` with the module; no restart is needed"
            : "");
    return out;
}

void ledger_upgrade_turn(struct ledger *l)
{
    struct ledger_upgrade *u = &l->upgrade;
    char why[WHY_LEN];
    if (!l->approvers.is_running || u->refusal.code || !is_held_up(l, host_state(&l->seq.host))) return;
    const struct dsdn_consent c = consent_in(l, host_state(&l->seq.host), nullptr);
    if (c.stage != u->told.stage || c.approval_cnt != u->told.approval_cnt ||
        c.waiver_cnt != u->told.waiver_cnt || c.notice_end_ms != u->told.notice_end_ms)
        dsdn_line(l->seq.lines, c.stage == DSDN_CONSENT_IN_NOTICE ? DSDN_INFO : DSDN_WARN, "upgrade", "%s",
                  why_held_up(l, &c, why));
    if (!u->has_waited && l->keys.role == LEDGER_SEQUENCER) rehearse(l);
    u->told = c;
    u->has_waited = true;
}

void ledger_upgrade_write(const struct ledger *l, struct dsdn_text *t)
{
    char why[WHY_LEN];
    dsdn_text_key(t, "upgrade");
    if (!l->seq.host.has_state || !is_held_up(l, host_state(&l->seq.host))) {
        dsdn_text_null(t);
        return;
    }
    const struct dsdn_consent c = consent_in(l, host_state(&l->seq.host), nullptr);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "rules", DSDN_RULES_NUMBER(l->seq.catalogue->version));
    dsdn_text_member_hex(t, "identity", l->seq.catalogue->rules->identity, 32);
    dsdn_text_member_string(t, "code", l->upgrade.refusal.code ? "REFUSED" : consent_stage_name(c.stage));
    dsdn_text_member_string(t, "message", why_held_up(l, &c, why));
    dsdn_text_close(t, '}');
}

/* ---- serving the module ---- */

void ledger_serve_module(void *self, struct dsdn_request *r)
{
    const struct ledger *l = self;
    const struct dsdn_catalogue *rules = dsdn_engine_rules(dsdn_follow_engine(l->seq.follow));
    struct dsdn_text t;
    if (ledger_upgrades(l)) rules = l->seq.catalogue;
    if (!rules->rules || !rules->rules->module.len) {
        dsdn_answer_error(r, 404, "NOT_FOUND", "this ledger has native rules");
        return;
    }
    dsdn_text_init(&t, 3 * (size_t)DSDN_RULES_MODULE_MAX, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_u64(&t, "rules", DSDN_RULES_NUMBER(rules->version));
    dsdn_text_member_hex(&t, "webassembly", rules->rules->module.bytes, rules->rules->module.len);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}
