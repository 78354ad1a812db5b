#include "products/storage/client/backup/check.h"

#include "products/storage/client/backup/contents.h"
#include "products/storage/client/backup/dispute.h"
#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/backup/stock.h"
#include "products/storage/client/folders/private.h"
#include "roles/amount.h"

#include <assert.h>
#include <inttypes.h>
#include <sys/param.h>

/* Storing a standard costs fees.  It is done for so much growth, and often enough that a check reads few
 * snapshots. */
enum { GROWTH_SHARE = 16 };
#define RENEWAL_MS       (30 * BACKUP_DAY_MS)
#define SERVER_MEMORY_MS (2 * BACKUP_OVERDUE_MS)

struct checking {
    struct backup_check *check;
    struct backup_choice *choice;
    struct folders *f;
    struct backup_standard standard, stored;
    struct backup_plan implied;
    struct backup_practice present; /* `plan` NULL: it is not known */
    uint64_t copies;                /* the fewest of any data in the chosen snapshot */
    bool is_measured;               /* the standard has the sizes of that snapshot */
    bool lacks_history;
    uint64_t newest_ms; /* of the snapshots in this bucket */
};

/* ---- practices ---- */

static int imply_plan(const struct backup_night *night, uint64_t now_ms, struct backup_plan *plan,
                      struct dsdn_error *error)
{
    enum { HOUR_S = 3600 };
    struct backup_label label = {0};
    uint64_t hours = (dsdn_capped_sub(night->locked_ms, night->time_ms) / 1000 + HOUR_S / 2) / HOUR_S;
    (void)backup_name_read(night->name, &label);
    plan->keep_ms = label.keep_ms;
    plan->lock_s = night->locked_ms ? MAX(hours * HOUR_S, 1) : 0;
    for (size_t i = 0; i < night->record.result_cnt; i++) {
        const struct backup_result *result = &night->record.results[i];
        bool counts = result->time_ms + BACKUP_OVERDUE_MS >= now_ms &&
                      !backup_record_fault(&night->record, result->path);
        if (counts && !backup_paths_cover(&plan->paths, result->path))
            word_list_add(&plan->paths, "%s", result->path);
    }
    return plan->paths.failed ? backup_no_memory(error) : DSDN_OK;
}

/* The plan is the head's, so a weakening shows even if its first night has failed. */
static int find_present(struct checking *x, struct dsdn_error *error)
{
    const struct backup_choice *c = x->choice;
    x->present = (struct backup_practice){.record = c->night.name ? &c->night.record : &c->published,
                                          .settings = bucket_settings(c->top->bucket),
                                          .is_planned = c->published.plan.paths.cnt > 0};
    if (x->present.is_planned) x->present.plan = &c->published.plan;
    if (x->present.is_planned || !c->night.name) return DSDN_OK;
    x->present.plan = &x->implied;
    return imply_plan(&c->night, c->now_ms, &x->implied, error);
}

/* ---- sizes ---- */

static int measure(struct checking *x, struct backup_night *night, struct dsdn_error *error)
{
    struct backup_standard *s = &x->standard;
    struct backup_contents contents = {.f = x->f,
                                       .state = &night->state,
                                       .record = &night->record,
                                       .restic = x->check->restic,
                                       .standard = s,
                                       .restores = night == &x->choice->night};
    int rc = backup_contents_read(&contents, error);
    x->check->restored_files += contents.restored;
    for (size_t i = 0; i < s->folder_cnt && !rc; i++)
        if (backup_record_find(&night->record, s->folders[i].path))
            standard_raise_peak(&s->folders[i], s->folders[i].size);
    return rc;
}

/* A record that lies about a size cannot lower a peak.  False: a folder of that night still has none. */
static bool raise_to_claims(struct backup_standard *s, const struct backup_record *record)
{
    bool has_all = true;
    for (size_t i = 0; i < s->folder_cnt; i++) {
        struct standard_folder *folder = &s->folders[i];
        const struct backup_result *result = backup_record_find(record, folder->path);
        if (result && result->has_survey && strcmp(result->path, folder->path) == 0)
            standard_raise_peak(folder, (struct backup_size){result->files, result->bytes});
        has_all &= !result || folder->has_peak;
    }
    return has_all;
}

static bool can_list(const struct checking *x, const struct backup_night *night, struct dsdn_error *why)
{
    return !night->record.restic || !restic_check_installed(x->check->restic, why);
}

/* ---- the snapshots since the last check ---- */

static bool answers_for_commands(const struct checking *x)
{
    return !x->choice->is_delegated;
}

static void take_practice(struct checking *x, const struct backup_practice *p, bool is_present)
{
    if (answers_for_commands(x))
        (is_present ? standard_accept_paths : standard_accept_terms)(&x->standard, p);
    else if (p->plan->paths.cnt)
        standard_raise(&x->standard, p);
}

/* Trials by hand before the plan was made set no standard. */
static int raise_terms(struct checking *x, const struct backup_night *night, struct dsdn_error *error)
{
    struct backup_standard *s = &x->standard;
    struct backup_plan implied = {0};
    struct backup_protection protection;
    bool is_planned = night->record.plan.paths.cnt > 0, is_first = !s->is_set;
    const struct backup_practice practice = {is_planned ? &night->record.plan : &implied, &night->record,
                                             bucket_settings(night->state.bucket), is_planned};
    if (is_first && !is_planned && !night->locked_ms && x->present.is_planned) return DSDN_OK;
    int rc = is_planned ? DSDN_OK : imply_plan(night, night->time_ms, &implied, error);
    if (!rc) take_practice(x, &practice, false);
    backup_plan_free(&implied);
    if (rc || !is_first || answers_for_commands(x)) return rc;
    rc = backup_find_protection(x->f, &night->state, &protection, error);
    if (!rc) s->stored_copies = protection.copies;
    return rc;
}

static int learn_from(struct checking *x, const struct bucket_snapshot *snapshot,
                      const struct found_seal *seal, struct dsdn_error *error)
{
    const struct backup_choice *c = x->choice;
    const char *name = seal ? seal->snapshot : snapshot->name;
    const uint64_t time_ms = seal ? seal->row.declared_ms : snapshot->commit.time_ms;
    struct backup_night night = {.name = NULL};
    x->newest_ms = MAX(x->newest_ms, time_ms);
    if (time_ms <= x->stored.seen_ms || time_ms > c->now_ms + BACKUP_CLOCK_SKEW_MS) return DSDN_OK;
    x->standard.seen_ms = MAX(x->standard.seen_ms, time_ms);
    int rc = backup_night_open(c, snapshot, seal, &night, error);
    if (!rc && backup_record_is_of(&night.record, name)) {
        bool is_chosen = c->night.name && strcmp(name, c->night.name) == 0;
        rc = raise_terms(x, &night, error);
        bool has_sizes = raise_to_claims(&x->standard, &night.record);
        if (!rc && !has_sizes && !is_chosen && can_list(x, &night, error)) rc = measure(x, &night, error);
    }
    backup_night_close(&night);
    x->lacks_history |= rc != DSDN_OK;
    return x->f->stopped || rc == DSDN_E_NO_MEMORY ? rc : DSDN_OK;
}

/* Seals come first, since nobody can put a false one before them. */
static int learn(struct checking *x, struct dsdn_error *error)
{
    const struct backup_choice *c = x->choice;
    int rc = DSDN_OK;
    for (size_t i = 0; i < c->seals.seal_cnt && !rc; i++) {
        const struct found_seal *seal = &c->seals.seals[i];
        x->lacks_history |= seal->fault.code == DSDN_E_IO;
        if (!seal->fault.code && *seal->snapshot) rc = learn_from(x, NULL, seal, error);
    }
    for (size_t i = 0; i < c->history.snapshot_cnt && !rc; i++)
        if (!recover_find(&c->seals, c->history.snapshots[i].name))
            rc = learn_from(x, &c->history.snapshots[i], NULL, error);
    /* If the newest bucket is lost, an earlier one has a plan that the owner may have lowered since. */
    const bool is_current = x->newest_ms >= x->stored.seen_ms;
    if (!rc && x->present.plan && (is_current || answers_for_commands(x)))
        take_practice(x, &x->present, true);
    return rc;
}

/* The first check sees all plans only if the locks reach back to the enrolment. */
static bool has_seen_beginning(const struct checking *x)
{
    const struct backup_choice *c = x->choice;
    uint64_t first_ms = c->seals.seal_cnt ? c->seals.seals->row.declared_ms : c->now_ms;
    bool is_spare = strcmp(c->top->name, c->home->bucket) != 0;
    return !x->lacks_history && !is_spare && first_ms < x->check->enrolled_ms + BACKUP_DAY_MS / 2;
}

/* ---- the chosen snapshot ---- */

/* The snapshot is unharmed by that, but its owner must notice before the lock ends. */
static int check_not_emptied(struct backup_choice *c, struct dsdn_error *error)
{
    size_t cnt = c->night.record.restic ? 0 : c->plan.paths.cnt;
    for (size_t i = 0; i < (cnt ? cnt : 1); i++) {
        const char *path = cnt ? c->plan.paths.items[i] : "/";
        uint64_t digest;
        int rc = backup_digest(c->f, c->top, path, &digest, error);
        if (rc) return rc;
        if (!digest)
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "somebody has removed all of " FOLDER_SCHEME
                             "%s%.150s since the backup; `dsdn restore` still has it",
                             c->top->name, path);
    }
    return DSDN_OK;
}

static const char *reason_of_gap(const struct backup_result *result, const char *path)
{
    for (size_t i = 0; i + 1 < result->gaps.cnt; i += 2)
        if (strcmp(result->gaps.items[i], path) == 0) return result->gaps.items[i + 1];
    return NULL;
}

/* The next night will not mend such a gap, so the check does not wait until the last whole backup is overdue.
 * If it finds one, that replaces any other fault. */
static int check_databases(const struct backup_choice *c, int failed, struct dsdn_error *fault)
{
    const struct backup_record *record = &c->published;
    for (size_t i = 0; i < record->result_cnt; i++) {
        const struct backup_result *result = &record->results[i];
        const bool is_recent = result->time_ms + BACKUP_OVERDUE_MS >= c->now_ms;
        for (size_t k = 0; k < result->db_gaps.cnt; k += 2) {
            const char *folder = result->db_gaps.items[k], *reason = reason_of_gap(result, folder);
            const bool counts = c->plan.paths.cnt ? backup_paths_cover(&c->plan.paths, folder) : is_recent;
            if (reason && counts && backup_record_find(record, folder) == result)
                return dsdn_fail(fault, DSDN_E_INCOMPLETE, "the last backup lacks %.80s: %s", folder, reason);
        }
    }
    return failed;
}

static int check_snapshot(struct checking *x, struct dsdn_error *error)
{
    struct backup_night *night = &x->choice->night;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct backup_protection protection;
    int rc = backup_check_bytes(x->f, &night->state, &x->check->sampled_packs, error);
    if (!rc) rc = check_not_emptied(x->choice, error);
    if (!rc) rc = backup_find_protection(x->f, &night->state, &protection, error);
    if (rc) return rc;
    if (protection.locked_ms < night->locked_ms)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the lock of the newest complete backup does not cover all its data");
    x->copies = protection.copies;
    if (can_list(x, night, &why)) {
        rc = measure(x, night, error);
        x->is_measured = !rc;
        return rc;
    }
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "no file was measured or restored: %s", why.message);
}

/* ---- the standard ---- */

static int load(struct checking *x, struct dsdn_error *error)
{
    const struct standard_store *store = x->check->store;
    struct dsdn_text text;
    if (!store) {
        x->stored.seen_ms = dsdn_capped_sub(x->choice->now_ms, SERVER_MEMORY_MS);
        return DSDN_OK;
    }
    dsdn_text_init(&text, STANDARD_MAX, 0);
    int rc = store->load(store->self, &text, error);
    const struct dsdn_view bytes = {(const uint8_t *)text.bytes, text.len};
    if (!rc) rc = standard_decode(bytes, &x->stored, error);
    if (!rc) rc = standard_decode(bytes, &x->standard, error);
    dsdn_text_free(&text);
    return rc == DSDN_E_MALFORMED && x->check->accepts ? DSDN_OK : rc;
}

static int save(struct checking *x, struct dsdn_error *error)
{
    const struct standard_store *store = x->check->store;
    struct dsdn_text text;
    if (x->standard.failed) return backup_no_memory(error);
    dsdn_text_init(&text, STANDARD_MAX, 0);
    standard_encode(&x->standard, &text);
    int rc = text.failed == DSDN_E_TOO_LARGE
                 ? dsdn_fail(error, DSDN_E_TOO_LARGE,
                             "its paths and patterns take more than %d bytes; name fewer", STANDARD_MAX)
                 : dsdn_text_status(&text, error);
    if (!rc) rc = store->save(store->self, (struct dsdn_view){(const uint8_t *)text.bytes, text.len}, error);
    dsdn_text_free(&text);
    x->check->has_saved = !rc;
    return rc;
}

static bool exceeds(struct backup_size size, struct backup_size other, uint64_t share)
{
    return size.files - size.files / share > other.files || size.bytes - size.bytes / share > other.bytes;
}

static bool is_worth_saving(const struct checking *x)
{
    const struct backup_standard *s = &x->standard;
    if (!x->check->store || !s->is_set) return false;
    if (s->has_changed || s->seen_ms > x->stored.seen_ms + RENEWAL_MS) return true;
    for (size_t i = 0; i < s->folder_cnt; i++) {
        const struct standard_folder *folder = &s->folders[i];
        const struct standard_folder *stored = standard_find(&x->stored, folder->path, strlen(folder->path));
        if (!stored || exceeds(folder->peak, stored->peak, GROWTH_SHARE)) return true;
    }
    return false;
}

static int compare(struct checking *x, struct dsdn_error *error)
{
    struct word_list *found = &x->check->findings;
    struct backup_standard *s = &x->standard;
    const uint64_t copies = answers_for_commands(x) ? 0 : x->copies;
    if (s->is_set && x->present.plan) standard_compare(s, &x->present, found);
    if (copies && copies < s->stored_copies)
        word_list_add(found, "some data now survives the loss of only %" PRIu64 " nodes, not of %" PRIu64,
                      copies - 1, s->stored_copies - 1);
    s->has_changed |= copies > s->stored_copies;
    s->stored_copies = MAX(s->stored_copies, copies);
    if (x->is_measured) standard_compare_sizes(s, found);
    return s->failed || found->failed ? backup_no_memory(error) : DSDN_OK;
}

static int accept_present(struct checking *x, struct dsdn_error *error)
{
    assert(x->check->store && x->present.plan && x->copies);
    standard_accept(&x->standard, &x->present);
    if (x->is_measured) standard_accept_sizes(&x->standard);
    x->standard.stored_copies = x->copies;
    int rc = save(x, error);
    x->check->has_accepted = !rc;
    return rc;
}

static void warn_of_findings(const struct checking *x, const char *advice)
{
    const struct word_list *found = &x->check->findings;
    for (size_t i = 0; i < found->cnt; i++)
        folder_warn(x->f, x->choice->home->bucket, "%s%s", found->items[i], advice);
}

static void keep_standard(struct checking *x)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const char *name = x->choice->home->bucket;
    if (!is_worth_saving(x)) return;
    if (x->choice->is_delegated && !x->stored.is_set && !has_seen_beginning(x))
        folder_warn(
            x->f, name,
            "this first check takes its standard from the snapshots that are left; make sure that the plan is yours, "
            "as the check prints it without --quiet");
    if (save(x, &why))
        folder_warn(x->f, name, "its standard is not stored, so a later check may miss a weakening: %s",
                    why.message);
}

/* ---- the whole check ---- */

static void end_checking(struct checking *x)
{
    standard_free(&x->standard);
    standard_free(&x->stored);
    backup_plan_free(&x->implied);
}

static int run_check(struct checking *x, struct dsdn_error *error)
{
    const struct word_list *weakenings = &x->check->findings;
    struct dsdn_error fault = DSDN_ERROR_INIT;
    int rc = load(x, error);
    if (!rc) rc = backup_choice_begin(x->choice, x->stored.seen_ms, error);
    if (rc) return rc;
    int failed = backup_find_fulfilling(x->choice, &fault);
    if (!x->f->stopped) failed = check_databases(x->choice, failed, &fault);
    const char *disputed = backup_dispute_warn(x->f, &x->choice->published, "/");
    if (disputed) failed = backup_dispute_fail(disputed, &fault);
    rc = find_present(x, error);
    if (!rc && !x->f->stopped) rc = learn(x, error);
    if (!rc && !failed) failed = check_snapshot(x, &fault);
    if (!rc) rc = compare(x, error);
    if (rc) return rc;
    if (!failed && x->check->accepts) return accept_present(x, error);
    warn_of_findings(x, "");
    if (!x->f->stopped) keep_standard(x);
    if (failed)
        return dsdn_fail(error, failed, "%s%s", x->check->accepts ? "nothing was accepted: " : "",
                         fault.message);
    if (!weakenings->cnt) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE, "the backup is below your standard: %.150s.  %s", *weakenings->items,
        x->check->store ? "If you did not cause that, look at the machine, whose key may be stolen; "
                          "if you did, add --accept once"
                        : "Only the owner's key can accept that; here the alarm ends in three days");
}

int backup_check(struct backup_check *check, struct dsdn_error *error)
{
    struct checking x = {.check = check, .choice = &check->choice, .f = check->choice.f};
    int rc = run_check(&x, error);
    end_checking(&x);
    if (!rc || rc == DSDN_E_INTERRUPTED || x.f->stopped) return rc;
    error->code = DSDN_E_INCOMPLETE;
    return error->code;
}

/* A restore is not worth a listing, so this believes the record. */
static void take_claimed_sizes(struct checking *x)
{
    for (size_t i = 0; i < x->standard.folder_cnt; i++) {
        struct standard_folder *folder = &x->standard.folders[i];
        const struct backup_result *result = backup_record_find(&x->choice->night.record, folder->path);
        bool has_claim = result && result->has_survey && strcmp(result->path, folder->path) == 0;
        folder->size = has_claim ? (struct backup_size){result->files, result->bytes} : folder->peak;
    }
    x->is_measured = true;
}

void backup_warn_of_weakening(struct backup_check *check)
{
    struct checking x = {.check = check, .choice = &check->choice, .f = check->choice.f};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = load(&x, &why);
    if (!rc) rc = find_present(&x, &why);
    if (!rc) rc = learn(&x, &why);
    take_claimed_sizes(&x);
    if (rc || compare(&x, &why))
        folder_warn(x.f, x.choice->home->bucket, "it was not compared with your standard: %s", why.message);
    warn_of_findings(&x, ", which you have not accepted; --at or --before restores an earlier state");
    end_checking(&x);
}

void backup_check_free(struct backup_check *check)
{
    backup_choice_free(&check->choice);
    word_list_free(&check->findings);
}
