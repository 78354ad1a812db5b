#include "products/ledger/service/ledger_alerts.h"

#include "log/small_file.h"
#include "products/ledger/service/ledger.h"
#include "products/ledger/service/ledger_upgrade.h"
#include "statemachine/rules.h"
#include "statemachine/undo.h"

#include <stdlib.h>

enum { PAUSE_PER_CHECK = 99 /* so extra checks take at most a hundredth of the time */ };

/* ---- the file: the list, and its CRC-32C ---- */

static const struct dsdn_small_file alerts_file = {
    .what = "the record of alerts",
    .remedy = "run dsdn-replay --verify DATA --genesis FILE to find what it held, and then remove it",
    .len = ALERT_KINDS * sizeof(struct ledger_alert)};

static int save(const struct ledger_alerts *a, struct dsdn_error *error)
{
    return dsdn_small_file_write(&dsdn_io_system, &alerts_file, a->path, a->list, sizeof a->list, error);
}

int ledger_alerts_open(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_alerts *a = &l->alerts;
    (void)snprintf(a->path, sizeof a->path, "%s/alerts", l->seq.options->host.data);
    const int rc = dsdn_small_file_read_into(&dsdn_io_system, &alerts_file, a->path, a->list, error);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

void ledger_alerts_close(struct ledger_alerts *alerts)
{
    ledger_checks_free(&alerts->checks);
}

/* ---- alerts ---- */

bool ledger_alert_is_raised(const struct ledger *l, enum ledger_alert_kind kind, const struct dsdn_state *s)
{
    const struct ledger_alert *alert = &l->alerts.list[kind];
    return alert->next && alert->next <= dsdn_head(s)->sequence && alert->version == dsdn_head(s)->version;
}

/* Each upgrade fires the kept deadlines, so these have failed under the current rules.  A host that began
 * with a trusted state has not seen that happen. */
static bool has_kept_deadline(const struct dsdn_state *s)
{
    return dsdn_deadlines_kept(s, 1) != 0;
}

static void tell(struct ledger *l, enum ledger_alert_kind kind, const char *message)
{
    static const char *const general[ALERT_KINDS] = {[ALERT_BOOKS] = "the books do not balance",
                                                     [ALERT_INVARIANT] = "the rows break an invariant",
                                                     [ALERT_FAILURE] =
                                                         "a deadline or a migration has failed"};
    char detail[NOTE_MESSAGE_CAP + 1];
    (void)snprintf(detail, sizeof detail, "%.*s", NOTE_MESSAGE_CAP, message);
    l->alerts.told[kind] = true;
    dsdn_line(l->seq.lines, kind == ALERT_FAILURE ? DSDN_WARN : DSDN_ERROR_LINE, "catalogue",
              "%s. To do: correct the rules, and publish them with --upgrade",
              ledger_discreet(l, general[kind], detail));
}

static int take_note(struct ledger *l, const struct dsdn_state *s, const struct ledger_note *note,
                     struct dsdn_error *error)
{
    const enum ledger_alert_kind kind = note->kind == NOTE_UNBALANCED ? ALERT_BOOKS
                                        : note->kind == NOTE_FAILED   ? ALERT_FAILURE
                                                                      : ALERT_INVARIANT;
    struct ledger_alert alert = {.version = dsdn_head(s)->version, .next = dsdn_head(s)->sequence};
    memcpy(alert.batch_hash, dsdn_head(s)->batch_hash, 32);
    ledger_note_message(note, alert.message, sizeof alert.message);
    if (l->seq.host.has_state && note->kind != NOTE_STILL_BROKEN) tell(l, kind, alert.message);
    if (ledger_alert_is_raised(l, kind, s)) return DSDN_OK;
    l->alerts.list[kind] = alert;
    return save(&l->alerts, error);
}

static int take_notes(struct ledger *l, const struct dsdn_state *s, struct dsdn_error *error)
{
    struct ledger_checks *checks = &l->alerts.checks;
    int rc = DSDN_OK;
    for (uint64_t i = 0; !rc && i < checks->at.cnt; i++) {
        const struct ledger_note *note = &checks->notes[i];
        const bool is_superseded = note->kind == NOTE_STILL_BROKEN && i < checks->at.broken_first;
        if (note->kind != NOTE_RULES && !is_superseded) rc = take_note(l, s, note, error);
    }
    ledger_checks_trim(checks);
    return rc;
}

static int forget_replaced(struct ledger_alerts *a, const struct dsdn_sys_row_head *head,
                           struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (struct ledger_alert *alert = a->list; !rc && alert < a->list + ALERT_KINDS; alert++) {
        if (alert->next != head->sequence || dsdn_equal32(alert->batch_hash, head->batch_hash)) continue;
        *alert = (struct ledger_alert){0};
        rc = save(a, error);
    }
    return rc;
}

/* ---- following the log ---- */

/* After a restart or a rollback, nothing is known about earlier checks. */
static void move_to(struct ledger_alerts *a, uint64_t next)
{
    if (a->next != next) ledger_checks_free(&a->checks);
    a->next = next;
}

static const struct dsdn_genesis *genesis_for_invariants(const struct ledger *l, const struct dsdn_engine *e)
{
    return ledger_upgrade_hides_rules(l, e) ? NULL : &l->seq.genesis;
}

struct checking {
    struct ledger_checks *checks;
    const struct dsdn_engine *e;
    const struct dsdn_genesis *genesis;
    const struct dsdn_prepared *batch; /* NULL: an extra check */
    struct dsdn_error *error;
    int rc;
};

static void run_checks(void *checking)
{
    struct checking *k = checking;
    k->rc = k->batch ? ledger_checks_batch(k->checks, k->e, k->genesis, k->batch, k->error)
                     : ledger_checks_state(k->checks, k->e, k->genesis, k->error);
}

static int check(struct ledger *l, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                 struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT; /* `error` may be one that requests read */
    struct checking k = {&l->alerts.checks, e, genesis_for_invariants(l, e), batch, &why, DSDN_OK};
    const struct dsdn_invariant *first = dsdn_engine_rules(e)->invariants;
    if (k.genesis && first && first->name &&
        k.checks->at.checked_next != dsdn_head(dsdn_engine_state(e))->sequence)
        ledger_hand_over_scan(l, run_checks, &k);
    else
        run_checks(&k);
    if (k.rc && error) *error = why;
    return k.rc;
}

/* One line for a batch, and no alert, since anybody can make a faulty rule fail, and sees the outcome. */
static void tell_failed_events(const struct ledger *l, const struct dsdn_state *s)
{
    char text[DSDN_RULE_FAULT_TEXT], general[80], detail[sizeof general + sizeof text];
    uint32_t cnt, first = 0;
    const struct dsdn_rule_fault *faults = dsdn_rule_faults(s, &cnt);
    while (first < cnt && faults[first].step != DSDN_STEP_EVENT) first++;
    if (first == cnt || !l->seq.host.has_state) return;
    const unsigned long long sequence = dsdn_head(s)->sequence - 1;
    (void)snprintf(general, sizeof general, "in batch %llu, the rule of an event failed", sequence);
    (void)snprintf(detail, sizeof detail, "in batch %llu, %s", sequence,
                   dsdn_rule_fault_text(&faults[first], text));
    dsdn_line(l->seq.lines, DSDN_WARN, "catalogue", "%s. It was undone%s",
              ledger_discreet(l, general, detail), first + 1 < cnt ? ", and so were further failures" : "");
}

int ledger_alerts_batch(struct ledger *l, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                        struct dsdn_error *error)
{
    struct ledger_alerts *a = &l->alerts;
    const struct dsdn_state *s = dsdn_engine_state(e);
    move_to(a, batch->batch.header.sequence);
    a->next++;
    tell_failed_events(l, s);
    int rc = forget_replaced(a, dsdn_head(s), error);
    if (!rc) rc = check(l, e, batch, error);
    return rc ? rc : take_notes(l, s, error);
}

int ledger_alerts_turn(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_alerts *a = &l->alerts;
    const struct dsdn_engine *e = dsdn_follow_engine(l->seq.follow);
    const struct dsdn_state *s = dsdn_engine_state(e);
    const uint64_t begun = clock_ticks();
    if (!l->seq.host.has_state || begun < a->check_at) return DSDN_OK;
    for (enum ledger_alert_kind kind = 0; kind < ALERT_KINDS; kind++)
        if (!a->told[kind] && ledger_alert_is_raised(l, kind, s)) tell(l, kind, a->list[kind].message);
    if (!a->told[ALERT_FAILURE] && has_kept_deadline(s))
        tell(l, ALERT_FAILURE, "a deadline has failed, and waits for the next upgrade");
    move_to(a, dsdn_head(s)->sequence);
    const int rc = check(l, e, NULL, error);
    const uint64_t ended = clock_ticks();
    a->check_at = ended + PAUSE_PER_CHECK * (ended - begun);
    return rc ? rc : take_notes(l, s, error);
}

void ledger_alerts_metrics(const struct ledger *l, struct dsdn_text *t)
{
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(l->seq.follow));
    dsdn_text_format(
        t,
        "# TYPE dsdn_ledger_breach gauge\n"
        "# HELP dsdn_ledger_breach 1 if the books or an invariant were broken under the current rules\n"
        "dsdn_ledger_breach{of=\"books\"} %d\n"
        "dsdn_ledger_breach{of=\"invariants\"} %d\n"
        "# TYPE dsdn_ledger_rule_failed gauge\n"
        "# HELP dsdn_ledger_rule_failed 1 if a deadline or migration has failed under the current rules\n"
        "dsdn_ledger_rule_failed %d\n",
        ledger_alert_is_raised(l, ALERT_BOOKS, s), ledger_alert_is_raised(l, ALERT_INVARIANT, s),
        ledger_alert_is_raised(l, ALERT_FAILURE, s) || has_kept_deadline(s));
}
