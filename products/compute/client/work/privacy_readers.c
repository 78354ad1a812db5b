/* privacy_readers.c: turns the user's choice of operators (privacy_consent.h) into the nodes of a private
 * run.
 *
 * The files are encrypted before the log assigns the run, so its nodes must be known in advance.  There are
 * two ways to know them:
 *
 *   - A draw follows from the workload's name, which the client picks.  It tries names until the first nodes
 *     of the draw are chosen ones.  Two of those run it and must agree.  If the log goes on to a node that is
 *     not chosen, that one has no key, and declines.  A job of a series tries the variants of its name.
 *   - A slot belongs to one node, which nobody checks (privacy_contract.c).
 *
 * A name is judged only by whose nodes it draws, and never by whether they take work now.  The sequencer can
 * influence the latter, and could so steer the run to nodes of its own (draw.h). */
#include "products/compute/client/work/privacy.h"

#include "products/compute/client/work/series.h"
#include "roles/book/queries.h"
#include "roles/work/queries.h"
#include "statemachine/partial.h"

#include <assert.h>
#include <sodium.h>
#include <sys/param.h>

enum {
    AGREEING = 2,
    NAMES_MAX = WORK_NAME_VARIANTS, /* that are tried for a draw ... */
    RANKED_MAX = 1 << 19            /* ... unless that ranks more workers than this, in all */
};

int client_privacy_choice(const struct dsdn *a, const struct privacy *p, struct consent *c,
                          struct dsdn_error *error)
{
    *c = client_consent_read("");
    return client_consent_choose(a, p->on, p->on_cnt, c, error);
}

void client_privacy_describe(struct dsdn_text *t, const struct privacy *p)
{
    if (!p->readers.cnt) return;
    dsdn_text_key(t, "readers");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < p->readers.cnt; i++) dsdn_text_hex(t, p->readers.ids[i], 32);
    dsdn_text_close(t, ']');
}

static void take_name(const struct dsdn *a, struct privacy *p, const uint8_t name[32])
{
    memcpy(p->name, name, 32);
    dsdn_work_key(a->key.public_key, p->name, p->workload);
}

static void take_random_name(const struct dsdn *a, const struct work_terms *terms)
{
    uint8_t name[32];
    if (terms->series)
        client_series_variant(terms->series->name, randombytes_uniform(WORK_NAME_VARIANTS), name);
    else
        randombytes_buf(name, sizeof name);
    take_name(a, terms->privacy, name);
}

static bool has_only_names(const struct consent *c)
{
    return !c->any && !c->recommended && !c->accepted;
}

/* ---- a draw ---- */

static int probe_workers(void *agent, struct probe *probes, uint32_t cnt, struct dsdn_error *error)
{
    return client_probe_nodes(agent, probes, cnt, 0, error);
}

static int probe_none(void *, struct probe *, uint32_t, struct dsdn_error *)
{
    return DSDN_OK;
}

/* The readers are the nodes of the present name's draw, up to the first that is not chosen. */
static int draw_once(struct dsdn *a, const struct job *j, const struct consent *c, struct privacy *p,
                     const struct draw_prober *prober, bool *is_whole, struct dsdn_error *error)
{
    struct dsdn_row_workload w = j->asks;
    uint32_t chosen = 0;
    memcpy(w.submitter, a->key.public_key, 32);
    memcpy(w.workload, p->workload, 32);
    const int rc =
        client_draw_nodes(follower_state(&a->follower), &w, agent_now(a), prober, &p->readers, error);
    while (chosen < p->readers.cnt && client_consent_allows(a, c, p->readers.ids[chosen])) chosen++;
    *is_whole = chosen == p->readers.cnt;
    p->readers.cnt = chosen;
    return rc;
}

static int find_name(struct dsdn *a, const struct job *j, const struct work_terms *terms,
                     const struct consent *c, struct dsdn_error *error)
{
    struct privacy *p = terms->privacy;
    const uint32_t workers = dsdn_table_whole(follower_state(&a->follower), dsdn_TABLE_worker)->row_end;
    const uint32_t tries = MIN(NAMES_MAX, RANKED_MAX / (workers + 1) + 1);
    uint8_t best[32];
    bool is_whole = false;
    int rc = DSDN_OK;
    for (uint32_t i = 0, most = 0; !rc && !is_whole && i < tries; i++) {
        take_random_name(a, terms);
        rc = draw_once(a, j, c, p, &(struct draw_prober){probe_none, nullptr}, &is_whole, error);
        if (!is_whole && p->readers.cnt < most) continue;
        most = p->readers.cnt;
        memcpy(best, p->name, 32);
    }
    take_name(a, p, best);
    return rc;
}

/* It succeeds without readers if too few operators are chosen. */
static int choose_by_draw(struct dsdn *a, const struct job *j, const struct work_terms *terms,
                          const struct consent *c, struct dsdn_error *error)
{
    struct privacy *p = terms->privacy;
    uint32_t available = 0;
    bool is_whole = false;
    int rc = client_job_await_workers(j, a, terms, error);
    if (!rc) rc = find_name(a, j, terms, c, error);
    if (!rc) rc = draw_once(a, j, c, p, &(struct draw_prober){probe_workers, a}, &is_whole, error);
    if (rc) return rc;
    if (!is_whole && p->readers.cnt < j->asks.replicas) {
        p->readers.cnt = 0;
        return DSDN_OK;
    }
    for (uint32_t i = 0; i < p->readers.cnt; i++) available += p->readers.is_available[i];
    if (available >= AGREEING) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "too few of the nodes that were drawn take work now; run the command again for a new draw.  Nothing was paid");
}

/* ---- a slot ---- */

static int ask_about(const struct dsdn *a, const struct privacy *p, struct dsdn_error *error)
{
    char question[CONSENT_QUESTION_CAP];
    assert(p->ask && p->readers.cnt == 1);
    client_consent_question(a, p->readers.ids[0], TR(a, "this run"), question);
    if (!p->ask(question)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was sent");
    return client_consent_record(a, p->readers.ids[0], error);
}

/* To name a contract is a choice.  But the market may have picked its node, so a user who is present is
 * asked. */
static int choose_by_contract(struct dsdn *a, const struct job *j, const struct work_terms *terms,
                              const struct consent *c, struct dsdn_error *error)
{
    struct privacy *p = terms->privacy;
    if (p->on_cnt) return dsdn_fail(error, DSDN_E_USAGE, "a contract has its own node; leave out --on");
    const int rc = client_job_await_workers(j, a, terms, error);
    if (rc) return rc;
    const uint8_t *node = dsdn_contract_running(follower_state(&a->follower), terms->contract_key)->node;
    memcpy(p->readers.ids[p->readers.cnt++], node, 32);
    return !p->ask || client_consent_allows(a, c, node) ? DSDN_OK : ask_about(a, p, error);
}

static int choose_first_named(const struct dsdn *a, const struct job *j, const struct consent *c,
                              struct privacy *p, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    for (uint32_t i = 0; i < c->cnt; i++)
        if (!client_privacy_choose_seller(a, j, &(struct consent){.names = {c->names[i]}, .cnt = 1}, p, &why))
            return DSDN_OK;
    return client_fail(error, &why);
}

/* Some nodes run images, and none of them is chosen. */
static bool has_only_strangers(const struct dsdn *a, const struct consent *c)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *workers = dsdn_table_whole(s, dsdn_TABLE_worker);
    bool has_stranger = false;
    for (uint32_t row = 0; row < workers->row_end; row++) {
        const struct dsdn_row_worker *w = dsdn_worker_at(s, row);
        if (!dsdn_table_live(workers, row) || w->programs != DSDN_PROGRAMS_IMAGES) continue;
        if (client_consent_allows(a, c, w->node)) return false;
        has_stranger = true;
    }
    return has_stranger;
}

static int choose_stranger(const struct dsdn *a, const struct job *j, const struct consent *c,
                           struct privacy *p, struct dsdn_error *error)
{
    if (c->accepted && p->ask &&
        !client_privacy_choose_seller(a, j, &(struct consent){.any = true}, p, nullptr))
        return ask_about(a, p, error);
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "an operator can read what its nodes run, and none that runs images is recommended or chosen; "
        "name one with --on OPERATOR, or use --on any or --local.  `dsdn market workers` lists them");
}

static int choose_slot(const struct dsdn *a, struct job *j, const struct consent *c, struct privacy *p,
                       struct dsdn_error *error)
{
    j->asks.replicas = 1;
    const int rc = client_market_admitted(a, error);
    if (rc) return rc;
    if (has_only_names(c)) return choose_first_named(a, j, c, p, error);
    return has_only_strangers(a, c) ? choose_stranger(a, j, c, p, error)
                                    : client_privacy_choose_seller(a, j, c, p, error);
}

/* ---- one or the other ---- */

static int choose_among(struct dsdn *a, struct job *j, const struct work_terms *terms,
                        const struct consent *c, struct dsdn_error *error)
{
    struct privacy *p = terms->privacy;
    const bool needs_draw = terms->model || j->options.nodes > 1;
    if (terms->model && j->options.nodes == 1)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a private run of a published model needs two nodes, because a contract pays no royalty");
    if (needs_draw) j->asks.replicas = MAX(j->asks.replicas, AGREEING);
    if (!needs_draw && (j->asks.replicas < AGREEING || has_only_names(c)))
        return choose_slot(a, j, c, p, error);

    int rc = choose_by_draw(a, j, terms, c, error);
    if (rc || p->readers.cnt) return rc;
    if (needs_draw)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the run needs %u nodes of different operators, and too few of the network's are recommended or "
            "chosen; name more with --on OPERATOR, or use --on any.  Nothing was paid",
            (unsigned)j->asks.replicas);
    rc = choose_slot(a, j, c, p, error);
    if (!rc)
        agent_warn(
            a, "%s",
            TR(a,
               "warning: too few of the network's operators are chosen for two to check each other, so one node runs it"));
    return rc;
}

int client_privacy_choose_readers(struct dsdn *a, struct job *j, const struct work_terms *terms,
                                  struct dsdn_error *error)
{
    struct privacy *p = terms->privacy;
    struct consent c;
    p->readers.cnt = 0;
    take_random_name(a, terms);
    int rc = client_privacy_choice(a, p, &c, error);
    if (!rc)
        rc = terms->contract ? choose_by_contract(a, j, terms, &c, error)
                             : choose_among(a, j, terms, &c, error);
    if (rc) p->readers.cnt = 0;
    assert(rc || p->readers.cnt);
    return rc;
}
