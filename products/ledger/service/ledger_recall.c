#include "products/ledger/service/ledger_recall.h"

#include "log/text/plural.h"
#include "products/ledger/service/ledger.h"
#include "sinks/publish/batch_journal.h"
#include "statemachine/final.h"

#include <assert.h>
#include <stdio.h>

enum { SILENCE_MS = 10000, REDIAL_MS = 200, TURN_MAX_MS = 1000 };

static const struct dsdn_sys_row_head *head_of(const struct ledger *l)
{
    return dsdn_head(host_state(&l->seq.host));
}

/* ---- the standby's end ---- */

bool ledger_recall_answer(struct ledger *l, struct ledger_link *link, uint64_t *sent)
{
    const bool is_whole = ledger_link_put_journal(link, ledger_journal(l), sent);
    if (is_whole)
        ledger_link_put_mark(link, dsdn_follow_final(l->seq.follow));
    else
        ledger_link_flush(link);
    return is_whole;
}

/* ---- adopting ---- */

/* Neither what stands on an outdated batch is wanted, nor a takeover that the standby has not posted. */
static bool is_wanted(const struct ledger *l, const struct dsdn_batch_record *record)
{
    const struct ledger_recall *r = &l->recall;
    struct dsdn_header header;
    if (r->has_skipped && record->sequence == r->skipped) return false;
    if (!dsdn_batch_record_header(record, &header)) return true;
    if (r->has_skipped && dsdn_equal32(header.prev, r->skipped_hash)) return false;
    return header.committee_epoch < head_of(l)->next_epoch ||
           dsdn_equal32(header.publisher, l->seq.key.public_key);
}

static void skip(struct ledger_recall *r, const struct dsdn_batch_record *record)
{
    r->has_skipped = true;
    r->skipped = record->sequence;
    if (record->kind == DSDN_BATCH_CLOSE) dsdn_batch_hash(record->head.bytes, r->skipped_hash);
}

/* The journal keeps its own record where the standby's is another that is not newer. */
static void on_record(void *self, struct dsdn_view bytes)
{
    struct ledger *l = self;
    struct ledger_recall *r = &l->recall;
    struct dsdn_batch_journal *journal = ledger_journal(l);
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_batch_record record;
    const uint64_t end = dsdn_batch_journal_end(journal);
    assert(r->phase == LEDGER_RECALL_ASKING);
    int rc = dsdn_batch_journal_parse(journal, bytes, &record, &why);
    if (!rc)
        rc = is_wanted(l, &record) ? dsdn_batch_journal_add(journal, bytes, l->seq.origin_lag, &why)
                                   : DSDN_E_LOCKED;
    if (rc == DSDN_E_LOCKED || rc == DSDN_E_CHAIN) {
        skip(r, &record);
    } else if (rc) {
        if (rc != DSDN_E_MALFORMED && rc != DSDN_E_TOO_LARGE) l->failure = why;
        ledger_link_end(&r->link, why.message);
        return;
    }
    r->adopted += dsdn_batch_journal_end(journal) != end;
    r->silence_ms = 0;
}

static void on_mark(void *self, uint64_t final)
{
    struct ledger *l = self;
    l->recall.phase = LEDGER_RECALL_READING;
    l->recall.final = final;
    ledger_link_close(&l->recall.link);
    if (l->recall.adopted)
        dsdn_line(l->seq.lines, DSDN_WARN, "sequencer",
                  "adopted %s from the standby's journal, which this data directory had lost in a crash or "
                  "a restore",
                  COUNTED(l->recall.adopted, "record", "records"));
}

static void on_ended(void *self, const char *why)
{
    struct ledger_recall *r = &((struct ledger *)self)->recall;
    (void)snprintf(r->trouble, sizeof r->trouble, "%s", why);
    r->dial_ms = clock_ticks() + REDIAL_MS;
    r->has_skipped = false;
}

/* ---- waiting ---- */

static bool has_standby(const struct ledger *l)
{
    return l->standby.identity && dsdn_equal32(head_of(l)->authority, l->seq.key.public_key) &&
           !dsdn_zero32(head_of(l)->next_authority);
}

static void end(struct ledger_recall *r)
{
    ledger_link_close(&r->link);
    r->phase = LEDGER_RECALL_OVER;
}

bool ledger_recall_is_pending(void *self)
{
    static const struct ledger_link_use use = {on_record, on_mark, on_ended};
    struct ledger *l = self;
    struct ledger_recall *r = &l->recall;
    if (r->phase == LEDGER_RECALL_NEW)
        *r = (struct ledger_recall){.phase = LEDGER_RECALL_ASKING,
                                    .link = {.use = &use, .self = l},
                                    .turn_ms = clock_ticks(),
                                    .trouble = "no response"};
    if (!has_standby(l) || (r->phase == LEDGER_RECALL_READING && head_of(l)->sequence >= r->final)) end(r);
    return r->phase != LEDGER_RECALL_OVER;
}

/* A pause of this process adds only a little, because the standby's answer may be waiting unread. */
void ledger_recall_turn(struct ledger *l)
{
    struct ledger_recall *r = &l->recall;
    if (r->phase != LEDGER_RECALL_ASKING || !ledger_recall_is_pending(l)) return;
    const uint64_t passed_ms = clock_ticks() - r->turn_ms;
    r->turn_ms += passed_ms;
    r->silence_ms += passed_ms < TURN_MAX_MS ? passed_ms : TURN_MAX_MS;
    if (r->silence_ms < SILENCE_MS) {
        if (!r->link.mux && clock_ticks() >= r->dial_ms) ledger_standby_dial(l, &r->link, LEDGER_LINK_RECALL);
        return;
    }
    dsdn_line(l->seq.lines, DSDN_WARN, "sequencer",
              "the standby has not sent its journal for %d s (%s), so the sequencer goes on with its own. To "
              "do: if --data was restored from a backup, stop the sequencer, and let the standby take over",
              SILENCE_MS / 1000, r->trouble);
    end(r);
}
