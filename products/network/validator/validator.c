#include "products/network/validator/private.h"

#include "log/key_file.h"
#include "log/private_dir.h"
#include "log/remedy.h"
#include "net/service.h"
#include "roles/committee/queries.h"
#include "roles/dsdn.h"
#include "services/host/companion.h"
#include "sinks/validator/release.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    REQUESTS = 16,     /* in progress at once: each may hold a batch */
    HALVES = 64 << 20, /* bytes of incomplete requests: anybody may send them */
    CATCH_UP_MS = 60000,
    DISCOVERY_MS = 20000,
    DISCOVERY_TURN_MS = 100
};

static void on_event(void *self, const struct dsdn_follow_event *e)
{
    struct validator *p = self;
    if (p->witness) evidence_on_event(p, e);
    if (p->witness && e->kind == DSDN_FOLLOW_APPLIED) dsdn_witness_applied(p->witness, e->sequence, e->hash);
}

static void on_height(void *self, const struct dsdn_da_height *height)
{
    struct validator *p = self;
    relay_saw(&p->relay, height);
    if (p->witness) evidence_saw(p, height);
    for (uint32_t i = 0; p->witness && i < height->blob_cnt; i++)
        if (height->blobs[i].bytes) dsdn_witness_saw(p->witness, height->blobs[i].bytes, height->blobs[i].len);
}

/* Where there are no reports and no quorum set, following the log is all that a validator can be ready for. */
static bool is_left_out(const struct validator *p)
{
    const struct dsdn_state *s = host_state(p->host);
    uint32_t set;
    return (dsdn_head(s)->quorum_pct || DSDN_SETTING(s, duty_ms)) && !dsdn_witness_member(p->witness, &set) &&
           dsdn_sys_validator_find(s, p->key.public_key) == DSDN_NO_ROW;
}

static void on_health(void *self, struct health *h, bool reading)
{
    const struct validator *p = self;
    struct dsdn_witness_stats witness;
    dsdn_witness_stats(p->witness, &witness);
    if (witness.full)
        health_because(h, "DISK_FULL", p->host->full.advice, "the disk of --data is full");
    else if (witness.past.code)
        health_because(h, "OLD_DATA", "make sure that no other process uses this key; signing resumes once the log has advanced", "%s",
                       witness.past.message);
    else if (reading && !validator_jail_health(p, h) && is_left_out(p))
        health_because(h, "NO_MEMBER", "check --key; or stake on this key, or add it to the set with `dsdn-validator declare`",
                       "this key is not a member of the quorum set or the emergency set, and not a staked validator");
    if (reading && !h->code) stall_health(&p->stall, p->host, h);
}

/* Frames of others.  Each is answered at once: a signature costs a sync of the disk. */
static int on_io(void *self, struct dsdn_error *error)
{
    struct validator *p = self;
    struct dsdn_carry_in in;
    int rc = DSDN_OK;
    while (!rc && dsdn_carry_next(p->carrier, &in)) {
        if (in.what != DSDN_CARRY_REQUEST) {
            dsdn_exchange_take(&p->disputes.exchange, &in, clock_ticks());
            dsdn_carry_release(p->carrier, &in);
            continue;
        }
        if (vitals_take_request(p->host, p->carrier, &in)) continue;
        rc = validator_answer(p, in.from, in.bytes, error);
        dsdn_carry_release(p->carrier, &in);
        if (rc)
            dsdn_carry_reply(p->carrier, in.slot, 0);
        else
            dsdn_carry_answer(p->carrier, in.slot, (struct dsdn_view){p->answer.bytes, p->answer.len});
    }
    disputes_step(p);
    if (rc || !p->failed.code) return rc;
    *error = p->failed;
    return error->code;
}

static void post_relayed(struct validator *p, uint64_t now_ms)
{
    struct host *h = p->host;
    struct dsdn_view blobs[RELAY_BLOBS_MAX];
    struct dsdn_error why = DSDN_ERROR_INIT;
    relay_turn(&p->relay, host_state(h), now_ms);
    if (follower_away(&h->follower) || !dsdn_submitter_free_to_post(h->post.submitter)) return;
    uint32_t cnt = relay_due(&p->relay, clock_time(), now_ms, blobs);
    if (!cnt) return;
    if (dsdn_submitter_post(h->post.submitter, blobs, cnt, &why))
        dsdn_trouble_on(&h->lines, &h->post.primary, "posting", why.message, NULL);
    else if (!h->post.primary.on)
        dsdn_line(&h->lines, DSDN_INFO, "relay", "posting %u transaction%s that the sequencer left out; %llu of %llu units of --relay-budget are used",
                  cnt, cnt == 1 ? "" : "s", (unsigned long long)budget_used(&p->relay.budget, now_ms), (unsigned long long)p->relay.budget.daily);
}

static int on_duties(void *self, struct dsdn_error *error)
{
    struct validator *p = self;
    uint64_t now = clock_ticks();
    (void)error;
    dsdn_witness_current(p->witness);
    validator_do_duties(p, now);
    succession_turn(p, now);
    post_relayed(p, now);
    stall_turn(&p->stall, p->host, p->key.public_key, now);
    return DSDN_OK;
}

static int on_tick(void *self, struct dsdn_error *error)
{
    struct validator *p = self;
    post_step(&p->urgent, 0, clock_ticks());
    relays_step(&p->relays, p->host, clock_ticks());
    prices_ask(&p->prices, DSDN_QUOTE_AGE_MS, PRICES_TIMEOUT_MS, clock_ticks()); /* a failing source is noticed even without reports */
    if (full_rests(&p->host->full)) return DSDN_OK;
    validator_write_audit(p, clock_ticks());
    return dsdn_witness_turn(p->witness, clock_time(), follower_away(&p->host->follower), error);
}

/* ---- opening ---- */

static int open_log(struct validator *p, struct dsdn_error *error)
{
    int rc = host_open_log(p->host, p->shelf, error);
    p->host->follower.hold_fallback = !p->options->host.fallback; /* batches go only to members that the operator named */
    return rc;
}

static int open_key(struct validator *p, struct dsdn_error *error)
{
    const char *path = p->options->key;
    if (!path) return dsdn_fail(error, DSDN_E_USAGE, "--key is missing: the secret key of a member");
    return dsdn_service_credential(path) ? dsdn_key_file_read(path, &p->key, error)
                                         : dsdn_key_file_load(path, &p->key, error);
}

/* What the key signed must be known.  Where a log is and this file is not, somebody lost it. */
static int open_signer(struct validator *p, struct dsdn_error *error)
{
    struct dsdn_signer_report report;
    char path[4096], log[4096];
    snprintf(path, sizeof path, "%.4000s/signed", p->options->host.data);
    snprintf(log, sizeof log, "%.4000s/log", p->options->host.data);
    if (access(path, F_OK) != 0 && access(log, F_OK) == 0)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%.200s is missing, so it is unknown what this key has signed, and it could sign a conflicting batch. Start with "
                         "a new key and an empty --data, and add the key with `dsdn-validator declare`%s", path,
                         p->host == &p->own ? "" : ". If the key ran in dsdn-validator, stop that and move its file `signed` here instead");
    struct dsdn_signer_options signer = {
        .io = &dsdn_io_system, .path = path, .genesis = p->genesis, .key = &p->key, .witness = true};
    int rc = dsdn_signer_open(&signer, &p->signer, &report, error);
    if (error_is_damage(rc))
        error_add_remedy(error, "it is unknown what this key has signed, so start with a new key and an empty --data");
    if (!rc && report.cut)
        dsdn_line(&p->host->lines, DSDN_WARN, "validator", "discarded %llu bytes of a batch that was not signed before a crash",
                  (unsigned long long)report.cut);
    return rc;
}

static bool agrees_to_members(void *self, const struct dsdn_list *members)
{
    struct validator *p = self;
    return members_agreed(&p->resolved, members) || succession_wants(p, members);
}

static bool agrees_to_heir(void *self, uint8_t key[32])
{
    return heir_agreed(&((struct validator *)self)->resolved, key);
}

static void on_authored(void *self)
{
    const struct validator *p = self;
    dsdn_outbox_skip(p->outbox, host_state(p->host));
}

static int make_witness(struct validator *p, struct dsdn_shelf *shelf, struct dsdn_error *error)
{
    struct dsdn_witness_options witness = {.catalogue = &dsdn_catalogue,
                                           .genesis = p->genesis,
                                           .follow = p->host->follower.follow,
                                           .shelf = shelf,
                                           .signer = p->signer,
                                           .key = &p->key,
                                           .agreed = agrees_to_members,
                                           .heir = agrees_to_heir,
                                           .authored = on_authored,
                                           .self = p};
    p->witness = dsdn_witness_new(&witness);
    return p->witness ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a witness");
}

/* What was signed and what certifies it lie beside the log. */
static int open_witness(struct validator *p, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    char path[4096];
    if (!host_genesis(p->host)) return open_log(p, error); /* reports what is missing */
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, host_genesis(p->host), error);
    if (rc) return rc;
    rc = dsdn_private_dir_make(p->options->host.data, error);
    snprintf(path, sizeof path, "%.4000s/certificates", p->options->host.data);
    if (!rc) rc = dsdn_shelf_open(&dsdn_io_system, path, genesis.hash, &p->shelf, error);
    if (error_is_damage(rc))
        error_add_remedy(error, "move this file away, and keep it: during an outage it may have the only certificates");
    memcpy(p->genesis, genesis.hash, 32);
    dsdn_genesis_free(&genesis);
    if (!rc) rc = open_signer(p, error);
    if (!rc) rc = home_check(p->options, error);
    if (!rc) rc = host_join(p->host, &p->key, error);
    if (!rc) rc = open_log(p, error);
    return rc ? rc : make_witness(p, p->shelf, error);
}

static int open_sockets(struct validator *p, struct dsdn_error *error)
{
    struct dsdn_carry_options carrier = {
        .message_max = DSDN_WITNESS_FRAME_MAX, .requests = REQUESTS, .halves_max = HALVES};
    int rc = host_listen_rpc(p->host, &p->key, p->options->listen, carrier, &p->carrier, &p->port, error);
    return rc ? rc : validator_listen(p, error);
}

static int on_open(void *self, struct dsdn_error *error)
{
    struct validator *p = self;
    char id[65];
    relay_open(&p->relay, p->genesis, &p->host->post.coordinators, p->options->relay_budget);
    int rc = prices_open(&p->prices, p->options, p->host, error);
    if (!rc) rc = open_key(p, error);
    if (!rc && !(p->outbox = dsdn_outbox_new(&p->key))) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a validator");
    if (!rc) rc = host_find_network(p->host, PEERING_VALIDATOR, error);
    if (!rc) rc = open_witness(p, error);
    if (!p->resolved.listen) p->resolved.listen = p->host->p2p ? p->host->shared_listen : "127.0.0.1:45860";
    if (!p->resolved.http) p->resolved.http = p->host->p2p ? p->host->shared_http : "127.0.0.1:45861";
    if (!rc) rc = post_open_beside(&p->urgent, &p->host->post, error);
    if (!rc) rc = open_sockets(p, error);
    if (!rc) rc = disputes_open(p, error);
    if (rc) return rc;
    dsdn_hex_encode(p->key.public_key, 32, id);
    host_announce(p->host, "\"validator\":\"%s\",\"port\":%u,\"http\":%u", id, p->port, dsdn_server_port(p->host->server));
    return DSDN_OK;
}

static void on_metrics(const void *self, struct dsdn_text *t)
{
    const struct validator *p = self;
    prices_write_metrics(&p->prices, t);
    host_write_chain_metrics(p->host, t);
}

static void on_cancel(void *self)
{
    struct validator *p = self;
    p->prices.cancelled = true;
}

static void on_close(void *self)
{
    struct validator *p = self;
    stall_close(&p->stall, p->host);
    succession_close(p);
    evidence_free(&p->evidence);
    disputes_close(p);
    loop_watch_end(&p->host->loop);
    dsdn_carry_free(p->carrier);
    relay_close(&p->relay);
    relays_close(&p->relays);
    post_close(&p->urgent);
    dsdn_outbox_free(p->outbox);
    dsdn_audit_writer_free(p->audit.writer);
    dsdn_witness_free(p->witness);
    dsdn_signer_close(p->signer);
    dsdn_buffer_free(&p->answer);
    dsdn_sign_wipe(&p->key);
}

static const struct service service = {.name = "validator",
                                       .ready_help = "1 when the log has been read and advances, and the key is a member of a set, or staked and not in jail",
                                       .disk_code = "DISK_FULL",
                                       .disk_advice = "free some disk space; until then this validator neither signs nor reports, and can be jailed",
                                       .attests = true,
                                       .oldest_unread = validator_audit_needs,
                                       .open = on_open,
                                       .close = on_close,
                                       .cancel = on_cancel,
                                       .height = on_height,
                                       .event = on_event,
                                       .duties = on_duties,
                                       .tick = on_tick,
                                       .io = on_io,
                                       .health = on_health,
                                       .metrics = on_metrics,
                                       .figures = validator_figures};

int validator_run(const struct validator_options *options, struct dsdn_error *error)
{
    struct validator *p = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a validator");
    p->host = &p->own;
    p->resolved = *options;
    p->options = &p->resolved;
    int rc = host_run(&service, p->host, &options->host, error);
    dsdn_shelf_close(p->shelf); /* the log used it until it was closed */
    free(p);
    return rc;
}

/* The running validator has the log in --data, so the command reads a copy of its own. */
static int open_log_beside(struct validator *p, struct dsdn_error *error)
{
    follower_close(&p->host->follower);
    (void)snprintf(p->command_data, sizeof p->command_data, "%.4000s/command", p->options->host.data);
    p->resolved = *p->options;
    p->resolved.host.data = p->command_data;
    p->options = &p->resolved;
    p->host->options = &p->resolved.host;
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return open_log(p, error);
}

/* The members' signatures are checked, so a coordinator that names wrong addresses can only make the command fail. */
static int learn_quorum(struct validator *p, struct dsdn_error *error)
{
    struct coordinators *c = &p->host->post.coordinators;
    int rc = DSDN_OK;
    c->fallback[0] = 0; /* what an earlier command has saved may be out of date */
    for (uint64_t until = clock_ticks() + DISCOVERY_MS; !rc && !strstr(c->fallback, "quorum:") && clock_ticks() < until;)
        rc = coordinators_turn(c, DISCOVERY_TURN_MS, clock_ticks(), error);
    if (!rc && !strstr(c->fallback, "quorum:"))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "no coordinator of --coordinator names the members of the quorum; give their addresses with --others");
    p->host->follower.hold_fallback = false;
    return rc;
}

int validator_begin(struct validator *p, const struct validator_options *options, struct dsdn_error *error)
{
    p->host = &p->own;
    p->options = options;
    int rc = host_begin(&service, p->host, &options->host, error);
    if (!rc) rc = open_log(p, error);
    if (rc == DSDN_E_LOCKED) rc = open_log_beside(p, error);
    if (!rc) health_warn_of_clear_text(&p->host->lines, p->host->follower.da);
    if (!rc && !options->host.fallback && options->host.coordinator) rc = learn_quorum(p, error);
    return rc ? rc : follower_catch_up(&p->host->follower, CATCH_UP_MS, error);
}

/* ---- inside a coordinator ---- */

/* The coordinator opens everything again after a switch to a checkpoint. */
static int companion_attach(void *self, struct host *host, const uint8_t genesis[32], struct dsdn_error *error)
{
    struct validator *p = self;
    const struct validator_options *options = p->options;
    memset(p, 0, sizeof *p);
    p->host = host;
    p->options = options;
    p->resolved = *options;
    memcpy(p->genesis, genesis, 32);
    relay_open(&p->relay, p->genesis, &host->post.coordinators, options->relay_budget);
    int rc = open_key(p, error);
    if (!rc && !(p->outbox = dsdn_outbox_new(&p->key))) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a validator");
    if (!rc) rc = open_signer(p, error);
    return rc ? rc : home_check(options, error);
}

/* Its carrier only fetches challenged programs. */
static int companion_open(void *self, struct dsdn_error *error)
{
    struct validator *p = self;
    const struct dsdn_carry_options carrier = {.identity = p->host->p2p->identity, .dialer = p2p_dialer(p->host->p2p), .requests = 1};
    int rc = prices_open(&p->prices, p->options, p->host, error);
    if (!rc) rc = make_witness(p, p->host->follower.fallback.shelf, error);
    if (!rc) rc = post_open_beside(&p->urgent, &p->host->post, error);
    if (!rc) rc = dsdn_carry_new(&carrier, &p->carrier, error);
    return rc ? rc : disputes_open(p, error);
}

static int companion_answer(void *self, uint64_t from, struct dsdn_view frame, struct dsdn_view *out, struct dsdn_error *error)
{
    struct validator *p = self;
    int rc = dsdn_release_is_meant(frame) ? validator_answer_release(p, frame, error) : validator_answer(p, from, frame, error);
    *out = (struct dsdn_view){p->answer.bytes, p->answer.len};
    return rc;
}

static uint64_t companion_nonce(void *self)
{
    const struct validator *p = self;
    return dsdn_outbox_reserve(p->outbox, host_state(p->host));
}

int validator_accompany(const struct validator_options *options, struct companion *out, struct dsdn_error *error)
{
    struct validator *p = calloc(1, sizeof *p);
    *out = (struct companion){service, p, companion_attach, companion_answer, companion_nonce, validator_write_status};
    out->service.open = companion_open;
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a validator");
    p->options = options;
    return DSDN_OK;
}
