/* service.c: the coordinator as a service of the host. */
#include "adapters/outdated.h"
#include "services/coordinator/absence.h"
#include "services/coordinator/api.h"
#include "services/ledger/ledger.h"
#include "services/coordinator/outlook.h"
#include "services/coordinator/receipts.h"
#include "services/coordinator/timetable.h"
#include "services/coordinator/tuning.h"

#include <stdlib.h>

enum { THREADS = 2 };

static int on_open(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    const struct coordinator_options *o = c->options;
    int rc = coordinator_open(c, error);
    if (!rc) rc = host_open_jobs(&c->host, THREADS, error);
    if (!rc) rc = days_start(c, c->ledger ? c->host.follower.keeper : c->host.p2p, error);
    if (!rc) rc = committee_listen(c, error);
    if (!rc && o->bundles) rc = intake_open(&c->file, o->bundles, error);
    if (!rc && o->api && !c->ledger) rc = api_open(c, error);
    if (!rc && !o->listen && (o->host.tls_cert || o->host.tls_key))
        rc = dsdn_fail(error, DSDN_E_USAGE, "--tls-cert and --tls-key need --listen");
    c->serve.queue.coordinator = c; /* each turn judges the queue, also without a server */
    if (!rc && o->listen) rc = serve_open(c, error);
    if (!rc) rc = faucet_serve_peers(c, error);
    if (!rc) rc = receipts_serve_peers(c, error);
    if (!rc) rc = validating_open(c, error);
    if (rc) return rc;
    intake_from_peers(c, true);
    if (o->listen)
        host_announce_url(&c->host, o->listen);
    else
        host_announce(&c->host, "\"listening\":null");
    return DSDN_OK;
}

static void on_cancel(void *self)
{
    struct coordinator *c = self;
    const struct companion *v = c->validating.validator;
    if (v) v->service.cancel(v->self);
    recovery_cancel(c->recovery.work);
}

static void on_close(void *self)
{
    struct coordinator *c = self;
    c->joining.header = c->host.follower.join.header;
    validating_close(c);
    intake_from_peers(c, false);
    faucet_leave_peers(c);
    receipts_leave_peers(c);
    serve_close(c);
    api_close(c);
    intake_close(&c->file);
    days_close(&c->days);
    dsdn_celestia_account_close(&c->account);
    loop_watch_end(&c->host.loop);
    coordinator_close(c);
}

/* ---- the log ---- */

static void on_height(void *self, const struct dsdn_da_height *height)
{
    struct coordinator *c = self;
    const struct companion *v = c->validating.validator;
    if (v) v->service.height(v->self, height);
    publish_saw(c, height);
    if (c->ledger) {
        ledger_keys_saw(c, height);
        ledger_pause_again(c);
        return;
    }
    drills_saw(c, height);
    timetable_saw(&c->host, height);
    recovery_look(c);
}

static void on_event(void *self, const struct dsdn_follow_event *e)
{
    struct coordinator *c = self;
    const struct companion *v = c->validating.validator;
    if (v) v->service.event(v->self, e);
    rival_look(c, e);
    if (e->kind == DSDN_FOLLOW_ROLLED_BACK) committee_rolled_back(coordinator_members(c));
    if (c->ledger && e->kind == DSDN_FOLLOW_HALTED) c->ledger->failure = e->error;
    c->evidence += e->kind == DSDN_FOLLOW_EVIDENCE;
    if (e->kind == DSDN_FOLLOW_SETTLED) dsdn_line(c->lines, DSDN_DEBUG, "log", "settled below %llu", (unsigned long long)e->sequence);
}

/* Members make batches in turn, so each has to know whose events were rejected in the batches of the others. */
static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct coordinator *c = self;
    if (c->pool) dsdn_pool_applied(c->pool, e, batch);
    receipts_applied(c, dsdn_engine_state(e), batch);
    if (!c->committee) return;
    if (c->publisher) dsdn_publisher_applied(c->publisher, e, batch);
    committee_applied(c->committee, dsdn_engine_state(e));
}

static bool on_lags(const void *self)
{
    return publish_lags(self);
}

/* ---- work ---- */

static int on_duties(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    const struct companion *v = c->validating.validator;
    if (!v) joining_declare(c); /* otherwise that is a duty of the validator */
    faucet_turn(c);
    if (v) return v->service.duties(v->self, error);
    return c->api && c->api->mock ? mock_turn(c->api->mock, error) : DSDN_OK;
}

/* After a failed sync only a new process can accept transactions.  Those that were refused get their responses first. */
static int check_pool(struct coordinator *c, struct dsdn_error *error)
{
    enum { RESPONSES_MS = 2000 };
    if (!dsdn_pool_check(c->pool, NULL)) c->pool_sound_ms = clock_ticks();
    return clock_ticks() - c->pool_sound_ms < RESPONSES_MS ? DSDN_OK : dsdn_pool_check(c->pool, error);
}

static int on_tick(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    handoff_turn(c);
    if (c->host.reopen) return DSDN_OK;
    joining_turn(c);
    int rc = validating_tick(c, error);
    if (!rc) rc = check_pool(c, error);
    if (!rc) rc = outage_turn(c, error);
    absence_turn(c);
    recovery_turn(c);
    if (!rc) rc = markers_turn(c, error);
    rival_turn(c);
    prober_turn(c);
    if (!rc) rc = publish_turn(c, error);
    days_turn(&c->days);
    tuning_turn(c);
    fitness_turn(c);
    return rc || !c->api ? rc : trail_turn(c->api->trail, error);
}

static int on_io(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    bool more = false;
    int rc = committee_turn(c, error);
    if (!rc) rc = intake_read(&c->file, c, &more, error);
    c->host.busy = intake_judge(&c->serve.queue) || more;
    /* A preconfirmation takes several turns of the loop, so those must wait for a block as briefly as they can. */
    c->host.busy |= c->ledger && ledger_journal(c) && c->host.has_state && follower_behind(&c->host.follower);
    if (rc || !c->options->once || c->file.fd >= 0 || !publish_done(c) || ledger_upgrades(c)) return rc;
    coordinator_status(c, c->options->once);
    c->finished = true;
    host_stop(&c->host);
    return DSDN_OK;
}

/* The chain has gone on without the node if a blob was included above its head. */
static void name_outdated_node(const struct coordinator *c, struct health *h)
{
    if (!c->submitter || !h->code || strcmp(h->code, "NO_NEW_BLOCKS") != 0) return;
    uint64_t posted = dsdn_submitter_state(c->submitter)->returned;
    if (posted > h->head)
        health_because(h, "NO_NEW_BLOCKS", CELESTIA_OUTDATED_ADVICE, "the Celestia node is probably outdated: it posted at height %llu, but has no block above %llu",
                       (unsigned long long)posted, (unsigned long long)h->head);
}

static void on_health(void *self, struct health *health, bool reading)
{
    name_outdated_node(self, health);
    outage_health(&((struct coordinator *)self)->outage, health); /* so far, only reading has been judged */
    const struct companion *v = ((struct coordinator *)self)->validating.validator;
    if (reading) coordinator_health(self, health);
    if (v && !health->code) v->service.health(v->self, health, reading);
    fitness_health(&((struct coordinator *)self)->fitness, health);
}

static const struct service service = {.name = "coordinator",
                                       .ready_help = "1 if a transaction that is submitted now will be published soon",
                                       .needs_disk = true,
                                       .reopens = true,
                                       .attests = true,
                                       .open = on_open,
                                       .close = on_close,
                                       .cancel = on_cancel,
                                       .height = on_height,
                                       .event = on_event,
                                       .applied = on_applied,
                                       .lags = on_lags,
                                       .refuse = serve_refuse,
                                       .duties = on_duties,
                                       .tick = on_tick,
                                       .io = on_io,
                                       .vitals = outlook_vitals,
                                       .health = on_health};

static void on_ledger_health(void *self, struct health *health, bool reading)
{
    ((struct coordinator *)self)->ledger->unread = reading ? NULL : health->code;
    on_health(self, health, reading);
}

void coordinator_serve_ledger(struct coordinator *c)
{
    static struct service s; /* a process has one ledger */
    s = service;
    s.any_catalogue = true;
    s.changes = true;
    s.applied = ledger_applied;
    s.tick = ledger_tick;
    s.health = on_ledger_health;
    s.duties = NULL;
    s.refuse = NULL;
    c->host.service = &s;
}

/* The pool, the publisher and the committee all depend on the log, so everything is opened again after a switch to a checkpoint,
 * and to another key. */
int coordinator_run(const struct coordinator_options *o, struct dsdn_error *error)
{
    struct coordinator *c = calloc(1, sizeof *c);
    int rc;
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    do {
        struct dsdn_origin header = c->joining.header;
        uint64_t generation = c->host.generation;
        struct handoff handoff = c->handoff;
        memset(c, 0, sizeof *c);
        c->handoff = handoff;
        c->options = o;
        c->joining.header = header;
        c->host.generation = generation;
        c->file.fd = -1;
        rc = host_run(&service, &c->host, &o->host, error);
    } while (c->host.reopen);
    if (!rc && o->once && !c->finished)
        rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped; accepted transactions are kept. Run the same command again to resume");
    free(c);
    return rc;
}
