/* sequencer.c: the tick, and the sequencer's share of the host's other callbacks. */
#include "services/sequencer/sequencer.h"

#include "adapters/outdated.h"

#include <assert.h>
#include <string.h>

enum { THREADS = 2 };

int sequencer_start(struct sequencer *seq, struct dsdn_error *error)
{
    const struct coordinator_options *o = seq->options;
    seq->serve.queue.sequencer = seq; /* each turn judges the queue, also without a server */
    int rc = host_open_jobs(&seq->host, THREADS, error);
    if (!rc) rc = days_start(seq, sequencer_keeper(seq), error);
    if (!rc && o->bundles) rc = intake_open(&seq->file, o->bundles, error);
    if (!rc && !o->listen && (o->host.tls_cert || o->host.tls_key))
        rc = dsdn_fail(error, DSDN_E_USAGE, "--tls-cert and --tls-key need --listen");
    return rc;
}

void sequencer_announce(struct sequencer *seq)
{
    if (seq->options->listen)
        host_announce_url(&seq->host, seq->options->listen);
    else
        host_announce(&seq->host, "\"listening\":null");
}

void sequencer_stop(struct sequencer *seq)
{
    seq->header = seq->host.follower.join.header;
    serve_close(seq);
    intake_close(&seq->file);
    days_close(&seq->days);
    dsdn_celestia_account_close(&seq->account);
    loop_watch_end(&seq->host.loop);
}

/* ---- the log ---- */

void sequencer_event(struct sequencer *seq, const struct dsdn_follow_event *e)
{
    rival_look(seq, e);
    seq->evidence += e->kind == DSDN_FOLLOW_EVIDENCE;
    if (e->kind == DSDN_FOLLOW_SETTLED)
        dsdn_line(seq->lines, DSDN_DEBUG, "log", "settled below %llu", (unsigned long long)e->sequence);
}

bool sequencer_lags(const void *self)
{
    return publish_lags(self);
}

/* ---- work ---- */

/* After a failed sync only a new process can accept transactions.  Those that were refused get their
 * responses first. */
static int check_pool(struct sequencer *seq, struct dsdn_error *error)
{
    enum { RESPONSES_MS = 2000 };
    if (!dsdn_pool_check(seq->pool, nullptr)) seq->pool_sound_ms = clock_ticks();
    return clock_ticks() - seq->pool_sound_ms < RESPONSES_MS ? DSDN_OK : dsdn_pool_check(seq->pool, error);
}

int sequencer_tick(void *self, struct dsdn_error *error)
{
    struct sequencer *seq = self;
    const struct sequencer_hooks *hooks = &seq->hooks;
    int rc = hooks->begin ? hooks->begin(seq, error) : DSDN_OK;
    if (rc || seq->host.reopen) return rc;
    rc = check_pool(seq, error);
    if (!rc) rc = outage_turn(seq, error);
    if (!rc && hooks->prepare) rc = hooks->prepare(seq, error);
    if (rc) return rc;
    rival_turn(seq);
    rc = publish_turn(seq, error);
    if (!rc && hooks->posted) rc = hooks->posted(seq, error);
    if (rc) return rc;
    days_turn(&seq->days);
    condition_turn(seq);
    return DSDN_OK;
}

int sequencer_io(struct sequencer *seq, struct dsdn_error *error)
{
    bool more = false;
    const int rc = intake_read(&seq->file, seq, &more, error);
    seq->host.busy = intake_judge(&seq->serve.queue) || more;
    if (rc || !seq->options->once || seq->file.fd >= 0 || !publish_done(seq)) return rc;
    if (seq->hooks.is_unfinished && seq->hooks.is_unfinished(seq)) return DSDN_OK;
    seq->hooks.status(seq, seq->options->once);
    seq->finished = true;
    host_stop(&seq->host);
    return DSDN_OK;
}

/* The chain has gone on without the node if a blob was included above its head. */
static void name_outdated_node(const struct sequencer *seq, struct health *h)
{
    if (!seq->submitter || !h->code || strcmp(h->code, "NO_NEW_BLOCKS") != 0) return;
    uint64_t posted = dsdn_submitter_state(seq->submitter)->returned;
    if (posted > h->head)
        health_because(
            h, "NO_NEW_BLOCKS", CELESTIA_OUTDATED_ADVICE,
            "the Celestia node is probably outdated: it posted at height %llu, but has no block above %llu",
            (unsigned long long)posted, (unsigned long long)h->head);
}

void sequencer_health(const struct sequencer *seq, struct health *h, bool reading)
{
    name_outdated_node(seq, h);
    outage_health(&seq->outage, h); /* so far, only reading has been judged */
    if (reading) publish_health(seq, h);
    condition_health(&seq->condition, h);
}

/* The pool, the publisher and the owner's parts all depend on the log, so everything is opened again after a
 * switch to a checkpoint, and to another key. */
int sequencer_run(struct sequencer *seq, struct sequencer_owner owner, const struct coordinator_options *o,
                  struct dsdn_error *error)
{
    assert(owner.size >= sizeof *seq && owner.service->tick == sequencer_tick);
    assert(owner.hooks->status && owner.hooks->metrics);
    int rc;
    do {
        const struct dsdn_origin header = seq->header;
        const uint64_t generation = seq->host.generation;
        memset(seq, 0, owner.size);
        seq->hooks = *owner.hooks;
        seq->options = o;
        seq->header = header;
        seq->host.generation = generation;
        seq->file.fd = -1;
        rc = host_run(owner.service, &seq->host, &o->host, error);
    } while (seq->host.reopen);
    if (!rc && o->once && !seq->finished)
        rc = dsdn_fail(error, DSDN_E_INTERRUPTED,
                       "stopped; accepted transactions are kept. Run the same command again to resume");
    return rc;
}
