#include "products/audit/check/ledger.h"

#include "products/audit/check/migration.h"
#include "products/audit/check/second_pass.h"
#include "statemachine/rules.h"

enum { FAILURES_TOLD_MAX = 10, SEARCHES_MAX = 10, PROBES_PER_REPLAY = 64 };

int run_ledger_begin(struct run *run, struct dsdn_error *error)
{
    if (!run_is_of_ledger(run)) return DSDN_OK;
    return ledger_checks_begin(&run->done.ledger, run->session.engine, run->genesis, error);
}

int run_ledger_batch(struct run *run, const struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                     struct dsdn_error *error)
{
    struct ledger_checks *checks = &run->done.ledger;
    const uint64_t before = checks->at.version;
    const int rc = ledger_checks_batch(checks, engine, run->genesis, batch, error);
    return rc || !before || before == checks->at.version ? rc : migration_note(checks, engine, error);
}

/* ---- finding the batch that broke an invariant ---- */

/* A search changes no ID.  One replay serves all searches, and divides the suspects of each by
 * PROBES_PER_REPLAY. */
struct search {
    const struct ledger_note *found;
    struct ledger_note narrowed;
    uint64_t step;
};

struct searches {
    const struct run *run;
    struct search list[SEARCHES_MAX];
    size_t cnt;
};

static bool is_worth_a_search(const struct run *run, const struct ledger_note *note)
{
    const bool is_inherited = note->first < run->done.begin;
    return note->kind == NOTE_BROKEN && note->first < note->last && !is_inherited &&
           !known_lists(&run->known, note->id) && !conduct_has_breach(&run->conduct, note);
}

static void list_searches(const struct run *run, struct searches *all)
{
    const struct ledger_checks *checks = &run->done.ledger;
    all->run = run;
    all->cnt = 0;
    if (run->input.kind == INPUT_STREAM) return;
    for (uint64_t i = run->ledger.reported;
         i < checks->at.cnt && run->ledger.searches + all->cnt < SEARCHES_MAX; i++)
        if (is_worth_a_search(run, &checks->notes[i]))
            all->list[all->cnt++] = (struct search){.found = &checks->notes[i], .narrowed = checks->notes[i]};
}

/* An audit of a shorter log may have found an earlier breach among the same suspects. */
static bool shows_news(const struct run *run, const struct dsdn_engine *engine,
                       const struct ledger_note *found, struct ledger_note *now)
{
    for (const struct dsdn_invariant *i = dsdn_engine_rules(engine)->invariants; i && i->name; i++)
        if (strncmp(i->name, found->name, NOTE_NAME_CAP - 1) == 0 &&
            ledger_invariant_is_broken(i, engine, run->genesis, found->first, now))
            return !dsdn_equal32(now->report, found->previous) && !known_lists(&run->known, now->id);
    return false;
}

static int probe(void *self, struct dsdn_engine *engine, struct dsdn_error *error)
{
    struct searches *all = self;
    const uint64_t sequence = dsdn_head(dsdn_engine_state(engine))->sequence - 1;
    (void)error;
    for (struct search *s = all->list; s < all->list + all->cnt; s++) {
        struct ledger_note now;
        if (sequence + 1 != s->narrowed.first + s->step || sequence >= s->narrowed.last) continue;
        if (shows_news(all->run, engine, s->found, &now)) {
            s->narrowed.last = sequence;
            memcpy(s->narrowed.text, now.text, sizeof now.text);
        } else {
            s->narrowed.first = sequence + 1;
        }
    }
    return DSDN_OK;
}

/* If the source fails, several batches stay under suspicion. */
static void narrow(struct run *run, struct searches *all)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    uint64_t first, end;
    run->ledger.searches += all->cnt;
    do {
        first = UINT64_MAX;
        end = 0;
        for (struct search *s = all->list; s < all->list + all->cnt; s++) {
            const struct ledger_note *n = &s->narrowed;
            if (n->first == n->last) continue;
            s->step = (n->last - n->first) / PROBES_PER_REPLAY + 1;
            if (n->first < first) first = n->first;
            if (n->last > end) end = n->last;
        }
    } while (end && !replay_again(run, &run->input, first, end, probe, all, &ignored));
}

bool run_ledger_needs_batches(struct run *run)
{
    struct ledger_checks *checks = &run->done.ledger;
    const struct ledger_position scheduled = checks->at;
    struct searches all = {0};
    if (run_is_of_ledger(run) && !ledger_checks_state(checks, run->session.engine, run->genesis, NULL))
        list_searches(run, &all);
    checks->at = scheduled;
    return all.cnt > 0;
}

/* ---- reporting ---- */

/* Those before the period would crowd out its own. */
static void warn_of_failure(struct run *run, const struct ledger_note *note)
{
    char message[NOTE_MESSAGE_CAP];
    if (!run->in_span || note->first < run->done.first || run->ledger.failures == FAILURES_TOLD_MAX) return;
    run->ledger.failures++;
    input_warn(&run->input, "%s%s", ledger_note_message(note, message, sizeof message),
               run->ledger.failures < FAILURES_TOLD_MAX ? "" : "; later ones are not shown");
}

static int report_breach(struct run *run, const struct searches *all, const struct ledger_note *note,
                         struct dsdn_error *error)
{
    struct misconduct m;
    if (!run->options->verify || conduct_has_breach(&run->conduct, note)) return DSDN_OK;
    run->ledger.unbalanced |= note->kind == NOTE_UNBALANCED;
    for (const struct search *s = all->list; s < all->list + all->cnt; s++)
        if (s->found == note) note = &s->narrowed;
    misconduct_of_breach(&m, note);
    return findings_add_case(run, &m, error);
}

static int check_state(struct run *run, struct searches *all, struct dsdn_error *error)
{
    const struct ledger_checks *checks = &run->done.ledger;
    const int rc = ledger_checks_state(&run->done.ledger, run->session.engine, run->genesis, error);
    if (rc) return rc;
    *run->ledger.broken = 0;
    if (checks->at.broken_cnt)
        memcpy(run->ledger.broken, checks->notes[checks->at.broken_first].name, NOTE_NAME_CAP);
    else
        run->done.sound_next = run->done.next;
    list_searches(run, all);
    narrow(run, all);
    return DSDN_OK;
}

int run_ledger_report(struct run *run, bool checks_state, struct dsdn_error *error)
{
    struct ledger_checks *checks = &run->done.ledger;
    const struct ledger_position scheduled = checks->at;
    struct searches all = {0};
    if (!run_is_of_ledger(run) || run->done.defers) return DSDN_OK;
    int rc = checks_state && run->genesis ? check_state(run, &all, error) : DSDN_OK;
    for (uint64_t i = run->ledger.reported; !rc && i < checks->at.cnt; i++) {
        const struct ledger_note *note = &checks->notes[i];
        if (note->kind == NOTE_FAILED) warn_of_failure(run, note);
        if (ledger_note_is_breach(note)) rc = report_breach(run, &all, note, error);
    }
    checks->at = scheduled;
    run->ledger.reported = scheduled.cnt;
    return rc;
}
