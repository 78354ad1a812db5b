/* run.c: submits a workload: checks that nodes would take it and that it can be paid, and uploads its files. */
#include "products/storage/client/buckets/bucket_pins.h"
#include "products/compute/client/work/audience.h"
#include "products/compute/client/work/run_secrets.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/job_module.h"
#include "products/compute/client/work/layer_reads.h"
#include "products/compute/client/work/series.h"
#include "products/compute/client/work/work_records.h"

#include "products/storage/client/files/upload.h"
#include "products/compute/client/work/privacy.h"
#include "views/address.h"
#include "views/tokens.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#define SECOND_NS UINT64_C(1000000000)
enum { NEWS_MS = 15000 }; /* in which a node that has just begun tells the log what it computes */

struct running {
    struct job job;
    uint8_t objects[JOB_PARTS][32]; /* zeros: none */
    uint8_t owner[32];              /* of the objects */
    uint64_t fee;
    uint64_t asked_steps; /* before a trial */
    struct job_bill bill;
    struct work_terms terms;
    struct dsdn_buffer model; /* its program */

    uint8_t *key;                           /* the caller's, for that of the workload */
    struct dsdn_ev_workload_submitted event; /* and what it points to: */
    uint8_t name[32], rows[JOB_PARTS][32];
};

/* Runs that share their batches: one, or those of a group (series.h). */
struct runs {
    struct running *const *items;
    uint32_t cnt;
};

static struct work_group *group_of(const struct running *r)
{
    return r->terms.series ? r->terms.series->group : NULL;
}

int client_job_await_workers(const struct job *j, struct dsdn *a, const struct work_terms *terms, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks(), ms = a->timeout_ms;
    struct dsdn_error lacks = DSDN_ERROR_INIT;
    int rc = DSDN_OK;
    if (terms->contract) return client_terms_check_node(a, terms, &j->asks, error);
    if (ms > NEWS_MS) ms = NEWS_MS;
    for (bool told = false; !rc && client_job_taken(j, a, &lacks); told = true) {
        if (clock_ticks() - begun >= ms) return client_job_taken(j, a, error);
        if (!told) agent_info(a, "%s", TR(a, "too few nodes can run it; waiting briefly in case one is starting"));
        rc = agent_turn(a, 200, error);
    }
    return rc;
}

static int check_balance(const struct dsdn *a, uint64_t fee, const struct job_bill *bill, struct dsdn_error *error)
{
    char all[CLI_TOKENS_LEN], run[CLI_TOKENS_LEN], there[CLI_TOKENS_LEN], lacks[CLI_TOKENS_LEN], address[ADDRESS_TEXT_LEN];
    const uint64_t needed = dsdn_capped_add(fee, bill->files);
    if (needed <= bill->spendable) return DSDN_OK;
    address_text(a->key.public_key, address);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "%s tokens are needed, %s of them for the run, and the balance is %s: %s are missing.  Nothing was "
                     "paid.  Send tokens to the account %s",
                     cli_tokens_text(needed, all), cli_tokens_text(fee, run), cli_tokens_text(bill->spendable, there),
                     cli_tokens_text(needed - bill->spendable, lacks), address);
}

static uint64_t cost_of_files(const struct job_bill *bill)
{
    return bill->files + bill->funding.prepaid;
}

int client_job_confirm(const struct dsdn *a, uint64_t fee, const struct job_bill *bill, struct dsdn_error *error)
{
    char files[CLI_TOKENS_LEN], run[CLI_TOKENS_LEN];
    const int rc = check_balance(a, fee, bill, error);
    if (rc) return rc;
    agent_info(a, TR(a, "at most %s tokens for the run, and about %s to store its files"),
               cli_tokens_text(fee, run), cli_tokens_text(cost_of_files(bill), files));
    return agent_confirm(a, &(struct dsdn_price){dsdn_capped_add(fee, bill->files), bill->spendable, bill->days, 0}, error);
}

static uint64_t cost_of(const struct running *r, uint64_t fee)
{
    return dsdn_capped_add(fee, cost_of_files(&r->bill));
}

static bool exceeds_ceiling(const struct running *r, uint64_t fee)
{
    return r->terms.ceiling && cost_of(r, fee) > r->terms.ceiling;
}

/* The bill of a group is not the sum of its runs' bills, because they share what the account has left. */
static int approve_in_group(struct running *r, struct dsdn *a, uint64_t fee, struct dsdn_error *error)
{
    const struct work_series *series = r->terms.series;
    struct work_group *group = series->group;
    struct job_bill all = group->bill;
    int rc = client_job_bill_more(&r->job, a, &all, error);
    const uint64_t files = dsdn_capped_sub(cost_of_files(&all), cost_of_files(&group->bill));
    if (!rc) rc = check_balance(a, dsdn_capped_add(group->fees, fee), &all, error);
    if (!rc) rc = series->approve(series->self, &r->job, &(struct work_price){fee, dsdn_capped_add(fee, files)}, error);
    if (rc) return rc;
    group->bill = all;
    group->fees += r->fee;
    return DSDN_OK;
}

static int confirm(struct running *r, struct dsdn *a, uint64_t fee, struct dsdn_error *error)
{
    int rc = client_work_make_room(a, fee, r->bill.files) ? client_job_bill(&r->job, a, &r->bill, error) : DSDN_OK;
    char cost[CLI_TOKENS_LEN], ceiling[CLI_TOKENS_LEN];
    if (!rc && exceeds_ceiling(r, fee))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the run and its files may cost %s tokens, and max_cost is %s; nothing was paid for the run",
                         cli_tokens_text(cost_of(r, fee), cost), cli_tokens_text(r->terms.ceiling, ceiling));
    if (!rc && group_of(r)) return approve_in_group(r, a, fee, error);
    if (!rc && r->terms.series)
        rc = r->terms.series->approve(r->terms.series->self, &r->job, &(struct work_price){fee, cost_of(r, fee)}, error);
    return rc ? rc : client_job_confirm(a, fee, &r->bill, error);
}

/* Halves a default limit of time until the ceiling covers it. */
static int fit_ceiling(struct running *r, struct dsdn *a, struct dsdn_error *error)
{
    uint64_t *limit = &r->job.asks.steps_max, given = *limit, least = (r->terms.least_seconds ? r->terms.least_seconds : 1) * SECOND_NS;
    int rc = DSDN_OK;
    if (!r->job.image || r->job.options.seconds) return DSDN_OK;
    while (!rc && *limit > least && exceeds_ceiling(r, r->bill.most)) {
        *limit = MAX(*limit / SECOND_NS / 2 * SECOND_NS, least);
        rc = client_job_bill(&r->job, a, &r->bill, error);
    }
    if (!rc && *limit < given && !exceeds_ceiling(r, r->bill.most))
        agent_info(a, TR(a, "max_cost limits the run to %s"), TR_COUNTED(a, *limit / SECOND_NS, "second", "seconds"));
    return rc;
}

static int check_money(struct running *r, struct dsdn *a, struct dsdn_error *error)
{
    char royalty[CLI_TOKENS_LEN];
    r->job.options.copies = client_work_copies(a, r->job.options.copies);
    int rc = client_job_bill(&r->job, a, &r->bill, error);
    if (!rc && r->terms.privacy && r->terms.privacy->needs_contract) {
        r->fee = 0; /* --fee limits the price of the slot */
        return confirm(r, a, r->terms.privacy->contract_price, error);
    }
    if (!rc) rc = fit_ceiling(r, a, error);
    if (!rc) rc = client_terms_escrow(a, &r->terms, r->bill.least, r->bill.most, &r->fee, error);
    if (!rc && r->terms.royalty) agent_info(a, TR(a, "the fee includes the model's royalty of %s tokens"), cli_tokens_text(r->terms.royalty, royalty));
    return rc ? rc : confirm(r, a, r->fee, error);
}

/* The first attempt allows about ten minutes for layers, the second twice that, and the third what is left of three hours. */
static int check_transfer(const struct running *r, const struct dsdn *a, struct dsdn_error *error)
{
    enum { SLOW_MINUTES = 5, HOPELESS_MINUTES = 90 };
    uint64_t minutes = client_job_transfer_ms(&r->job, a) / 60000;
    if (minutes >= HOPELESS_MINUTES && !r->job.options.max_fee && !r->terms.contract)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "a node may need %u minutes to fetch these layers, so the run would probably fail; make the image smaller, or "
                         "give --fee to try anyway.  Nothing was paid",
                         (unsigned)minutes);
    if (minutes >= SLOW_MINUTES)
        agent_warn(a, TR(a, "warning: a node may need %s to fetch these layers; the run can take several attempts"), TR_COUNTED(a, minutes, "minute", "minutes"));
    return DSDN_OK;
}

/* Before anything is paid: is there a network that computes it? */
static int check(struct running *r, struct dsdn *a, struct dsdn_error *error)
{
    int rc = agent_begin(a, AGENT_PLANS, error);
    if (rc) return rc;
    if (!dsdn_rent_known(follower_state(&a->follower)))
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "this network does not run workloads: its feature level is %u",
                       dsdn_head(follower_state(&a->follower))->feature_level);
    if (!rc) rc = check_transfer(r, a, error);
    if (!rc) rc = r->terms.privacy ? client_privacy_plan(a, &r->job, &r->terms, error) : client_job_await_workers(&r->job, a, &r->terms, error);
    return agent_end(a, rc);
}

static int note_manifest(const struct running *r, const struct dsdn *a, struct dsdn_error *error)
{
    uint8_t key[32];
    dsdn_object_key(r->owner, r->objects[JOB_PROGRAM], key);
    const struct job_inputs *inputs = &r->job.image->inputs;
    int rc = client_work_note_use(a, key, agent_now(a), error);
    for (uint32_t i = 0; !rc && i < inputs->pin_cnt; i++) rc = client_pin_keep_for(a, inputs->pins[i], key, error);
    return rc;
}

/* The first of these runs whose part is the same public file. */
static const struct running *first_with_part(struct runs runs, const struct running *r, int part)
{
    const struct dsdn_view bytes = r->job.parts[part].bytes;
    for (uint32_t k = 0; !r->terms.privacy && runs.items[k] != r; k++) {
        const struct dsdn_view other = runs.items[k]->job.parts[part].bytes;
        if (other.len == bytes.len && (!bytes.len || memcmp(other.bytes, bytes.bytes, bytes.len) == 0)) return runs.items[k];
    }
    return r;
}

static int upload_parts(struct runs runs, struct dsdn *a, struct dsdn_error *error)
{
    struct dsdn_put_options puts[WORK_GROUP_MAX * JOB_PARTS];
    struct upload_file files[WORK_GROUP_MAX * JOB_PARTS];
    uint32_t cnt = 0;
    for (uint32_t k = 0; k < runs.cnt; k++) {
        struct running *r = runs.items[k];
        const char *const given[JOB_PARTS] = {r->job.options.program, r->job.options.input, r->job.options.store};
        for (int i = 0; i < JOB_PARTS; i++) {
            if (!r->job.parts[i].bytes.len || first_with_part(runs, r, i) != r) continue;
            puts[cnt] = client_job_upload_options(&r->job, i);
            files[cnt] = (struct upload_file){&puts[cnt], r->objects[i], given[i] ? given[i] : puts[cnt].name};
            cnt++;
        }
    }
    const int rc = client_upload_for_workload(a, files, cnt, error);
    for (uint32_t k = 0; k < runs.cnt; k++)
        for (int i = 0; i < JOB_PARTS; i++) memmove(runs.items[k]->objects[i], first_with_part(runs, runs.items[k], i)->objects[i], 32);
    return rc;
}

static int upload(struct runs runs, struct dsdn *a, struct dsdn_error *error)
{
    struct job *jobs[WORK_GROUP_MAX];
    struct work_visit visit;
    int rc = client_work_enter(a, runs.items[0]->job.options.days, &visit, error);
    for (uint32_t k = 0; k < runs.cnt; k++) {
        jobs[k] = &runs.items[k]->job;
        memcpy(runs.items[k]->owner, a->key.public_key, 32);
    }
    if (!rc) rc = client_job_store_layers(jobs, runs.cnt, a, error);
    for (uint32_t k = 0; !rc && k < runs.cnt; k++)
        if (runs.items[k]->terms.privacy) client_privacy_bind(runs.items[k]->terms.privacy, jobs[k]);
    if (!rc) rc = upload_parts(runs, a, error);
    for (uint32_t k = 0; !rc && k < runs.cnt; k++)
        if (jobs[k]->image && !runs.items[k]->terms.model) rc = note_manifest(runs.items[k], a, error);
    return client_work_leave(a, &visit, rc);
}

/* A command that is repeated while the bundle of the first is on its way has the same nonce: so it means the same
 * workload.  Its seed and time differ, and with them what its trial finds, so the name has only what the user gave.
 * It has the home's mark for a drawn seed, because two machines with one key must not share their random bytes.
 * The name selects the nodes of a redundant workload, so the secret key goes into it: nobody else can predict it. */
static int name_of(const struct running *r, const struct dsdn *a, uint8_t name[32], struct dsdn_error *error)
{
    const struct dsdn_row_workload *asks = &r->job.asks;
    const uint64_t numbers[] = {agent_next(a, a->key.public_key), r->asked_steps, asks->cpu, asks->memory_mb, asks->replicas,
                                r->job.options.max_fee, r->terms.ceiling};
    const bool has_drawn_seed = (r->job.image || r->job.unlinked.bytes.len) && !r->job.options.seed;
    uint8_t parts[JOB_PARTS][32], mark[32] = {0};
    const int rc = has_drawn_seed ? client_work_home_mark(a->options.home, mark, error) : DSDN_OK;
    memcpy(parts, r->objects, sizeof parts);
    client_job_hash_given_input(&r->job, parts[JOB_INPUT]);
    struct dsdn_sha256 all;
    dsdn_sha256_init(&all);
    dsdn_sha256_update(&all, "dsdn/workload-name", 18);
    dsdn_sha256_update(&all, a->key.secret, 32);
    dsdn_sha256_update(&all, a->key.public_key, 32);
    dsdn_sha256_update(&all, dsdn_head(follower_state(&a->follower))->genesis, 32);
    dsdn_sha256_update(&all, parts, sizeof parts);
    dsdn_sha256_update(&all, mark, sizeof mark);
    dsdn_sha256_update(&all, numbers, sizeof numbers);
    if (r->job.image) dsdn_sha256_update(&all, r->job.ids.program, 32);
    if (r->terms.auction) dsdn_sha256_update(&all, "auction", 7);
    if (r->terms.contract) dsdn_sha256_update(&all, r->terms.contract_key, 32);
    if (r->terms.model) dsdn_sha256_update(&all, r->terms.model_key, 32);
    dsdn_sha256_final(&all, name);
    return rc;
}

static int probe_workers(void *agent, struct probe *probes, uint32_t cnt, struct dsdn_error *error)
{
    return client_probe_nodes(agent, probes, cnt, 0, error);
}

/* Writes the event, and the records by which its result will be judged. */
static int describe(struct running *r, struct dsdn *a, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint8_t *name = r->name, (*rows)[32] = r->rows;
    uint64_t now = agent_now(a);
    int rc = DSDN_OK;
    if (r->terms.privacy)
        memcpy(name, r->terms.privacy->name, 32);
    else if (r->terms.series)
        memcpy(name, r->terms.series->name, 32);
    else
        rc = name_of(r, a, name, error);
    if (rc) return rc;
    for (int i = 0; i < 3; i++)
        if (!dsdn_zero32(r->objects[i])) {
            uint32_t row = dsdn_query_object(s, r->owner, r->objects[i]);
            if (row == DSDN_NO_ROW)
                return dsdn_fail(error, DSDN_E_NOT_FOUND, "a file of the workload was deleted after its upload");
            memcpy(rows[i], dsdn_object_at(s, row)->object, 32);
        }
    r->event = (struct dsdn_ev_workload_submitted){.workload = name,
                                                   .kind = r->job.asks.kind,
                                                   .module = rows[0],
                                                   .input = rows[1],
                                                   .store = rows[2],
                                                   .program = r->job.ids.program,
                                                   .input_hash = r->job.ids.input_hash,
                                                   .state_root_before = r->job.ids.state_root,
                                                   .steps_max = r->job.asks.steps_max,
                                                   .cpu = r->job.asks.cpu,
                                                   .memory_mb = r->job.asks.memory_mb,
                                                   .max_fee = {0, r->fee},
                                                   .replicas = (uint8_t)(r->job.asks.replicas > 1 ? r->job.asks.replicas : 0)};
    client_terms_apply(a, &r->terms, &r->event);
    struct dsdn_row_workload w = r->job.asks;
    memcpy(w.submitter, a->key.public_key, 32);
    dsdn_work_key(w.submitter, name, w.workload);
    rc = client_draw_record(a->options.home, s, &w, now, &(struct draw_prober){probe_workers, a}, error);
    if (!rc) rc = client_trial_record(a->options.home, s, w.workload, &r->job.trial, error);
    if (!rc) memcpy(r->key, w.workload, 32);
    return rc;
}

/* Another command may have submitted the same job since it was planned. */
static bool is_submitted(struct running *r, const struct dsdn *a)
{
    const uint32_t row = r->terms.series ? client_series_find(a, r->terms.series->name) : DSDN_NO_ROW;
    if (row != DSDN_NO_ROW) memcpy(r->key, dsdn_workload_at(follower_state(&a->follower), row)->workload, 32);
    return row != DSDN_NO_ROW;
}

/* Says it to the log, and looks whether that counted. */
static int submit(struct runs runs, struct dsdn *a, struct dsdn_error *error)
{
    static_assert((int)WORK_GROUP_MAX <= (int)AGENT_EVENTS_MAX, "a group is one transaction");
    struct agent_event events[WORK_GROUP_MAX];
    uint32_t cnt = 0, missing = 0;
    int rc = DSDN_OK;
    for (uint32_t k = 0; !rc && k < runs.cnt; k++) {
        if (is_submitted(runs.items[k], a)) continue;
        rc = describe(runs.items[k], a, error);
        events[cnt++] = (struct agent_event){dsdn_EVENT_workload_submitted, &runs.items[k]->event};
    }
    if (rc || !cnt) return rc;
    rc = agent_do_all(a, events, cnt, error);
    for (uint32_t k = 0; k < runs.cnt; k++) {
        if (dsdn_workload_find(follower_state(&a->follower), runs.items[k]->key) != DSDN_NO_ROW) continue;
        if (agent_decided(a) || a->sent.end == TRACKER_REJECTED) memset(runs.items[k]->key, 0, 32);
        missing++;
    }
    return missing ? rc : DSDN_OK;
}

static int store(struct runs runs, struct dsdn *a, const struct job_bill *bill, struct dsdn_error *error)
{
    int rc = client_work_fund(a, &bill->funding, error);
    return rc ? rc : upload(runs, a, error);
}

/* Another machine with this key may have cleaned up a file that an earlier workload had left, and that this
 * one uses too. */
static bool has_lost_a_file(const struct running *r, const struct dsdn *a)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    for (int i = 0; i < JOB_PARTS; i++) {
        if (dsdn_zero32(r->objects[i])) continue;
        uint32_t row = dsdn_query_object(s, r->owner, r->objects[i]);
        if (row == DSDN_NO_ROW || dsdn_object_gone(s, dsdn_object_at(s, row))) return true;
    }
    for (uint32_t i = 0; r->job.image && i < DSDN_IMAGE_LAYERS_MAX; i++) {
        uint32_t row = dsdn_object_find(s, r->job.image->manifest.layers[i].object);
        if (r->job.image->files[i] && (row == DSDN_NO_ROW || dsdn_object_gone(s, dsdn_object_at(s, row)))) return true;
    }
    return false;
}

/* A file keeps its key when it is stored again, so this also serves a workload that is submitted already.
 * Sets *had_lost if there was such a file. */
static int restore_files(struct runs runs, struct dsdn *a, bool *had_lost, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    *had_lost = false;
    for (struct running *const *r = runs.items; !rc && r < runs.items + runs.cnt; r++) {
        if (!has_lost_a_file(*r, a)) continue;
        *had_lost = true;
        rc = client_job_bill(&(*r)->job, a, &(*r)->bill, error);
        if (!rc) rc = store((struct runs){r, 1}, a, &(*r)->bill, error);
    }
    return rc;
}

static int rent_slot(struct running *r, struct dsdn *a, struct dsdn_error *error)
{
    return r->terms.privacy ? client_privacy_contract(a, &r->job, &r->terms, error) : DSDN_OK;
}

/* Within one call that writes, so that no other command of this home uses up the funds or deletes a file in between. */
static int store_and_submit(struct runs runs, struct dsdn *a, const struct job_bill *bill, struct dsdn_error *error)
{
    struct running *first = runs.items[0];
    bool had_lost;
    int rc = store(runs, a, bill, error);
    if (!rc) rc = restore_files(runs, a, &had_lost, error);
    if (!rc && !group_of(first)) rc = rent_slot(first, a, error);
    if (rc) return rc;
    for (uint32_t k = 0; k < runs.cnt; k++) { /* first, so that a client that is killed leaves no run at the free rate */
        struct layer_reads reads = client_job_layer_reads(&runs.items[k]->job);
        reads.runs_ahead = k;
        client_layer_reads_pay(a, &reads);
    }
    rc = submit(runs, a, error);
    if (rc && a->sent.rejected_cnt) {
        const int restored = restore_files(runs, a, &had_lost, error);
        if (had_lost) rc = restored ? restored : submit(runs, a, error);
    }
    if (!rc && !first->terms.privacy) rc = restore_files(runs, a, &had_lost, error); /* a private file would get a new key */
    if (!rc) client_work_tidy(a);
    if (!rc && !first->terms.privacy) client_work_tell_stay(a, first->job.options.days);
    return rc;
}

/* A run of a group rents its slot at once, so that the price is the approved one, and the next run finds it. */
static int pay(struct running *r, struct dsdn *a, struct dsdn_error *error)
{
    int rc = agent_begin(a, AGENT_WRITES, error);
    if (rc) return rc;
    rc = check_money(r, a, error);
    if (!rc) rc = group_of(r) ? rent_slot(r, a, error) : store_and_submit((struct runs){&r, 1}, a, &r->bill, error);
    return agent_end(a, rc);
}

/* Finds the contract or the model, and adapts the options to them. */
static int take_terms(struct running *r, struct dsdn *a, struct dsdn_run_options *o, struct dsdn_error *error)
{
    struct work_terms *t = &r->terms;
    if (!t->auction && !t->contract && !t->model) return DSDN_OK;
    if ((t->auction || t->contract) && o->nodes > 1) return dsdn_fail(error, DSDN_E_USAGE, "an auction or a contract has one node; leave out --nodes");
    if (t->auction || t->contract) o->nodes = 1;
    int rc = agent_begin(a, AGENT_PLANS, error);
    if (rc) return rc;
    rc = client_terms_resolve(a, t, error);
    if (!rc && t->model) rc = client_terms_load_model(a, t->module, &r->model, o, error);
    return agent_end(a, rc);
}

static int prepare_image(struct running *r, struct dsdn_error *error)
{
    if (!r->terms.prepare_image) return dsdn_fail(error, DSDN_E_FORMAT, JOB_NEEDS_COMMAND);
    if (r->terms.auction)
        return dsdn_fail(error, DSDN_E_USAGE, "scripts and images cannot be auctioned, because no vote can judge their results; leave out --auction");
    r->job.image->is_private = r->terms.privacy != NULL;
    int rc = r->terms.prepare_image(r->terms.self, &r->job, error);
    r->job.asks.steps_max = MAX(r->job.asks.steps_max, r->terms.least_seconds * SECOND_NS);
    return rc;
}

/* Nodes would only repeat the crash, for a fee. */
static int refuse_crash(struct running *r, const struct dsdn *a, struct dsdn_error *error)
{
    const int rc = client_job_run_module(&r->job, r->terms.crash, error);
    if (rc) return rc;
    agent_warn(a, "%s", TR(a, "The program crashed in a trial on this machine, so nothing was sent or paid; --force submits it anyway."));
    return client_fail(error, &(*r->terms.crash)->failure);
}

static int try_module(struct running *r, const struct dsdn *a, struct dsdn_error *error)
{
    const int rc = client_job_try(&r->job, DSDN_WORK_LIGHT_STEPS, JOB_TRY_MS, error);
    if (r->terms.keeps_steps) r->job.asks.steps_max = r->asked_steps;
    if (!rc && r->job.trapped && r->terms.crash) return refuse_crash(r, a, error);
    if (!rc && !r->job.trial.finished && client_job_need_second_node(&r->job))
        agent_info(a, "%s", TR(a, "no trial on this machine has given its result, so two nodes run it and must agree"));
    return rc;
}

static int plan(struct running *r, struct dsdn *client, const struct dsdn_run_options *options, struct dsdn_error *error)
{
    struct dsdn_run_options o;
    int rc = client_copy_in(&o, sizeof o, options, error);
    o.struct_size = sizeof o;
    if (!rc) rc = client_audience_check(&o, &r->terms, error);
    if (!rc) rc = take_terms(r, client, &o, error);
    if (!rc) rc = client_job_load(&r->job, &client->options, &o, false, error);
    if (!rc && !r->job.image && r->terms.image_option)
        rc = dsdn_fail(error, DSDN_E_USAGE, "--%s has no effect: it applies only to scripts and images", r->terms.image_option);
    if (!rc && r->job.image) rc = prepare_image(r, error);
    r->fee = r->job.options.max_fee;
    r->asked_steps = r->job.asks.steps_max;
    if (!rc && r->job.asks.kind == DSDN_WORK_WASM) rc = try_module(r, client, error);
    if (r->terms.model) r->job.parts[JOB_PROGRAM].bytes.len = 0; /* its publisher stores it */
    return rc ? rc : check(r, client, error);
}

static void free_running(struct running *r)
{
    client_job_close(&r->job);
    dsdn_buffer_free(&r->model);
    free(r);
}

/* Files of one name cannot be uploaded together, and a public manifest has that of its program. */
static void join_group(struct running *r, struct work_group *group)
{
    struct job_part *manifest = &r->job.parts[JOB_PROGRAM];
    char hex[17];
    assert(client_group_has_room(group) && r->job.image && manifest->owned);
    dsdn_hex_encode(r->terms.series->name, 8, hex);
    if (!r->terms.privacy) (void)snprintf(manifest->name, sizeof manifest->name, "job-%s", hex);
    manifest->path = NULL;
    for (int i = 0; i < JOB_PARTS; i++) group->held_bytes += r->job.parts[i].bytes.len;
    group->runs[group->cnt++] = r;
}

int client_run_on_terms(struct dsdn *client, const struct dsdn_run_options *options, const struct work_terms *terms, uint8_t workload[32],
                        struct dsdn_error *error)
{
    struct running *r = malloc(sizeof *r);
    memset(workload, 0, 32);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a run");
    *r = (struct running){.terms = *terms, .key = workload};
    int rc = plan(r, client, options, error);
    if (!rc) rc = pay(r, client, error);
    if (!rc && group_of(r))
        join_group(r, group_of(r));
    else
        free_running(r);
    return rc;
}

void client_group_drop(struct work_group *group)
{
    for (uint32_t k = 0; k < group->cnt; k++) free_running(group->runs[k]);
    *group = (struct work_group){.cnt = 0};
}

/* Another command of this home may have used the account since the runs were planned. */
static int bill_and_submit(struct runs runs, struct dsdn *a, struct dsdn_error *error)
{
    struct job_bill bill = {.files = 0};
    int rc = DSDN_OK;
    for (uint32_t k = 0; !rc && k < runs.cnt; k++) rc = client_job_bill_more(&runs.items[k]->job, a, &bill, error);
    return rc ? rc : store_and_submit(runs, a, &bill, error);
}

int client_group_submit(struct dsdn *a, struct work_group *group, struct dsdn_error *error)
{
    int rc = group->cnt ? agent_begin(a, AGENT_WRITES, error) : DSDN_OK;
    if (!rc && group->cnt) rc = agent_end(a, bill_and_submit((struct runs){group->runs, group->cnt}, a, error));
    client_group_drop(group);
    return rc;
}

int dsdn_run_workload(struct dsdn *client, const struct dsdn_run_options *options, uint8_t workload[32], struct dsdn_error *error)
{
    struct dsdn_run_options copy;
    memset(workload, 0, 32);
    int rc = client_copy_in(&copy, sizeof copy, options, error);
    if (!rc) rc = client_audience_check(&copy, &(struct work_terms){.privacy = NULL}, error);
    if (rc) return rc;
    uint8_t *input;
    struct outgoing o = {.audience = OUTGOING_PUBLIC,
                         .is_run = true,
                         .is_of_library = true,
                         .force = copy.allow_secrets,
                         .around = surroundings_for(&client->options)};
    rc = client_take_piped_input(&client->options, &copy, &input, error);
    rc = outgoing_end(&o, rc ? rc : client_check_run_files(&o, &copy, true, error), error);
    if (!rc) rc = client_run_on_terms(client, &copy, &(struct work_terms){.privacy = NULL}, workload, error);
    free(input);
    return rc;
}
