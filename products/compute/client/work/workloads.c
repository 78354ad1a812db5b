#include "products/compute/client/work/workloads.h"

#include "client/describe.h"
#include "products/storage/client/files/files.h"
#include "products/compute/client/work/draw.h"
#include "products/compute/client/work/endings.h"
#include "products/compute/client/work/job.h"
#include "client/money/work_account.h"

#include "log/typed.h"
#include "roles/book/queries.h"
#include "roles/dsdn.h"
#include "roles/market/queries.h"
#include "roles/storage/chunk.h"
#include "roles/work/failure.h"
#include "views/reports/report_workload.h"
#include "views/tokens.h"

#include <stdlib.h>
#include <strings.h>

/* ---- which one ---- */

int client_workloads_find(const struct dsdn *a, const char *text, uint8_t workload[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_error no_number = DSDN_ERROR_INIT;
    struct dsdn_walk walk;
    size_t len = strlen(text);
    uint32_t cnt = 0;
    if (!dsdn_typed_hex("a workload", text, len, workload, 32, &no_number) &&
        dsdn_workload_find(s, workload) != DSDN_NO_ROW)
        return DSDN_OK;
    dsdn_work_of_submitter(&walk, s, a->key.public_key);
    for (uint32_t row; len && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        char id[65];
        dsdn_hex_encode(dsdn_workload_at(s, row)->workload, 32, id);
        if (strncasecmp(id, text, len) != 0) continue;
        memcpy(workload, dsdn_workload_at(s, row)->workload, 32);
        cnt++;
    }
    if (cnt > 1)
        return dsdn_fail(error, DSDN_E_USAGE, "%u workloads begin with %s: give more digits", cnt, text);
    if (cnt) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "workload \"%.80s\" does not exist or has expired; `dsdn status` lists yours", text);
}

enum { DIGITS_MIN = 8 };

static int receipt_by_prefix(const struct dsdn *a, const char *text, uint8_t receipt[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_walk walk;
    size_t len = strlen(text);
    uint32_t cnt = 0;
    if (len < DIGITS_MIN) return DSDN_E_NOT_FOUND;
    dsdn_walk_begin(&walk, &s->tables[dsdn_TABLE_receipt], 0, a->key.public_key, 0);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
        char id[65];
        if (!dsdn_equal32(r->payer, a->key.public_key)) continue;
        dsdn_hex_encode(r->receipt, 32, id);
        if (strncasecmp(id, text, len) != 0) continue;
        memcpy(receipt, r->receipt, 32);
        cnt++;
    }
    if (cnt > 1) return dsdn_fail(error, DSDN_E_USAGE, "%u receipts begin with %s; give more digits", cnt, text);
    return cnt ? DSDN_OK : DSDN_E_NOT_FOUND;
}

static int contract_by_prefix(const struct dsdn *a, const char *text, uint8_t contract[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_walk walk;
    size_t len = strlen(text);
    uint32_t cnt = 0;
    dsdn_contracts_of_buyer(&walk, s, a->key.public_key);
    for (uint32_t row; len >= DIGITS_MIN && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        char id[65];
        dsdn_hex_encode(dsdn_contract_at(s, row)->contract, 32, id);
        if (strncasecmp(id, text, len) != 0) continue;
        memcpy(contract, dsdn_contract_at(s, row)->contract, 32);
        cnt++;
    }
    if (cnt > 1) return dsdn_fail(error, DSDN_E_USAGE, "%u contracts begin with %s; give more digits", cnt, text);
    return cnt ? DSDN_OK : DSDN_E_NOT_FOUND;
}

int client_workloads_receipt(const struct dsdn *a, const char *text, uint8_t receipt[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t workload[32];
    int rc = client_workloads_find(a, text, workload, &why);
    if (rc && rc != DSDN_E_NOT_FOUND) return client_fail(error, &why);
    if (rc) return (rc = receipt_by_prefix(a, text, receipt, error)) == DSDN_E_NOT_FOUND ? contract_by_prefix(a, text, receipt, error) : rc;
    const struct dsdn_row_workload *w = dsdn_workload_at(s, dsdn_workload_find(s, workload));
    memcpy(receipt, w->pricing == DSDN_PRICING_CONTRACT ? w->workload : w->receipt, 32);
    if (w->pricing == DSDN_PRICING_CONTRACT || dsdn_receipt_find(s, receipt) != DSDN_NO_ROW) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "this workload has no receipt; `dsdn status %.64s` shows its state", text);
}

/* ---- how far it is ---- */

/* Of program and input, where they were uploaded from here. */
struct file_names {
    const struct dsdn_row_workload *workload;
    uint8_t owner[32]; /* of the files in the cache */
    char of[2][REPORT_NAME_LEN];
};

static bool take_name(void *self, const struct file_entry *e)
{
    struct file_names *n = self;
    const uint8_t *const objects[2] = {n->workload->module, n->workload->input};
    uint8_t key[32];
    if (strcmp(e->name, FILES_NOT_A_FILE) == 0) return true;
    dsdn_object_key(n->owner, e->object, key);
    for (int i = 0; i < 2; i++)
        if (dsdn_equal32(objects[i], key)) (void)report_name((const uint8_t *)e->name, strlen(e->name), n->of[i]);
    return true;
}

static int find_names(const struct dsdn *a, struct file_names *n, struct dsdn_error *error)
{
    char dir[AGENT_PATH_LEN];
    memcpy(n->owner, n->workload->submitter, 32);
    int rc = client_files_each(a->options.home, take_name, n, error);
    if (rc || !client_work_account(a, n->owner) ||
        (rc = client_path(a->options.home, WORK_ACCOUNT_DIR, dir, error)))
        return rc;
    return client_files_each(dir, take_name, n, error);
}

int client_workloads_report(const struct dsdn *a, const struct report *r, const uint8_t workload[32], struct dsdn_error *error)
{
    struct file_names n = {.workload = dsdn_workload_at(r->state, dsdn_workload_find(r->state, workload))};
    int rc = find_names(a, &n, error);
    const struct work_ending ending = client_ending_of(a, workload);
    if (ending.kind == REPORT_UNSEEN)
        report_workload(r, n.workload, n.of[0], n.of[1]);
    else
        report_workload_seen(r, n.workload, ending.kind, n.of[0], n.of[1]);
    if (ending.kind == REPORT_FAILED)
        report_line(r, "  %s", strcmp(ending.words, ENDING_FALSE) ? ending.words : TR(r, "false: the trial on this machine had another result"));
    if (ending.kind == REPORT_UNSEEN && n.workload->state == DSDN_WORK_DONE)
        report_line(r, "  %s", TR(r, "whether the program succeeded is unknown until `dsdn result` has fetched its result"));
    (void)client_describe_workload(r->json, a, workload);
    client_describe_name(r->json, "program", *n.of[0] ? n.of[0] : NULL);
    client_describe_name(r->json, "input", *n.of[1] ? n.of[1] : NULL);
    if (client_draw_confirm(a->options.home, r->state, workload, NULL) == DSDN_E_PROOF)
        report_line(r, "  %s", TR(r, "not confirmed: the nodes that agreed were not among the first of the draw"));
    return rc;
}

struct dated {
    uint64_t time_ms;
    const struct dsdn_row_workload *row;
};

/* Of one batch: as they were submitted. */
static int earlier(const void *one, const void *other)
{
    const struct dated *x = one, *y = other;
    if (x->time_ms != y->time_ms) return x->time_ms < y->time_ms ? -1 : 1;
    return (x->row->deadline > y->row->deadline) - (x->row->deadline < y->row->deadline);
}

int client_workloads_report_all(const struct dsdn *a, const struct report *r, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dated *ours = calloc((size_t)s->tables[dsdn_TABLE_workload].live_cnt + 1, sizeof *ours);
    struct dsdn_walk walk;
    uint32_t cnt = 0;
    int rc = DSDN_OK;
    if (!ours) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of workloads");
    dsdn_work_of_submitter(&walk, s, a->key.public_key);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        ours[cnt++] = (struct dated){report_workload_time(s, dsdn_workload_at(s, row)), dsdn_workload_at(s, row)};
    qsort(ours, cnt, sizeof *ours, earlier);
    report_open_list(r, "workloads");
    for (uint32_t i = 0; i < cnt && !rc; i++) {
        dsdn_text_open(r->json, '{');
        rc = client_workloads_report(a, r, ours[i].row->workload, error);
        dsdn_text_close(r->json, '}');
    }
    dsdn_text_close(r->json, ']');
    if (!cnt) agent_warn(a, "%s", TR(a, "this key has no workloads; `dsdn run` submits one"));
    free(ours);
    return rc;
}

/* Scheduling remembers only the last refusal, whereas the draw of several nodes remembers all. */
static bool is_scheduled_alone(const struct dsdn_row_workload *w)
{
    return w->replicas <= 1 && w->pricing != DSDN_PRICING_AUCTION && w->pricing != DSDN_PRICING_CONTRACT;
}

static int explain_failure(const struct dsdn_state *s, const struct dsdn_row_workload *w, struct dsdn_error *error)
{
    const char *failure = report_workload_reason(NULL, s, w);
    char tokens[CLI_TOKENS_LEN];
    if (dsdn_work_differing(s, w))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s, %s tokens.  Fast runs differ in time, random numbers and thread order.  Run it with --exact, or trust one node "
                         "with --nodes 1",
                         failure, cli_tokens_text(report_workload_forfeit(s, w), tokens));
    if (dsdn_work_only_refused(s, w) && w->state == DSDN_WORK_FAILED)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s.  They may lack room for its layers or memory, or refuse one of its files; try again later, with a smaller "
                         "image or with less --memory%s",
                         failure, is_scheduled_alone(w) ? ".  With one node, the same two can be asked in turn; --nodes 2 asks others" : "");
    if (w->kind != DSDN_WORK_IMAGE || w->state != DSDN_WORK_FAILED || !w->tries) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", failure);
    bool may_differ = w->replicas > 1 && !dsdn_work_exact(w);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s, %s tokens in all.  %s", failure, cli_tokens_text(report_workload_forfeit(s, w), tokens),
                     may_differ ? "In fast mode, output that depends on the time, random numbers, thread order or the processor differs between "
                                  "nodes.  Run it with --exact, or trust one node with --nodes 1"
                                : "The nodes may have been unable to fetch or start the image; try `dsdn image list` and `dsdn run --local`");
}

/* Why no node has a queued workload.  The text may be in `lack`. */
static const char *why_queued(const struct dsdn *a, const struct dsdn_row_workload *w, struct dsdn_error *lack)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    if (w->pricing == DSDN_PRICING_AUCTION) return TR(a, "its auction has no winner yet");
    if (dsdn_work_plan(s, w, agent_now(a), NULL) != DSDN_NO_ROW)
        return TR(a, "a node qualifies, but the coordinator has not assigned it yet; see `dsdn network status`");
    if (w->pricing == DSDN_PRICING_CONTRACT) return TR(a, "the node of its contract has no free slot, or is not active");
    struct dsdn_row_workload asks = *w;
    if (!asks.replicas) asks.replicas = 1;
    if (dsdn_equal32(w->submitter, a->key.public_key) && client_workload_taken(&asks, a, lack)) return lack->message;
    if (dsdn_work_drawn(s, w)) return TR(a, "too few of the nodes that were active at its submission qualify; cancel it, and run it again");
    return TR(a, "every node that could run it has a full queue, or has just failed or declined it");
}

int client_workloads_wait(struct dsdn *a, const uint8_t workload[32], struct dsdn_error *error)
{
    enum { EXPLAIN_MS = 30000 }; /* an assignment takes a batch or two */
    uint64_t begun = clock_ticks(), since = begun;
    struct dsdn_error lack = DSDN_ERROR_INIT;
    bool has_explained = false;
    int told = -1;
    for (;;) {
        const struct dsdn_state *s = follower_state(&a->follower);
        uint32_t row = dsdn_workload_find(s, workload);
        if (row == DSDN_NO_ROW)
            return dsdn_fail(error, DSDN_E_NOT_FOUND, "the workload does not exist or has expired");
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        bool queued = w->state == DSDN_WORK_QUEUED;
        if (w->state == DSDN_WORK_DONE) return DSDN_OK;
        if (w->state > DSDN_WORK_DONE) return explain_failure(s, w, error);
        const char *awaited = w->pricing == DSDN_PRICING_AUCTION ? TR(a, "waiting for bids")
                              : dsdn_work_only_refused(s, w)     ? TR(a, "a node has declined it, which costs nothing; waiting for another")
                                                                 : TR(a, "waiting for a node");
        if (told != w->state) {
            agent_info(a, "%s", queued ? awaited : TR(a, "running on a node"));
            told = w->state;
            since = clock_ticks();
            has_explained = false;
        }
        if (clock_ticks() - begun > a->timeout_ms)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "no result yet: %s%s; fetch it later with `dsdn result`",
                             queued ? "waiting for a node, because " : "running on a node", queued ? why_queued(a, w, &lack) : "");
        if (queued && !has_explained && clock_ticks() - since > EXPLAIN_MS) {
            agent_info(a, TR(a, "still waiting, because %s"), why_queued(a, w, &lack));
            has_explained = true;
        }
        int rc = agent_turn(a, 1000, error);
        if (rc) return rc;
    }
}

/* ---- cancelling ---- */

static int check_queued(const struct dsdn *a, const uint8_t workload[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload);
    if (row == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the workload does not exist or has expired");
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    if (!dsdn_equal32(w->submitter, a->key.public_key))
        return dsdn_fail(error, DSDN_E_USAGE, "only its submitter can cancel a workload");
    const struct dsdn_row_auction *auction = dsdn_auction_of(s, workload);
    if (w->state == DSDN_WORK_QUEUED && auction && auction->bids) return dsdn_fail(error, DSDN_E_INCOMPLETE, "an auction cannot be cancelled once it has a bid");
    if (w->state == DSDN_WORK_QUEUED || w->state == DSDN_WORK_CANCELLED) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "only a workload that is waiting for a node can be cancelled, and %s",
                     w->state == DSDN_WORK_ASSIGNED ? "this one is running" : "this one has ended");
}

static bool cancelled(const struct dsdn *a, const uint8_t workload[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    return dsdn_workload_at(s, dsdn_workload_find(s, workload))->state == DSDN_WORK_CANCELLED;
}

static int cancel(struct dsdn *a, const uint8_t workload[32], struct dsdn_error *error)
{
    int rc = check_queued(a, workload, error);
    if (rc || cancelled(a, workload)) return rc;
    rc = agent_do(a, dsdn_EVENT_workload_cancelled, &(struct dsdn_ev_workload_cancelled){workload}, error);
    if (!agent_decided(a)) return rc;
    int taken = check_queued(a, workload, error); /* a node may have got it meanwhile */
    return taken || cancelled(a, workload) ? taken : rc;
}

int dsdn_cancel_workload(struct dsdn *client, const uint8_t workload[32], struct dsdn_error *error)
{
    int rc = agent_begin(client, AGENT_WRITES, error);
    return rc ? rc : agent_end(client, cancel(client, workload, error));
}
