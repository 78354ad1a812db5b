#include "services/host/health.h"

#include "adapters/outdated.h"
#include "log/text/paths.h"
#include "net/service.h"
#include "statemachine/state_spill.h"
#include "views/reports/report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    SILENT_MS = 10000,    /* a node that does not answer for so long, and ... */
    SILENT_POLLS = 5,     /* ... for so many questions, is away */
    STILL_INTERVALS = 10, /* a chain without a block for so many times the usual is standing still, but ... */
    STILL_LEAST_MS = 15000,   /* ... not before */
    STILL_PEERS_MS = 30000,   /* the same for peers, which announce empty blocks only about every 18 s */
    STILL_UNKNOWN_MS = 90000, /* when no two blocks were seen yet */
    PASSING_MS = 3000,        /* what is over sooner is not told: a lock after a restart */
    CLOCK_SECONDS = 60,       /* that clocks may differ */
    CLOCK_UNFIT_SECONDS = 300, /* half of the difference at which beacons and transactions are refused */
    PACE_MS = 10000,          /* over which the pace of blocks is measured */
    EARLY_SECONDS = 10,       /* a block that is further ahead of the clock is refused */
    EARLY_MS = 20000,         /* a clock that is a little slow lets each block pass in the end, and refuses the next within this time */
    PROGRESS_MS = 10000,      /* between two lines about catching up */
    BEHIND_MAX = 16           /* heights that may be missing while it counts as caught up */
};

static void look_at_node(struct health *h, const struct health_view *v)
{
    uint64_t answers = dsdn_da_health(v->da).responses, head = dsdn_da_head(v->da).height;
    if (answers != h->answers) h->answered_ms = v->now_ms;
    h->answers = answers;
    /* Until the reader is current, its head is a peer's claim, which may be withdrawn. */
    if (v->da->from_peers && (head < h->head || !dsdn_da_head(v->da).time_ms)) {
        if (head != h->head) h->head_ms = v->now_ms;
        h->head = head;
    }
    if (head <= h->head) return;
    if (h->head) {
        uint64_t each = (v->now_ms - h->head_ms) / (head - h->head);
        h->interval_ms = h->interval_ms ? (7 * h->interval_ms + each) / 8 : each;
    }
    h->head = head;
    h->head_ms = v->now_ms;
}

static const char clock_advice[] = "synchronize the system clock, unless the chain's time is wrong";

static void measure_pace(struct health *h, uint64_t block_ms, uint64_t now_ms)
{
    uint64_t ours_ms = now_ms - h->pace.now_ms, theirs_ms = block_ms - h->pace.block_ms;
    if (h->pace.now_ms && ours_ms < PACE_MS) return;
    h->pace.live |= h->pace.now_ms && theirs_ms > ours_ms / 2 && theirs_ms < 2 * ours_ms;
    h->pace.now_ms = now_ms;
    h->pace.block_ms = block_ms;
}

static void report_clock(struct health *h, const struct health_view *v, int64_t ahead_s)
{
    char text[200];
    h->clock_ahead_s = ahead_s;
    h->clock_seen_ms = v->now_ms;
    snprintf(text, sizeof text, "the local clock is %lld s %s the newest block's timestamp", llabs(ahead_s), ahead_s < 0 ? "behind" : "ahead of");
    dsdn_trouble_on(v->lines, &h->clock, "clock", text, clock_advice);
}

/* A block that was made just now has the time of now.  Batches are safe: they take their time from blocks
 * where the clock is too far off (batcher.h); what bundles say about their end is judged by the clock. */
static void look_at_clock(struct health *h, const struct health_view *v)
{
    struct dsdn_da_head head = v->da->from_peers ? v->peers_tip : dsdn_da_head(v->da);
    int64_t ahead_s = (int64_t)(v->time_ms - head.time_ms) / 1000;
    bool is_new = head.height != h->clock_head && h->clock_head;
    if (!head.time_ms) return;
    h->clock_head = head.height;
    if (ahead_s < -EARLY_SECONDS && (v->da->from_peers || v->reading->on)) {
        if (is_new || !h->early_ms) report_clock(h, v, ahead_s);
        h->early_ms = v->now_ms;
    }
    if (h->early_ms && v->now_ms - h->early_ms < EARLY_MS) return;
    h->early_ms = 0;
    if (llabs(ahead_s) <= CLOCK_SECONDS) {
        h->clock_off = false;
        memset(&h->pace, 0, sizeof h->pace);
        dsdn_trouble_off(v->lines, &h->clock, "clock");
    } else if (is_new) {
        if (h->clock_off) report_clock(h, v, ahead_s); /* one block may be the last before the primary stood still */
        h->clock_off = true;
        measure_pace(h, head.time_ms, v->now_ms);
    }
}

void health_judge_clock(struct health *h, const struct health_view *v, bool connected)
{
    bool is_off = h->clock.on && h->pace.live && v->now_ms - h->clock_seen_ms < STILL_UNKNOWN_MS;
    h->clock_unfit = h->early_ms || (is_off && (!connected || llabs(h->clock_ahead_s) > CLOCK_UNFIT_SECONDS));
    if (h->clock_unfit) health_because(h, "CLOCK", clock_advice, "%s", h->clock.message);
}

void health_because(struct health *h, const char *code, const char *advice, const char *format, ...)
{
    va_list args;
    h->code = code;
    h->advice = advice;
    va_start(args, format);
    vsnprintf(h->message, sizeof h->message, format, args);
    va_end(args);
}

static uint64_t still_after(const struct health *h, bool relayed)
{
    uint64_t usual = STILL_INTERVALS * h->interval_ms, least = relayed ? STILL_PEERS_MS : STILL_LEAST_MS;
    return !usual ? STILL_UNKNOWN_MS : usual < least ? least : usual;
}

void health_warn_of_clear_text(const struct dsdn_lines *lines, const struct dsdn_da *da)
{
    if (da->token_exposed) dsdn_line(lines, DSDN_WARN, "node", DSDN_DA_TOKEN_EXPOSED, da->name);
}

enum { PROGRESS_CAP = 100 + REPORT_DURATION_LEN };

static const char *progress(const struct health *h, const struct health_view *v, char out[PROGRESS_CAP])
{
    char left[REPORT_DURATION_LEN];
    const int len = snprintf(out, PROGRESS_CAP, "the log is being read: height %llu of %llu", (unsigned long long)v->read, (unsigned long long)h->head);
    if (v->seconds_left) snprintf(out + len, (size_t)(PROGRESS_CAP - len), ", about %s left", report_duration(NULL, 1000 * v->seconds_left, left));
    return out;
}

static void tell_progress(struct health *h, const struct health_view *v)
{
    char text[PROGRESS_CAP];
    if (!v->seconds_left || !h->progress_ms) h->progress_ms = v->seconds_left ? v->now_ms : 0;
    if (!h->progress_ms || v->now_ms - h->progress_ms < PROGRESS_MS) return;
    h->progress_ms = v->now_ms;
    dsdn_line(v->lines, DSDN_INFO, v->component, "%s", progress(h, v, text));
    if (h->code && strcmp(h->code, "CATCHING_UP") == 0) dsdn_service_tell("STATUS=%s", text);
}

void health_begin(struct health *h, const struct health_view *v)
{
    if (!h->begun_ms && v->da) health_warn_of_clear_text(v->lines, v->da);
    if (!h->begun_ms) h->begun_ms = h->answered_ms = v->now_ms;
    if (v->da) look_at_node(h, v);
    if (v->da) look_at_clock(h, v);
    h->before = h->code;
    h->code = h->advice = NULL;
    *h->message = 0;
}

struct source_texts {
    const char *silent, *silent_advice, *too_old_advice, *failing_advice, *behind, *still, *still_advice;
};

static const struct source_texts of_node = {
    "the Celestia node has not responded",
    "check that the Celestia node is running and reachable, and that it accepts the token",
    "name a coordinator that has a newer checkpoint, or use an archival Celestia node or --history-from",
    "`dsdn-replay doctor` tests the Celestia node and reports what is wrong",
    "the newest block of the Celestia node is",
    "the Celestia node responds, but has had",
    "check that the Celestia node is in sync; if its chain was reset, this log belongs to the old chain"};

static const struct source_texts of_peers = {
    "no peer has delivered a recent block",
    "`dsdn peers list` shows the connected peers; check the network connection and the system clock",
    "join with a new ticket, add a peer that keeps more history, or use --history-from",
    "`dsdn peers list` shows the connected peers; add one that is current with `dsdn peers add`",
    "the newest block from peers is",
    "the peers have had",
    "check this host's network connection, whether Celestia makes blocks, and whether the coordinator's Celestia node is in sync"};

static const struct source_texts of_ledger = {
    "the ledger's URL has not responded",
    "check that the ledger's host is running and reachable",
    "give the URL of a host that has the whole history",
    "check the URL, and what /ready of the ledger's host says",
    "the newest block at the ledger's URL is",
    "the ledger's URL has had",
    "check what /ready of the ledger's host says, and whether its Celestia node is in sync"};

static const char frozen_advice[] = "unless the chain was reset, check that the node is in sync, and " CELESTIA_OUTDATED_ADVICE;

bool health_reads(struct health *h, const struct health_view *v)
{
    const struct source_texts *t = v->da->from_peers ? &of_peers : v->da->from_ledger ? &of_ledger : &of_node;
    uint64_t silent = v->now_ms - h->answered_ms, polls = (uint64_t)SILENT_POLLS * v->poll_ms;
    bool near = v->read + BEHIND_MAX >= h->head; /* further away nobody asks for a newer head */
    bool too_old = dsdn_da_health(v->da).too_old; /* the node answers, but with errors, or is not asked at all */
    const char *advice = too_old ? t->too_old_advice : t->failing_advice;
    char text[PROGRESS_CAP];
    if (v->reading->on && celestia_says_outdated(v->reading->message))
        health_because(h, "READING", CELESTIA_OUTDATED_ADVICE, "the Celestia node is outdated: %s", v->reading->message);
    else if (silent > SILENT_MS && silent > polls && !too_old)
        health_because(h, "NODE_SILENT", t->silent_advice, "%s for %llu s%s%s", t->silent, (unsigned long long)(silent / 1000),
                       v->reading->on ? ": " : "", v->reading->on ? v->reading->message : "");
    else if (v->reading->on && v->now_ms - v->reading->since_ms > SILENT_MS)
        health_because(h, "READING", v->reading->advice ? v->reading->advice : advice, "%s", v->reading->message);
    else if (h->head && h->head < v->read)
        health_because(h, "NODE_BEHIND", t->still_advice, "%s %llu, but this log has been read up to %llu", t->behind,
                       (unsigned long long)h->head, (unsigned long long)v->read);
    else if (h->head && near && v->now_ms - h->head_ms > still_after(h, t != &of_node))
        health_because(h, "NO_NEW_BLOCKS", t != &of_node ? t->still_advice : frozen_advice, "%s no block above %llu for %llu s", t->still,
                       (unsigned long long)h->head, (unsigned long long)((v->now_ms - h->head_ms) / 1000));
    else if (!v->caught_up && !h->head && v->read)
        health_because(h, "CATCHING_UP", "wait", "the log is being read: height %llu; the newest is not known yet", (unsigned long long)v->read);
    else if (!v->caught_up || !near)
        health_because(h, "CATCHING_UP", "wait", "%s", progress(h, v, text));
    return !h->code;
}

/* Reading up to the head ends by itself; what is wrong with reading, posting and the disk is told by those who
 * see it. */
static bool is_news(const char *code)
{
    static const char *const others[] = {"CATCHING_UP", "READING", "POSTING", "DISK", "DATABASE", "KEY_IN_USE", "CLOCK", "CHECKING", "STANDBY"};
    for (size_t i = 0; code && i < sizeof others / sizeof *others; i++)
        if (strcmp(code, others[i]) == 0) return false;
    return code != NULL;
}

void health_end(struct health *h, const struct health_view *v)
{
    if (!h->since_ms || h->before != h->code) {
        h->since_ms = v->now_ms;
        h->told = false;
        dsdn_service_tell("STATUS=%s", h->code ? h->message : "ready");
        if (!h->code) dsdn_trouble_off(v->lines, &h->trouble, v->component);
        if (!h->code && !h->was_ready)
            dsdn_line(v->lines, DSDN_INFO, v->component, "ready at height %llu", (unsigned long long)(h->head ? h->head : v->read));
        h->was_ready = h->was_ready || !h->code;
    }
    tell_progress(h, v);
    if (!is_news(h->code) || h->told || v->now_ms - h->since_ms < PASSING_MS) return;
    h->told = true;
    dsdn_trouble_on(v->lines, &h->trouble, v->component, h->message, h->advice);
}

void health_figures(const struct health *h, const char *ready, struct dsdn_text *t)
{
    dsdn_text_format(t, "# TYPE dsdn_ready gauge\n# HELP dsdn_ready %s\ndsdn_ready %d\n", ready, !h->code);
    dsdn_text_format(t, "# TYPE dsdn_unready gauge\n# HELP dsdn_unready 1 for the reason that /ready gives\n");
    if (h->code) dsdn_text_format(t, "dsdn_unready{reason=\"%s\"} 1\n", h->code);
    dsdn_text_format(t,
                     "# TYPE dsdn_clock_differs gauge\n# HELP dsdn_clock_differs 1 while this clock and the "
                     "blocks differ by more than a minute\ndsdn_clock_differs %d\n",
                     h->clock.on);
    dsdn_text_format(t,
                     "# TYPE dsdn_state_outgrown gauge\n# HELP dsdn_state_outgrown 1 once the state has passed "
                     "half of the memory without --state-dir\ndsdn_state_outgrown %d\n",
                     dsdn_pages_outgrown());
}

void health_write(const struct health *h, uint64_t now_ms, struct dsdn_text *t)
{
    dsdn_text_key(t, "ready");
    dsdn_text_bool(t, !h->code);
    dsdn_text_key(t, "reason");
    if (!h->code) {
        dsdn_text_null(t);
        return;
    }
    const char *const members[][2] = {
        {"code", h->code}, {"message", WITHOUT_PATHS(h->message)}, {"advice", h->advice ? h->advice : ""}};
    dsdn_text_open(t, '{');
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        dsdn_text_key(t, members[i][0]);
        dsdn_text_string(t, members[i][1]);
    }
    dsdn_text_member_u64(t, "for_ms", now_ms - h->since_ms);
    dsdn_text_close(t, '}');
}
