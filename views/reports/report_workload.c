/* report_workload.c: how far a workload is, and what it cost. */
#include "views/reports/report_workload.h"

#include "roles/dsdn.h"
#include "roles/work/failure.h"
#include "views/tokens.h"

enum { NODES_LEN = 64 /* three IDs of 16 digits, with commas */ };

const char *report_workload_kind(const struct dsdn_row_workload *w)
{
    if (w->kind == DSDN_WORK_IMAGE) return "image";
    return w->kind == DSDN_WORK_WASM ? "wasm" : w->kind == DSDN_WORK_VM ? "linux" : w->kind == DSDN_WORK_GPU ? "gpu" : "matrix";
}

const char *report_ending_state(enum report_ending ending)
{
    return ending == REPORT_SUCCEEDED ? "done" : ending == REPORT_FAILED ? "failed" : "ended";
}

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

/* Once the manifest's row is erased, the log no longer tells. */
static const char *visibility_of(const struct report *r, const struct dsdn_row_workload *w)
{
    uint32_t row = dsdn_object_find(r->state, dsdn_zero32(w->input) ? w->module : w->input);
    if (row == DSDN_NO_ROW) return TR(r, "its files are deleted");
    return dsdn_object_at(r->state, row)->enc ? TR(r, "private") : TR(r, "public");
}

bool report_image_run(const struct report *r, const struct dsdn_row_workload *w, char out[REPORT_RUN_LEN])
{
    char nodes[NODES_LEN];
    uint32_t row = dsdn_execution_find(r->state, w->workload);
    if (w->kind != DSDN_WORK_IMAGE || row == DSDN_NO_ROW || dsdn_work_differing(r->state, w)) return false;
    const struct dsdn_row_execution *x = dsdn_execution_at(r->state, row);
    const char *by = name_nodes(w, x, nodes) > 1 ? TR(r, "nodes") : TR(r, "node");
    unsigned long long cycles = x->instructions;
    if (dsdn_work_exact(w))
        (void)snprintf(out, REPORT_RUN_LEN, TR(r, "ran on %s %s (exact, %s): %llu instructions"), by, nodes, visibility_of(r, w), cycles / DSDN_WORK_INSTRUCTION_CYCLES);
    else
        (void)snprintf(out, REPORT_RUN_LEN, TR(r, "ran on %s %s (fast, %s): %llu ms of CPU time"), by, nodes, visibility_of(r, w), cycles / 1000000);
    return true;
}

uint64_t report_workload_forfeit(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return w->pricing == DSDN_PRICING_CONTRACT ? 0 : dsdn_work_forfeit(s, w, UINT64_MAX);
}

/* Of how a program ended the log knows only whether it used up its steps. */
static void tell_done(const struct report *r, const struct dsdn_row_workload *w, enum report_ending ending, const char *id)
{
    const struct dsdn_state *s = r->state;
    char paid[CLI_TOKENS_LEN], nodes[NODES_LEN], run[REPORT_RUN_LEN];
    uint32_t x = dsdn_execution_find(s, w->workload), receipt = dsdn_receipt_find(s, w->receipt);
    if (x == DSDN_NO_ROW) return;
    const struct dsdn_row_execution *result = dsdn_execution_at(s, x);
    unsigned long long steps = result->instructions, bytes = result->output_bytes;
    uint32_t cnt = name_nodes(w, result, nodes);
    const char *by = cnt > 1 ? TR(r, "nodes") : TR(r, "node");
    const char *how = ending == REPORT_SUCCEEDED ? TR(r, "done") : ending == REPORT_FAILED ? TR(r, "failed") : TR(r, "ended");
    const char *where = ending == REPORT_SUCCEEDED ? TR(r, "done by") : ending == REPORT_FAILED ? TR(r, "failed on") : TR(r, "ended on");
    const bool is_image = report_image_run(r, w, run);
    if (is_image && dsdn_work_exact(w) && steps == w->steps_max)
        report_line(r, TR(r, "%s  reached its limit (--seconds); %s, %s of output"), id, run, TR_COUNTED(r, bytes, "byte", "bytes"));
    else if (is_image)
        report_line(r, TR(r, "%s  %s; %s, %s of output"), id, how, run, TR_COUNTED(r, bytes, "byte", "bytes"));
    else if (w->kind != DSDN_WORK_WASM)
        report_line(r, TR(r, "%s  %s %s %s: %llu ms of CPU time, %s of output"), id, where, by, nodes,
                 steps / 1000000, TR_COUNTED(r, bytes, "byte", "bytes"));
    else if (steps > w->steps_max)
        report_line(r, TR(r, "%s  reached its limit of %s (--steps) on %s %s, and has no output"), id,
                 TR_COUNTED(r, w->steps_max, "step", "steps"), by, nodes);
    else
        report_line(r, TR(r, "%s  %s %s %s: %s, %s of output"), id, where, by, nodes, TR_COUNTED(r, steps, "step", "steps"),
                    TR_COUNTED(r, bytes, "byte", "bytes"));
    if (receipt == DSDN_NO_ROW) return;
    const struct dsdn_row_receipt *bill = dsdn_receipt_at(s, receipt);
    report_line(r, TR(r, "  costs %s tokens"),
             cli_tokens_text((bill->reward + bill->paid) * (bill->agreed ? cnt : 1), paid));
}

const char *report_workload_failure(report_words *words, const struct dsdn_row_workload *w)
{
    const struct report *r = &(struct report){.words = words};
    bool costs = w->kind != DSDN_WORK_WASM && w->kind != DSDN_WORK_MATRIX && w->tries;
    if (w->pricing == DSDN_PRICING_AUCTION && w->tries && !w->done_ms)
        return TR(r, "no winning bidder delivered; the fee was refunded, less the cost of the failed rounds");
    if (w->state == DSDN_WORK_CANCELLED)
        return costs ? TR(r, "cancelled; each attempt cost a third of its price") : TR(r, "cancelled; the fee was refunded");
    if (w->done_ms && w->begun_ms) return TR(r, "its result was proven false or was not defended in time; the fee was refunded");
    if (w->done_ms) return TR(r, "its result was proven false; the fee was refunded");
    if (!w->tries && w->pricing == DSDN_PRICING_AUCTION) return TR(r, "no node bid for it; the fee was refunded, and a higher --fee may find a bidder");
    if (!w->tries) return TR(r, "no node had capacity for it in time; the fee was refunded");
    if (costs && w->replicas > 1)
        return TR(r, "too few nodes agreed on the result; each attempt cost a third of its price");
    if (w->submitted_ms) return TR(r, "too few nodes agreed on the result; the fee was refunded");
    return costs ? TR(r, "no node completed it; each attempt cost a third of its price") : TR(r, "no node completed it; the fee was refunded");
}

const char *report_workload_reason(report_words *words, const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    const struct report *r = &(struct report){.words = words};
    if (dsdn_work_differing(s, w)) return TR(r, "the nodes' results differ, so none is confirmed; it was not repeated, and cost what it used");
    if (dsdn_work_only_refused(s, w) && w->state == DSDN_WORK_FAILED) return TR(r, "every node that was asked declined it; the fee was refunded");
    return report_workload_failure(words, w);
}

/* When it was done, or else submitted: its row stays for claim_ms after that. */
uint64_t report_workload_time(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    uint64_t stays = (uint64_t)DSDN_SETTING(s, claim_ms);
    return w->done_ms ? w->done_ms : w->end_ms - (stays < w->end_ms ? stays : w->end_ms);
}

static void tell(const struct report *r, const struct dsdn_row_workload *w, enum report_ending ending, const char *program, const char *input)
{
    char id[65], node[17], date[REPORT_DATE_LEN];
    dsdn_hex_encode(w->workload, 32, id);
    dsdn_hex_encode(w->node, 8, node);
    if (w->state == DSDN_WORK_QUEUED && w->pricing == DSDN_PRICING_AUCTION)
        report_line(r, "%s  %s", id, TR(r, "waiting for bids"));
    else if (w->state == DSDN_WORK_QUEUED && w->tries)
        report_line(r, TR(r, "%s  waiting for another node, attempt %u of %u"), id, w->tries + 1u, DSDN_WORK_TRIES);
    else if (w->state == DSDN_WORK_QUEUED && dsdn_work_only_refused(r->state, w))
        report_line(r, "%s  %s", id, TR(r, "a node has declined it, which costs nothing; waiting for another"));
    else if (w->state == DSDN_WORK_QUEUED)
        report_line(r, "%s  %s", id, TR(r, "waiting for a node"));
    else if (w->state == DSDN_WORK_ASSIGNED)
        report_line(r, TR(r, "%s  running on node %s, deadline %s"), id, node,
                    report_date(r->words, dsdn_clock_wall(r->state, dsdn_work_due(r->state, w)), date));
    else if (w->state == DSDN_WORK_DONE)
        tell_done(r, w, ending, id);
    else
        report_line(r, "%s  %s", id, report_workload_reason(r->words, r->state, w));
    report_line(r, "  %s %s%s%s%s%s", w->done_ms ? TR(r, "ended") : TR(r, "submitted"),
                report_date(r->words, report_workload_time(r->state, w), date), *program ? "  " : "", program, *input ? " < " : "", input);
}

void report_workload(const struct report *r, const struct dsdn_row_workload *w, const char *program, const char *input)
{
    tell(r, w, REPORT_UNSEEN, program, input);
}

void report_workload_seen(const struct report *r, const struct dsdn_row_workload *w, enum report_ending ending, const char *program, const char *input)
{
    tell(r, w, ending, program, input);
}
