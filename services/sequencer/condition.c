#include "services/sequencer/condition.h"

#include "adapters/avail.h"
#include "services/host/p2p/history.h"
#include "services/sequencer/sequencer.h"

#include <sys/statvfs.h>

enum {
    LOOK_MS = 250,
    UNSTORED_MAX = 16,    /* heights by which the store may lag behind the reader */
    FULL_BYTES = 16 << 20 /* with less, the next few batches can end the process */
};

static bool posts_to_celestia(const struct sequencer *seq)
{
    return seq->host.follower.options.url && !seq->options->read_only && !dsdn_avail_genesis(&seq->genesis);
}

static void watch_account(struct sequencer *seq, uint64_t now_ms)
{
    const struct follower_options *o = &seq->host.follower.options;
    const struct dsdn_primary_options node = {
        .url = o->url, .token_file = o->token_file, .without_token = o->without_token};
    const struct dsdn_spending *spending = &seq->account.spending;
    const uint64_t read_ms = spending->read_ms;
    if (posts_to_celestia(seq)) dsdn_celestia_account_turn(&seq->account, &node, now_ms);
    if (spending->read_ms != read_ms)
        fees_note(&seq->fees, spending->balance_utia, backfill_total_spent(seq).gas);
}

static void note_account(const struct sequencer *seq, uint64_t now_ms, struct abilities *a)
{
    const struct dsdn_spending *spending = &seq->account.spending;
    a->has_account = posts_to_celestia(seq);
    if (!dsdn_spending_known(spending, now_ms)) return;
    a->balance_utia = spending->balance_utia;
    a->daily_utia = dsdn_spending_daily(spending);
    a->runway_s = dsdn_spending_runway_s(spending);
}

static void note_disk(struct sequencer *seq, uint64_t now_ms, struct abilities *a)
{
    struct statvfs disk;
    if (statvfs(seq->options->host.data, &disk) != 0 || !disk.f_blocks) return;
    bool lacks_inodes = disk.f_files && !disk.f_favail;
    a->disk_free_bytes = lacks_inodes ? 0 : (uint64_t)disk.f_bavail * disk.f_frsize;
    a->disk_runway_s = disk_trend_runway_s(&seq->condition.disk, a->disk_free_bytes, now_ms);
}

static void note_history(const struct sequencer *seq, struct abilities *a)
{
    const struct p2p *keeper = sequencer_keeper(seq);
    if (!keeper || dsdn_avail_genesis(&seq->genesis)) return; /* it keeps no proofs */
    const struct history_status history = history_status(keeper);
    a->can[DSDN_SERVES_HISTORY] = history.whole ? DSDN_PRESENT : DSDN_ABSENT;
    a->heights_held = history.held;
    a->heights = history.total;
}

void condition_limit(struct sequencer *seq, const char *code)
{
    const struct host *h = &seq->host;
    abilities_limit(&seq->condition.own, code, h->phase == HOST_LIVE && h->log.included < h->log.next);
}

static void note_faults(struct sequencer *seq, struct abilities *a)
{
    condition_limit(seq, seq->host.has_state ? seq->host.health.code : "CATCHING_UP");
    if (seq->host.has_state && !seq->options->read_only &&
        (sequencer_is_refused(seq) || sequencer_lacks_node(seq)))
        a->can[DSDN_POSTS] = DSDN_ABSENT;
}

static void look_at_self(struct sequencer *seq, uint64_t now_ms)
{
    struct abilities *a = &seq->condition.own;
    uint64_t missing_before = a->heights - a->heights_held;
    *a = abilities_of_roles(!seq->options->read_only, seq->options->validator != NULL);
    note_account(seq, now_ms, a);
    note_history(seq, a);
    bool fills_history = a->heights - a->heights_held + UNSTORED_MAX < missing_before;
    if (fills_history) seq->condition.disk = (struct disk_trend){.cnt = 0}; /* that growth does not last */
    note_disk(seq, now_ms, a);
    note_faults(seq, a);
    seq->condition.is_disk_full = a->disk_free_bytes < FULL_BYTES;
}

void condition_health(const struct condition *condition, struct health *h)
{
    if (condition->is_disk_full)
        health_because(h, "DISK_FULL", "make room now; the program stops when a write fails",
                       "the disk of --data has less than %d MiB free", FULL_BYTES >> 20);
}

void condition_metrics(const struct condition *condition, struct dsdn_text *t)
{
    if (condition->own.can[DSDN_ANSWERS] == DSDN_PRESENT) abilities_metrics(&condition->own, t);
}

void condition_turn(struct sequencer *seq)
{
    const uint64_t now_ms = clock_ticks();
    watch_account(seq, now_ms);
    if (now_ms < seq->condition.look_ms) return;
    seq->condition.look_ms = now_ms + LOOK_MS;
    look_at_self(seq, now_ms);
    if (seq->hooks.looked) seq->hooks.looked(seq, now_ms);
}
