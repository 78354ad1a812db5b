#include "products/ledger/service/ledger_stamp.h"

#include "products/ledger/service/ledger.h"
#include "statemachine/engine/pause.h"
#include "statemachine/final.h"

#define STAMP_HEADER "x-dsdn-state"

enum { OLD_BLOCKS_S = 300, API_VERSION = 2 };

const char *ledger_staleness(const struct ledger *l)
{
    const struct host *h = &l->seq.host;
    const char *unread = l->unread;
    const bool signs = l->keys.role == LEDGER_SEQUENCER;
    const bool is_only_writer = signs && dsdn_zero32(dsdn_head(host_state(h))->next_authority);
    const bool stands_still = unread && strcmp(unread, "NO_NEW_BLOCKS") == 0;
    const bool reads_old_blocks = h->health.clock.on && h->health.clock_ahead_s > OLD_BLOCKS_S;
    if (!h->has_state) return "CATCHING_UP";
    if (h->log.halted) return "HALTED";
    if (unread && !(stands_still && is_only_writer)) return unread;
    if (h->follower.why.code || dsdn_da_health(h->follower.da).cannot_read) return "READING";
    return reads_old_blocks && !signs ? "OLD_BLOCKS" : NULL;
}

/* A transaction expires by the clock in the pool, and by the time of the blocks in a batch. */
static uint64_t now_ms(const struct dsdn_follow_status *log)
{
    const uint64_t clock_ms = clock_time();
    return clock_ms > log->newest.time_ms ? clock_ms : log->newest.time_ms;
}

uint64_t ledger_now_ms(const struct ledger *l)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(l->seq.follow, &log);
    return now_ms(&log);
}

static void write_reason(struct dsdn_text *t, const char *member, const char *reason)
{
    dsdn_text_key(t, member);
    if (reason)
        dsdn_text_string(t, reason);
    else
        dsdn_text_null(t);
}

static void write_position(struct dsdn_text *t, const struct dsdn_engine *preconfirmed)
{
    dsdn_text_key(t, "preconfirmed");
    if (!preconfirmed) {
        dsdn_text_null(t);
        return;
    }
    const struct dsdn_batch_load *open = dsdn_engine_load(preconfirmed);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "sequence", dsdn_head(dsdn_engine_state(preconfirmed))->sequence);
    dsdn_text_member_u64(t, "bundles", open ? open->bundles : 0);
    dsdn_text_close(t, '}');
}

void ledger_write_stamp_of(const struct ledger *l, const struct dsdn_engine *preconfirmed,
                           struct dsdn_text *t)
{
    const struct change_cursor cursor = ledger_cursor(l);
    char text[CURSOR_TEXT_CAP];
    struct dsdn_follow_status log;
    dsdn_follow_status(l->seq.follow, &log);
    dsdn_text_member_hex(t, "genesis", l->seq.genesis.hash, 32);
    dsdn_text_member_string(t, "cursor", change_cursor_text(cursor, text));
    dsdn_text_member_u64(t, "next", cursor.next);
    dsdn_text_member_u64(t, "final", dsdn_follow_final(l->seq.follow));
    dsdn_text_member_u64(t, "height", log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete);
    dsdn_text_member_u64(t, "now_ms", now_ms(&log));
    dsdn_text_member_u64(t, "api", API_VERSION);
    write_position(t, preconfirmed);
    write_reason(t, "no_preconfirmations", ledger_no_preconfirmations(l));
    write_reason(t, "stale", ledger_staleness(l));
}

void ledger_write_stamp(const struct ledger *l, struct dsdn_text *t)
{
    ledger_write_stamp_of(l, NULL, t);
}

static bool asks_for_proof(const struct dsdn_request *r)
{
    for (uint32_t i = 0; i < DSDN_PARAMS_MAX && r->route->params[i].name; i++)
        if (strcmp(r->route->params[i].name, "proof") == 0)
            return r->values[i].given && strcmp(r->values[i].text, "true") == 0;
    return false;
}

void ledger_serve_stamped(void *self, struct dsdn_request *r)
{
    struct ledger *l = self;
    const struct page *page = &l->pages[r->route - l->routes];
    const bool reads_preconfirmed = ledger_reads_preconfirmed(l, r);
    const bool is_signed = l->seq.options->read_only && page->route.answer == ledger_serve_rows;
    struct dsdn_text t;
    if (is_signed && ledger_vouching_waits(l, r)) return;
    if (reads_preconfirmed ? ledger_waits_for_release(self, r)
                           : asks_for_proof(r) && ledger_waits_for_root(self, r))
        return;
    l->reads_from = reads_preconfirmed ? ledger_preconfirmed_engine(l) : NULL;
    dsdn_text_init(&t, LEDGER_STAMP_MAX, 0);
    dsdn_text_open(&t, '{');
    ledger_write_stamp_of(l, l->reads_from, &t);
    dsdn_text_close(&t, '}');
    if (t.failed) {
        dsdn_answer_error(r, 503, "UNAVAILABLE", "out of memory");
    } else {
        dsdn_answer_header(r, STAMP_HEADER, t.bytes);
        dsdn_answer_header(r, "Access-Control-Expose-Headers",
                           is_signed ? STAMP_HEADER ", " ANSWER_HEADER : STAMP_HEADER);
        dsdn_answer_header(r, "Cache-Control", "no-store");
        if (ledger_check_names(page, r)) page->route.answer(self, r);
    }
    dsdn_text_free(&t);
}
