#include "client/workloads.h"

#include "views/tokens.h"
#include "client/files.h"
#include "apps/dsdn/language.h"
#include "client/rent.h"

#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/storage/chunk.h"
#include "roles/work/queries.h"

#include <stdlib.h>
#include <strings.h>

enum { NODES_LEN = 64 /* three ids of 16 digits, with commas */ };

/* ---- which one ---- */

int workloads_find(const struct agent *a, const char *text, uint8_t workload[32], struct dsdn_error *error)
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
        return dsdn_fail(error, DSDN_E_USAGE, "%u workloads begin with %s: say more digits", cnt, text);
    if (cnt) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "the log has no workload \"%.80s\", or not any more; `dsdn status` lists ours", text);
}

/* ---- how far it is ---- */

/* Those that came to the result, each of which is paid; returns how many. */
static uint32_t name_nodes(const struct dsdn_row_workload *w, const struct dsdn_row_execution *x,
                           char out[NODES_LEN])
{
    const uint8_t *nodes[3];
    uint32_t cnt = dsdn_work_finders(w, x, nodes);
    for (uint32_t i = 0, len = 0; i < cnt; i++) {
        char id[17];
        dsdn_hex_encode(nodes[i], 8, id);
        len += (uint32_t)snprintf(out + len, NODES_LEN - len, "%s%s", i ? ", " : "", id);
    }
    return cnt;
}

/* Of how a program ended the log knows only whether it used up its steps. */
static void tell_done(const struct dsdn_state *s, const struct dsdn_row_workload *w, const char *id)
{
    char paid[CLI_TOKENS_LEN], nodes[NODES_LEN];
    uint32_t x = dsdn_execution_find(s, w->workload), receipt = dsdn_receipt_find(s, w->receipt);
    if (x == DSDN_NO_ROW) return;
    const struct dsdn_row_execution *result = dsdn_execution_at(s, x);
    unsigned long long steps = result->instructions, bytes = result->output_bytes;
    uint32_t cnt = name_nodes(w, result, nodes);
    const char *by = cnt > 1 ? spoken("nodes") : "node";
    if (w->kind != DSDN_WORK_WASM)
        say_line(spoken("%s  done by %s %s: %llu ms of a processor, %llu bytes of output"), id, by, nodes,
                 steps / 1000000, bytes);
    else if (steps > w->steps_max)
        say_line(spoken("%s  used up its %llu steps (--steps) at %s %s, and has no output"), id,
                 (unsigned long long)w->steps_max, by, nodes);
    else
        say_line(spoken("%s  done by %s %s: %llu steps, %llu bytes of output"), id, by, nodes, steps, bytes);
    if (receipt == DSDN_NO_ROW) return;
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, receipt);
    say_line(spoken("  costs %s tokens"),
             cli_tokens_text((r->reward + r->paid) * (r->agreed ? cnt : 1), paid));
}

/* Why there is no result, and what became of the money; in English. */
static const char *end_of(const struct dsdn_row_workload *w)
{
    bool costs = w->kind != DSDN_WORK_WASM && w->tries;
    if (w->state == DSDN_WORK_CANCELLED)
        return costs ? "cancelled; each try cost a third of its price" : "cancelled; the money is back";
    if (w->done_ms) return "its result was proven false; the money is back";
    if (!w->tries) return "no node had room for it in time; the money is back";
    if (costs && w->replicas > 1)
        return "not enough nodes came to the same result; each try cost a third of its price";
    return costs ? "no node did it; each try cost a third of its price" : "no node did it; the money is back";
}

/* When it was done, or else submitted: its row stays for claim_ms after that. */
static uint64_t time_of(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    uint64_t stays = (uint64_t)DSDN_SETTING(s, claim_ms);
    return w->done_ms ? w->done_ms : w->end_ms - (stays < w->end_ms ? stays : w->end_ms);
}

/* Of program and input, where they were uploaded from here. */
struct names {
    const struct dsdn_row_workload *workload;
    char of[2][PLAIN_LEN];
};

static bool take_name(void *self, const struct file_entry *e)
{
    struct names *n = self;
    const uint8_t *const objects[2] = {n->workload->module, n->workload->input};
    uint8_t key[32];
    dsdn_object_key(n->workload->submitter, e->object, key);
    for (int i = 0; i < 2; i++)
        if (dsdn_equal32(objects[i], key)) (void)plain((const uint8_t *)e->name, strlen(e->name), n->of[i]);
    return true;
}

static int tell_origin(const struct agent *a, const struct dsdn_row_workload *w, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct names n = {.workload = w};
    char date[RENT_DATE_LEN];
    int rc = files_each(a->options, take_name, &n, error);
    say_line("  %s %s%s%s%s%s", w->done_ms ? spoken("ended") : spoken("submitted"),
             rent_date(time_of(s, w), date), *n.of[0] ? "  " : "", n.of[0], *n.of[1] ? " < " : "", n.of[1]);
    return rc;
}

int workloads_tell(const struct agent *a, const uint8_t workload[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_row_workload *w = dsdn_workload_at(s, dsdn_workload_find(s, workload));
    char id[65], node[17], date[RENT_DATE_LEN];
    dsdn_hex_encode(w->workload, 32, id);
    dsdn_hex_encode(w->node, 8, node);
    if (w->state == DSDN_WORK_QUEUED && w->tries)
        say_line(spoken("%s  waits for another node, for try %u of %u"), id, w->tries + 1u, DSDN_WORK_TRIES);
    else if (w->state == DSDN_WORK_QUEUED)
        say_line("%s  %s", id, spoken("waiting for a node"));
    else if (w->state == DSDN_WORK_ASSIGNED)
        say_line(spoken("%s  node %s has it until %s"), id, node, rent_date(w->due_ms, date));
    else if (w->state == DSDN_WORK_DONE)
        tell_done(s, w, id);
    else
        say_line("%s  %s", id, spoken(end_of(w)));
    return tell_origin(a, w, error);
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

int workloads_list(const struct agent *a, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dated *ours = calloc((size_t)s->tables[dsdn_TABLE_workload].live_cnt + 1, sizeof *ours);
    struct dsdn_walk walk;
    uint32_t cnt = 0;
    int rc = DSDN_OK;
    if (!ours) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a list of workloads");
    dsdn_work_of_submitter(&walk, s, a->key.public_key);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        ours[cnt++] = (struct dated){time_of(s, dsdn_workload_at(s, row)), dsdn_workload_at(s, row)};
    qsort(ours, cnt, sizeof *ours, earlier);
    for (uint32_t i = 0; i < cnt && !rc; i++) rc = workloads_tell(a, ours[i].row->workload, error);
    if (!cnt) fprintf(stderr, "%s\n", spoken("the log has no workload of ours; `dsdn run` makes one"));
    free(ours);
    return rc;
}

int workloads_wait(struct agent *a, const uint8_t workload[32], struct dsdn_error *error)
{
    uint64_t begun = clock_ticks();
    int told = -1;
    for (;;) {
        const struct dsdn_state *s = follower_state(&a->follower);
        uint32_t row = dsdn_workload_find(s, workload);
        if (row == DSDN_NO_ROW)
            return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no such workload, or not any more");
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        bool queued = w->state == DSDN_WORK_QUEUED;
        if (w->state == DSDN_WORK_DONE) return DSDN_OK;
        if (w->state > DSDN_WORK_DONE) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", end_of(w));
        if (told != w->state && !a->options->quiet)
            fprintf(stderr, "%s\n", queued ? spoken("waiting for a node") : spoken("a node runs it"));
        told = w->state;
        if (clock_ticks() - begun > a->options->patience * 1000)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "no result yet: %s; `dsdn result` gets it later",
                             queued ? "it waits for a node" : "a node runs it");
        int rc = agent_turn(a, 1000, error);
        if (rc) return rc;
    }
}

/* ---- cancelling ---- */

static int check_queued(const struct agent *a, const uint8_t workload[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload);
    if (row == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log does not have it any more");
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    if (!dsdn_equal32(w->submitter, a->key.public_key))
        return dsdn_fail(error, DSDN_E_USAGE, "only who submitted a workload cancels it");
    if (w->state == DSDN_WORK_QUEUED || w->state == DSDN_WORK_CANCELLED) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "only what waits for a node can be cancelled, and %s",
                     w->state == DSDN_WORK_ASSIGNED ? "a node has this one" : "this one has ended");
}

static bool cancelled(const struct agent *a, const uint8_t workload[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    return dsdn_workload_at(s, dsdn_workload_find(s, workload))->state == DSDN_WORK_CANCELLED;
}

static int cancel(struct agent *a, const uint8_t workload[32], struct dsdn_error *error)
{
    int rc = check_queued(a, workload, error);
    if (rc || cancelled(a, workload)) return rc;
    rc = agent_say(a, dsdn_EVENT_workload_cancelled, &(struct dsdn_ev_workload_cancelled){workload}, error);
    if (!rc) rc = agent_settle(a, a->nonce, error);
    if (!rc) rc = check_queued(a, workload, error); /* a node may have got it meanwhile */
    if (rc || cancelled(a, workload)) return rc;
    return agent_in_vain(a, error);
}

int command_cancel(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    uint8_t workload[32];
    int rc = agent_open(&a, options, AGENT_WRITES, error);
    if (!rc) rc = workloads_find(&a, arguments->items[0], workload, error);
    if (!rc) rc = cancel(&a, workload, error);
    if (!rc) rc = workloads_tell(&a, workload, error);
    agent_close(&a);
    return rc;
}
