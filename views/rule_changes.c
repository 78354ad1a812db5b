#include "views/rule_changes.h"

#include "log/hash.h"
#include "log/text/plural.h"
#include "log/typed.h"
#include "statemachine/rules.h"

#include <assert.h>
#include <stdlib.h>

/* ---- what the auditor accepts ---- */

static struct known_file file_of(const struct acknowledged *a)
{
    return (struct known_file){a->path, "--rules", "the SHA-256"};
}

static int add_keys(struct known *known, const char *list, struct dsdn_error *error)
{
    for (;; list++) {
        const size_t len = strcspn(list, ",");
        const int rc = dsdn_typed_hex("--trust-approver", list, len, known->sorted[known->cnt], 32, error);
        if (rc) return rc;
        known->cnt++;
        list += len;
        if (!*list) return DSDN_OK;
    }
}

int acknowledged_load(struct acknowledged *a, const char *path, const char *const *keys, size_t key_cnt,
                      struct dsdn_error *error)
{
    size_t most = 1;
    int rc = DSDN_OK;
    assert(!a->approvers.sorted);
    for (size_t i = 0; i < key_cnt; i++) most += strlen(keys[i]) / 64;
    a->path = path;
    a->approvers.sorted = calloc(most, 32);
    if (!a->approvers.sorted) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for --trust-approver");
    for (size_t i = 0; !rc && i < key_cnt; i++) rc = add_keys(&a->approvers, keys[i], error);
    qsort(a->approvers.sorted, a->approvers.cnt, 32, known_order);
    return rc ? rc : known_load(&a->hashes, file_of(a), error);
}

int acknowledged_refresh(struct acknowledged *a, struct dsdn_error *error)
{
    return known_refresh(&a->hashes, file_of(a), error);
}

void acknowledged_free(struct acknowledged *a)
{
    known_free(&a->hashes);
    known_free(&a->approvers);
    a->path = NULL;
}

/* ---- the changes ---- */

const char *rule_change_kind_name(enum rule_change_kind kind)
{
    return kind == CHANGE_OF_MODULE ? "module" : "approvers";
}

struct walk {
    const struct dsdn_state *s;
    const struct dsdn_genesis *genesis;
    const struct acknowledged *accepted;
    rule_change_visitor *visit;
    void *self;
    uint32_t next_set;
};

static int show(const struct walk *w, struct rule_change *change, bool is_trusted, struct dsdn_error *error)
{
    struct dsdn_approver_set deciding;
    if (change->decision.set && dsdn_approver_set_find(w->s, change->decision.set, &deciding))
        change->deciders = deciding.approvers;
    change->is_acknowledged = is_trusted || known_lists(&w->accepted->hashes, change->hash);
    return w->visit(w->self, change, error);
}

static int show_module(const struct walk *w, const struct dsdn_rules_record *record, struct dsdn_error *error)
{
    const struct known *trusted = &w->accepted->approvers;
    struct rule_change change = {.kind = CHANGE_OF_MODULE,
                                 .number = record->number,
                                 .is_in_force = DSDN_RULES(record->number) <= dsdn_head(w->s)->version};
    memcpy(change.hash, record->identity, 32);
    const bool is_trusted =
        dsdn_rules_decision(w->s, record->number, &change.decision) && trusted->cnt &&
        dsdn_decision_is_by(w->s, &change.decision, (const uint8_t *)trusted->sorted, (uint32_t)trusted->cnt);
    return show(w, &change, is_trusted, error);
}

/* The ID has the set's number, so that a return to an earlier set is a change of its own. */
static int show_set(const struct walk *w, const struct dsdn_approver_set *set, struct dsdn_error *error)
{
    struct rule_change change = {.kind = CHANGE_OF_APPROVERS,
                                 .number = set->number,
                                 .is_in_force = true,
                                 .decision = set->decision,
                                 .appointed = set->approvers};
    uint8_t parts[68];
    uint32_t trusted_cnt = 0;
    memcpy(parts, w->genesis->hash, 32);
    dsdn_store32(parts + 32, set->number);
    dsdn_approvers_hash(&set->approvers, parts + 36);
    dsdn_tagged("dsdn/approvers-change/1", parts, sizeof parts, change.hash);
    for (uint32_t i = 0; i < set->approvers.cnt; i++)
        trusted_cnt += known_lists(&w->accepted->approvers, set->approvers.keys[i]);
    return show(w, &change, trusted_cnt && trusted_cnt == set->approvers.cnt, error);
}

static int show_sets_before(struct walk *w, uint32_t rules, struct dsdn_error *error)
{
    struct dsdn_approver_set set;
    int rc = DSDN_OK;
    for (; !rc && dsdn_approver_set_find(w->s, w->next_set, &set) && set.rules < rules; w->next_set++)
        if (!set.is_from_genesis) rc = show_set(w, &set, error);
    return rc;
}

/* dsdn_rules_next reads all records, so the numbers up to the state's own are looked up one by one. */
static bool next_record(const struct dsdn_state *s, struct dsdn_rules_record *record)
{
    for (uint32_t n = record->number + 1u; n <= DSDN_RULES_NUMBER(dsdn_head(s)->version); n++)
        if (dsdn_rules_find(s, (uint16_t)n, record)) return true;
    return dsdn_rules_next(s, record);
}

int rule_changes_walk(const struct dsdn_state *s, const struct dsdn_genesis *genesis,
                      const struct acknowledged *a, rule_change_visitor *visit, void *self,
                      struct dsdn_error *error)
{
    struct walk w = {s, genesis, a, visit, self, .next_set = 1};
    struct dsdn_rules_record record = {.number = DSDN_RULES_NUMBER(dsdn_genesis_version(&genesis->event))};
    struct dsdn_rules_record named = {0};
    int rc = DSDN_OK;
    /* A first module that does not fit into the genesis is named there, and published later. */
    const bool names_first = !record.number && dsdn_rules_find(s, 0, &named);
    while (!rc && next_record(s, &record)) {
        rc = show_sets_before(&w, record.number, error);
        if (!rc && !(names_first && dsdn_equal32(named.identity, record.identity)))
            rc = show_module(&w, &record, error);
    }
    return rc ? rc : show_sets_before(&w, UINT32_MAX, error);
}

/* ---- the decision ---- */

int rule_change_refuse(const struct rule_change *change, uint64_t more, struct dsdn_error *error)
{
    char what[64], hash[65], others[COUNTED_LEN + 32] = "";
    const char *trust = "";
    if (change->kind == CHANGE_OF_MODULE) {
        (void)snprintf(what, sizeof what, "the change to rules %u", change->number);
        if (change->deciders.cnt) trust = ", or name those who approved it with --trust-approver KEY";
    } else {
        (void)snprintf(what, sizeof what, "the %s of approvers",
                       change->deciders.cnt ? "change" : "adoption");
        trust = ", or name all of the new approvers with --trust-approver KEY";
    }
    if (more)
        (void)snprintf(others, sizeof others, ", and neither %s %s", plural(more, "is", "are"),
                       COUNTED(more, "later change", "later changes"));
    dsdn_hex_encode(change->hash, 32, hash);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "%s is not acknowledged%s; to accept it, pass --rules FILE with the line %s%s", what,
                     others, hash, trust);
}

struct open_changes {
    struct rule_change first;
    uint64_t cnt;
};

static int count_open(void *self, const struct rule_change *change, struct dsdn_error *error)
{
    struct open_changes *open = self;
    (void)error;
    if (!change->is_acknowledged && !open->cnt++) open->first = *change;
    return DSDN_OK;
}

int rule_changes_check(const struct dsdn_state *s, const struct dsdn_genesis *genesis,
                       const struct acknowledged *a, struct dsdn_error *error)
{
    struct open_changes open = {.cnt = 0};
    const int rc = rule_changes_walk(s, genesis, a, count_open, &open, error);
    return rc || !open.cnt ? rc : rule_change_refuse(&open.first, open.cnt - 1, error);
}
