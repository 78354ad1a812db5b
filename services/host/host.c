/* host.c: the life of a daemon: open, follow the log and run the service, close. */
#include "services/host/host.h"

#include "adapters/avail.h"
#include "adapters/clear_text.h"
#include "log/machine.h"
#include "log/ssh_agent.h"
#include "log/remedy.h"
#include "net/service.h"
#include "roles/dsdn.h"
#include "services/host/control/control.h"
#include "services/host/control/feed.h"
#include "services/host/light_host.h"
#include "services/host/log_damage.h"
#include "services/host/p2p/rows.h"
#include "services/host/service.h"
#include "statemachine/state_dir.h"
#include "statemachine/state_spill.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { READING_PASSES_MS = 3000 /* a shorter interruption is not logged */ };

/* ---- the log ---- */

static void log_event(const struct host *h, const struct dsdn_follow_event *e)
{
    const struct dsdn_lines *lines = &h->lines;
    char text[1024];
    if (e->kind == DSDN_FOLLOW_APPLIED) {
        if (h->follower.backlog.head && lines->most < DSDN_DEBUG) return; /* a listener could not keep up with these */
        dsdn_line(lines, DSDN_DEBUG, "log", "applied %llu: %u event%s%s", (unsigned long long)e->sequence, e->events,
                  e->events == 1 ? "" : "s", e->provisional ? ", provisionally" : "");
    } else if (e->kind == DSDN_FOLLOW_ROLLED_BACK) {
        dsdn_line(lines, DSDN_WARN, "log", "rolled back from batch %llu to %llu", (unsigned long long)e->from,
                  (unsigned long long)e->sequence);
    } else if (e->kind == DSDN_FOLLOW_EVIDENCE || e->kind == DSDN_FOLLOW_ALARM || e->kind == DSDN_FOLLOW_HALTED) {
        const struct dsdn_error shown = host_shown(h, e->error);
        dsdn_error_format(&shown, text, sizeof text);
        dsdn_line(lines, DSDN_ERROR_LINE, "log", "%s: %s", dsdn_follow_event_name(e->kind), text);
    }
}

static void on_event(void *self, const struct dsdn_follow_event *e)
{
    struct host *h = self;
    if (e->kind == DSDN_FOLLOW_ROLLED_BACK) h->generation++;
    if (e->kind == DSDN_FOLLOW_APPLIED)
        h->pace = (struct batch_pace){e->time_ms, h->pace.time_ms && e->time_ms > h->pace.time_ms ? e->time_ms - h->pace.time_ms : 0, e->events};
    if (e->kind == DSDN_FOLLOW_SETTLED && h->shelf) (void)dsdn_shelf_settled(h->shelf, e->sequence, NULL);
    if (h->service->event) h->service->event(h, e);
    feed_add_event(h->feed, e);
    log_event(h, e);
}

static void on_height(void *self, const struct dsdn_da_height *height)
{
    struct host *h = self;
    if (h->post.submitter) post_saw(&h->post, height);
    if (h->aside.submitter) post_saw(&h->aside, height);
    if (h->service->height) h->service->height(h, height);
}

static void on_waits(void *self, const struct dsdn_error *why)
{
    struct host *h = self;
    char text[1024];
    if (!why) {
        dsdn_trouble_off(&h->lines, &h->reading, "primary");
        return;
    }
    dsdn_error_format(why, text, sizeof text);
    dsdn_trouble_on(&h->lines, &h->reading, "primary", why->code == DSDN_E_AGAIN ? why->message : text, NULL);
}

static void on_switching(void *self, const char *notice)
{
    struct host *h = self;
    h->generation++;
    h->has_state = false;
    h->reopen = h->service->reopens;
    h->phase = HOST_CATCHING_UP;
    feed_add_switch(h->feed);
    dsdn_line(&h->lines, DSDN_INFO, "log", "%s", notice);
}

static void on_trimmed(void *self, uint64_t first)
{
    struct host *h = self;
    dsdn_line(&h->lines, DSDN_INFO, "log", "deleted the history before batch %llu (see --keep-log)", (unsigned long long)first);
}

static void on_replaced(void *self, const char *notice)
{
    struct host *h = self;
    dsdn_line(&h->lines, DSDN_WARN, "log", "%s", notice);
}

static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct host *h = self;
    if (h->checkpoints.data) checkpoints_applied(&h->checkpoints, dsdn_engine_state(e), batch);
    p2p_rows_applied(h->p2p, batch);
    if (h->service->applied) h->service->applied(h, e, batch);
}

/* The service manager must not take a long replay for a hang. */
static void on_replay(void)
{
    static thread_local uint64_t shown_ms;
    const uint64_t every_ms = dsdn_service_watchdog_ms();
    if (!every_ms || clock_ticks() - shown_ms < every_ms / 4) return;
    shown_ms = clock_ticks();
    dsdn_service_tell("WATCHDOG=1");
}

struct follower_options host_follower_options(struct host *h)
{
    const struct host_options *o = h->options;
    struct follower_options follower = {.dir = o->data,
                                        .genesis = o->genesis,
                                        .reading_key = o->reading_key,
                                        .url = o->da,
                                        .p2p = h->p2p,
                                        .token_file = o->token_file,
                                        .without_token = o->without_token,
                                        .pin_height = o->pin_height,
                                        .trusted = o->trusted,
                                        .history_from = o->history_from,
                                        .lines = &h->lines,
                                        .coordinators = &h->post.coordinators,
                                        .attests = h->service->attests,
                                        .any_catalogue = h->service->any_catalogue,
                                        .poll_ms = (uint32_t)o->poll_ms,
                                        .fallback = o->fallback,
                                        .switching = on_switching,
                                        .event = on_event,
                                        .height = on_height,
                                        .waits = on_waits,
                                        .trimmed = on_trimmed,
                                        .replaced = on_replaced,
                                        .replaying = on_replay,
                                        .applied = h->service->applied || h->p2p ? on_applied : NULL,
                                        .changes = h->service->changes,
                                        .kept = &h->checkpoints,
                                        .self = h};
    memcpy(follower.pin_hash, o->pin_hash, 32);
    peering_trust(&h->peering, &follower);
    return follower;
}

int host_open_p2p(struct host *h, const struct p2p_options *options, struct dsdn_error *error)
{
    int rc = p2p_open(options, &h->lines, &h->p2p, error);
    if (!rc && h->p2p->soft) feed_follow_soft(h->feed, h->p2p->soft);
    if (!rc) rc = vitals_serve_peers(h, error);
    return rc ? rc : p2p_watch(h->p2p, &h->loop.uv, error);
}

/* What a joined daemon keeps for its peers.  Peers have the certificates too, so a damaged file of them is replaced. */
static int open_for_peers(struct host *h, struct dsdn_error *error)
{
    struct follower *f = &h->follower;
    char path[CHECKPOINTS_PATH_CAP];
    (void)snprintf(path, sizeof path, "%s/certificates.relayed", h->options->data);
    if (!f->fallback.shelf && dsdn_shelf_open(&dsdn_io_system, path, f->genesis.hash, &h->shelf, NULL)) {
        (void)unlink(path);
        (void)dsdn_shelf_open(&dsdn_io_system, path, f->genesis.hash, &h->shelf, NULL); /* on a full disk it passes nothing on */
    }
    if (h->shelf) f->fallback.shelf = h->shelf;
    if (dsdn_engine_catalogue(dsdn_follow_engine(f->follow)) != &dsdn_catalogue) return DSDN_OK;
    h->checkpoints = (struct checkpoints){.data = h->options->data, .genesis = &f->genesis, .lines = &h->lines, .modest = !h->service->attests};
    return checkpoints_open(&h->checkpoints, error);
}

int host_open_log(struct host *h, struct dsdn_shelf *shelf, struct dsdn_error *error)
{
    const struct host_options *o = h->options;
    const bool may_be_ledger = h->service->any_catalogue && o->history_from; /* whose URL also has the newest heights */
    if (!o->da && !h->p2p && !may_be_ledger) return dsdn_fail(error, DSDN_E_USAGE, "--da is missing: the URL of a Celestia node; or join the peer network with --join");
    if (!host_genesis(h)) return dsdn_fail(error, DSDN_E_USAGE, "--genesis is missing: the network's genesis file");
    struct follower_options follower = host_follower_options(h);
    follower.shelf = shelf;
    follower.retention.oldest_needed = h->service->oldest_needed;
    follower.retention.oldest_unread = h->service->oldest_unread;
    follower.retention.self = h;
    /* A wrong URL is reported before a long log is opened. */
    int rc = o->coordinator ? coordinators_parse(&h->post.coordinators, o->coordinator, error) : DSDN_OK;
    if (!rc && (h->service->prunes || o->keep_log_days != KEEP_LOG_UNSET))
        rc = keep_log_choose(o->data, o->keep_log_days, &follower.retention.period_ms, error);
    if (!rc) rc = follower_open(&h->follower, &follower, error);
    if (!rc && h->follower.report.record_lost)
        dsdn_line(&h->lines, DSDN_WARN, "log", "%s/log/follow is damaged, so all heights are read again", follower.dir);
    if (!rc && dsdn_avail_genesis(&h->follower.genesis)) rc = host_refuse_unused(o, "--history-from", "on Avail", error);
    if (!rc) rc = host_save_network(h, error);
    if (!rc && h->p2p) rc = open_for_peers(h, error);
    if (rc) return rc;
    struct post_options post = {.coordinator = o->coordinator, .data = o->data, .da = h->follower.da, .lines = &h->lines};
    post.peers = h->p2p ? h->p2p->routing : NULL;
    post.read_only = !o->da;
    memcpy(post.genesis, h->follower.genesis.hash, 32);
    return post_open(&h->post, &post, error);
}

struct post *host_aside(struct host *h)
{
    return h->aside.submitter || !post_open_beside(&h->aside, &h->post, NULL) ? &h->aside : NULL;
}

/* ---- the loop ---- */

static enum host_phase phase_of(const struct host *h, bool lags)
{
    const struct follower *f = &h->follower;
    if (!follower_away(f)) return lags ? HOST_CATCHING_UP : HOST_LIVE;
    if (!fallback_current(&f->fallback)) return HOST_STALLED;
    return lags && h->service->lags ? HOST_CATCHING_UP : HOST_LIVE;
}

static bool fallback_is_ahead(const struct follower *f, uint64_t batch_cnt)
{
    for (enum dsdn_da_kind kind = DSDN_DA_QUORUM; kind <= DSDN_DA_EMERGENCY; kind++)
        if (f->router.layers[kind] && dsdn_da_head(f->router.layers[kind]).height > batch_cnt) return true;
    return false;
}

bool host_awaits_stored_batches(const struct host *h, uint64_t since_ms)
{
    enum { RESTORE_MS = 5000 };
    struct dsdn_follow_status log;
    struct dsdn_store_info stored;
    if (h->has_state) return false;
    dsdn_follow_status(h->follower.follow, &log);
    dsdn_store_info(dsdn_follow_store(h->follower.follow), &stored);
    return log.next < stored.next_sequence && clock_ticks() - since_ms < RESTORE_MS;
}

/* Requests were answered from the stored batches before, so the host waits for them for as long as a fallback layer has them. */
static bool is_behind(struct host *h)
{
    struct dsdn_follow_status log;
    bool behind = h->service->lags ? h->service->lags(h) : follower_behind(&h->follower);
    if (h->has_state) return behind;
    dsdn_follow_status(h->follower.follow, &log);
    if (behind || !h->behind_ms || fallback_is_ahead(&h->follower, log.next)) h->behind_ms = clock_ticks();
    if (behind || host_awaits_stored_batches(h, h->behind_ms)) return true;
    return h->bound.seen.batch_cnt && seen_holds_back(&h->bound, dsdn_head(host_state(h)), h->options->data, &h->lines);
}

/* Requests wait while the read does, and those to a ledger's sequencer must be answered within milliseconds. */
static uint32_t read_wait_ms(const struct host *h)
{
    enum { LEDGER_WAIT_MS = 3 };
    if (!follower_behind(&h->follower) || h->busy) return 1;
    return h->has_state && h->service->any_catalogue && h->follower.options.keep_direct ? LEDGER_WAIT_MS : LOOP_TICK_MS;
}

static int follow(struct host *h, struct dsdn_error *error)
{
    int rc = follower_turn(&h->follower, read_wait_ms(h), error);
    if (rc == DSDN_E_NO_SPACE && !h->reopen && !is_behind(h)) h->has_state = true; /* it was read, though not saved */
    if (rc && rc != DSDN_E_AGAIN) return rc; /* on_waits has logged the reason for AGAIN */
    if (h->reopen) return DSDN_OK;
    p2p_rows_step(h->p2p);
    bool lags = is_behind(h);
    h->phase = phase_of(h, lags);
    if (!lags) h->has_state = true;
    return h->phase == HOST_LIVE && h->has_state && h->service->duties ? h->service->duties(h, error) : DSDN_OK;
}

/* The service manager restarts a daemon whose loop has stopped turning. */
static void notify_watchdog(struct host *h, uint64_t now)
{
    if (!h->watchdog_ms || now - h->watched_ms < h->watchdog_ms) return;
    h->watched_ms = now;
    dsdn_service_tell("WATCHDOG=1");
}

static void tick_control(struct host *h)
{
    if (h->control) h->options->control->tick(h);
}

static void tell_outgrown(const struct host *h)
{
    static bool told; /* the budget is the process's */
    if (told || !dsdn_pages_outgrown()) return;
    told = true;
    dsdn_line(&h->lines, DSDN_WARN, "state",
              "the state has passed half of the %llu MiB of memory, and moves to files in --data where that is possible. "
              "To do: add memory, or choose a fast disk with --state-dir", (unsigned long long)(dsdn_machine_memory_bytes() >> 20));
}

static int tick(struct host *h, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!h->follower.follow && !h->follower.light) h->phase = HOST_LIVE; /* the service reads a log of its own */
    bool reads = h->follower.follow && !full_rests(&h->full);
    int rc = reads ? follow(h, &why) : h->follower.light ? host_follow_light(h, &why) : DSDN_OK;
    if (!rc && host_is_light(h)) rc = host_light_standby(h, &why);
    host_raise_seen(h);
    if (!rc && !h->reopen && h->service->tick) rc = h->service->tick(h, &why);
    if ((reads || rc || h->follower.light) && !h->service->needs_disk) rc = full_bear(&h->full, &h->lines, h->options->data, rc, &why);
    if (rc && error) *error = why;
    if (rc) return rc;
    if (h->full.on) h->phase = HOST_STALLED;
    uint64_t now = clock_ticks();
    if (h->post.submitter) post_step(&h->post, dsdn_da_head(h->follower.da).height, now);
    if (h->aside.submitter) post_step(&h->aside, dsdn_da_head(h->follower.da).height, now);
    host_check_health(h);
    tick_control(h);
    notify_watchdog(h, now);
    tell_outgrown(h);
    return DSDN_OK;
}

/* While blocks are missing the loop does not sleep: it waits inside the read instead. */
static int run_loop(struct host *h, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && (!h->loop.stopped || (h->service->draining && h->service->draining(h)))) {
        bool behind = h->follower.light ? standby_is_busy(h->follower.light) : h->follower.follow && !h->full.on && follower_behind(&h->follower);
        if (h->loop.ticked || behind) {
            h->loop.ticked = false;
            rc = tick(h, error);
        }
        if (h->reopen) break;
        if (h->jobs) workers_done(h->jobs);
        if (!rc && h->service->io) rc = h->service->io(h, error);
        bool unread = h->p2p && p2p_turn(h->p2p, 0);
        if (!rc && (!h->loop.stopped || h->service->draining)) loop_turn(&h->loop, !behind && !h->busy && !unread);
    }
    return rc;
}

int host_open_jobs(struct host *h, uint32_t threads, struct dsdn_error *error)
{
    return workers_new(threads, loop_wake, &h->loop, &h->jobs, error);
}

struct call {
    struct work_item item;
    struct host *host;
    void (*step)(void *self);
};

static void call_run(struct work_item *item)
{
    const struct call *c = (struct call *)item;
    c->step(c->host);
}

static void call_done(struct work_item *item)
{
    const struct call *c = (struct call *)item;
    c->host->calling = c->host->follower.lent = false;
}

void host_call(struct host *h, void (*step)(void *self))
{
    struct call call = {{.run = call_run, .done = call_done}, h, step};
    h->calling = h->follower.lent = true;
    workers_add(h->jobs, WORK_USER, &call.item);
    while (h->calling) {
        loop_turn(&h->loop, true);
        workers_done(h->jobs);
        if (h->p2p) (void)p2p_turn(h->p2p, 0);
        if (!h->calling || !h->loop.ticked) continue;
        h->loop.ticked = false;
        if (h->service->waiting) h->service->waiting(h);
        host_check_health(h);
        tick_control(h);
        notify_watchdog(h, clock_ticks());
    }
}

/* ---- announcing ---- */

/* Until now a signal ends the process at once: opening a long log can be interrupted at any point. */
void host_announce(struct host *h, const char *members, ...)
{
    char inner[512], peers[24] = "", line[sizeof inner + sizeof peers + 32];
    va_list args;
    va_start(args, members);
    (void)vsnprintf(inner, sizeof inner, members, args);
    va_end(args);
    if (host_peer_port(h)) (void)snprintf(peers, sizeof peers, ",\"peers\":%u", host_peer_port(h));
    (void)snprintf(line, sizeof line, "{%s%s,\"pid\":%d}", inner, peers, (int)getpid());
    loop_catch(&h->loop);
    tick_control(h); /* whoever waits for the line finds the sockets */
    if (h->options->announce) h->options->announce(line);
    dsdn_service_tell("READY=1");
}

void host_announce_url(struct host *h, const char *address)
{
    const char *colon = strrchr(address, ':');
    bool brackets = strchr(address, ':') != colon && *address != '['; /* an IPv6 address in a URL */
    host_announce(h, "\"listening\":\"%s://%s%.*s%s:%u\"", host_scheme(h), brackets ? "[" : "", (int)(colon - address), address,
                  brackets ? "]" : "", dsdn_server_port(h->server));
}

/* ---- an external signer ---- */

/* Any thread may sign, so these lines have no listener. */
static struct dsdn_lines signer_lines;

static void on_signer_wait(const char *socket_path, bool waiting)
{
    if (waiting)
        dsdn_line(&signer_lines, DSDN_WARN, "signer", "waiting for the SSH agent at %s; the program is paused, and exits after %d s",
                  socket_path, DSDN_AGENT_WAIT_MS / 1000);
    else
        dsdn_line(&signer_lines, DSDN_INFO, "signer", "the SSH agent at %s signs again", socket_path);
}

/* Every daemon can be restarted after a kill, so it may end here. */
static void on_signer_failure(const struct dsdn_error *error)
{
    dsdn_line(&signer_lines, DSDN_ERROR_LINE, "signer", "%s. To do: check that the agent runs and has the key, and start this program again",
              error->message);
    _Exit(dsdn_error_exit(error->code));
}

static void log_signer(const struct dsdn_lines *lines)
{
    if (signer_lines.fd) return; /* the daemon has reopened */
    signer_lines = *lines;
    dsdn_agent_on_wait(on_signer_wait);
    dsdn_sign_on_failure(on_signer_failure);
}

/* ---- start and end ---- */

int host_begin(const struct service *service, struct host *h, const struct host_options *o, struct dsdn_error *error)
{
    h->service = service;
    h->options = o;
    h->reading.passing_ms = READING_PASSES_MS;
    h->full.advice = service->disk_advice;
    int rc = service_lines(&h->lines, o->log_format, o->quiet, o->verbose, error);
    if (!rc && !o->without_token) rc = dsdn_clear_text_check(o->da, o->token_file, error);
    if (!rc) log_signer(&h->lines);
    if (!o->state_dir && o->data) dsdn_pages_spill_to(o->data, dsdn_machine_memory_bytes() / 2);
    return rc || !o->state_dir ? rc : dsdn_pages_use_files(o->state_dir, DSDN_PAGES_FILES_FROM, error);
}

void host_end(struct host *h)
{
    if (h->has_state && h->p2p && light_is_remembered(h->options->data)) light_remember(&h->follower, h->options->data);
    if (h->follower.light) standby_close(h->follower.light);
    post_close(&h->aside);
    post_close(&h->post);
    follower_close(&h->follower);
    dsdn_shelf_close(h->shelf);
    h->shelf = NULL;
    p2p_close(h->p2p);
    h->p2p = NULL;
    identity_free(h->identity);
    h->identity = NULL;
    peering_free(&h->peering);
    dsdn_text_free(&h->vitals.document);
}

void host_stop(struct host *h)
{
    h->loop.stopped = true;
}

int host_run(const struct service *service, struct host *h, const struct host_options *options, struct dsdn_error *error)
{
    int rc = host_begin(service, h, options, error);
    if (!rc) rc = loop_open(&h->loop, error);
    if (rc) return rc;
    h->health.code = "CATCHING_UP"; /* until the first check */
    h->watchdog_ms = dsdn_service_watchdog_ms();
    dsdn_service_starting(DSDN_SERVICE_EXTEND_MS);
    rc = options->control ? options->control->open(h, error) : DSDN_OK;
    bool opened = !rc;
    if (opened) rc = service->open(h, error);
    if (!rc) rc = run_loop(h, error);
    if (rc && error) *error = host_shown(h, *error);
    if (h->follower.follow && h->follower.options.replaced) rc = log_damage_mark(options->data, rc, error);
    if (rc == DSDN_E_IO && error && options->data && strncmp(error->file, options->data, strlen(options->data)) == 0)
        error_add_remedy(error, "check the disk and the permissions of --data");
    h->reopen = h->reopen && !rc && !h->loop.stopped;
    if (!h->reopen) dsdn_service_tell("STOPPING=1");
    if (h->second_server) dsdn_server_free(h->second_server);
    h->second_server = NULL;
    if (h->server) dsdn_server_free(h->server);
    h->server = NULL;
    if (options->control) options->control->close(h);
    if (opened && service->cancel) service->cancel(h);
    workers_free(h->jobs);
    h->jobs = NULL;
    if (opened && service->close) service->close(h);
    host_end(h);
    loop_close(&h->loop);
    if (!rc && !h->reopen) dsdn_line(&h->lines, DSDN_INFO, service->name, "stopped");
    return rc;
}
