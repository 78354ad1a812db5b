/* bad_layers.c: members of the fallback layers that are slow, silent or wrong.  The coordinator and a follower report each one in
 * /status, and neither is held up by it.  tests/e2e/test_bad_layers.sh has the cases that depend on real sockets. */
#include "tests/simulator/scenario.h"

#include "log/fallback_message.h"

#include <stdio.h>
#include <stdlib.h>

enum { BATCH_MS = 15000, SLOW_MS = 2500, ORIGIN_LAG_MAX = 60, MEMORY_GROWTH_MAX = 1 << 20 };

static struct daemon *follower; /* a validator that is in no set */

/* ---- faults ---- */

typedef void fault(const struct machine *to, struct outgoing *response);

/* The members still reach each other. */
static bool is_affected(const struct machine *m)
{
    return m == network.coordinator->machine || m == follower->machine;
}

static void silent(const struct machine *to, struct outgoing *r)
{
    r->withheld = is_affected(to);
}

static void slow(const struct machine *to, struct outgoing *r)
{
    if (is_affected(to)) r->delay_ms = SLOW_MS;
}

static void hangs_up(const struct machine *to, struct outgoing *r)
{
    r->broken = is_affected(to);
}

/* The last 64 bytes are a signature or the end of a batch. */
static void lies(const struct machine *to, struct outgoing *r)
{
    static uint8_t copy[DSDN_WITNESS_FRAME_MAX];
    if (!is_affected(to) || r->body.len < DSDN_WITNESS_ANSWER_LEN + 64) return;
    memcpy(copy, r->body.bytes, r->body.len);
    for (size_t i = r->body.len - 64; i < r->body.len; i++) copy[i] ^= 1;
    r->body.bytes = copy;
}

static void fails(const struct machine *to, struct outgoing *r)
{
    if (is_affected(to)) *r = (struct outgoing){.body = {r->body.bytes, 0}, .status = 500};
}

static void oversized(const struct machine *to, struct outgoing *r)
{
    static uint8_t zeros[DSDN_WITNESS_FRAME_MAX + 1];
    if (is_affected(to)) r->body = (struct dsdn_view){zeros, sizeof zeros};
}

/* ---- what /status says ---- */

static const char *status_of(const struct daemon *d)
{
    struct response r = http_get(network.operator->machine, d, "/status");
    SIM_CHECK(r.status == 200, "%s responded %ld %.200s", d->machine->name, r.status, r.body);
    return r.body;
}

static bool coordinator_says(const char *text)
{
    return strstr(status_of(network.coordinator), text) != NULL;
}

/* The entry for `member` in the status of `d`, from the given key to the entry's end. */
static const char *entry(const struct daemon *d, const struct daemon *member, const char *key)
{
    static char text[600];
    char address[48];
    (void)snprintf(address, sizeof address, "%s:", member->machine->ip);
    const char *at = strstr(status_of(d), address);
    SIM_CHECK(at && (at = strstr(at, key)), "%s has no %s for %s", d->machine->name, key, member->machine->name);
    at += strlen(key);
    (void)snprintf(text, sizeof text, "%.*s", (int)strcspn(at, "}"), at);
    return text;
}

static bool has_trouble(const struct daemon *d, const struct daemon *member, const char *text)
{
    return strstr(entry(d, member, "\"trouble\":"), text) != NULL;
}

static uint64_t figure(const struct daemon *d, const struct daemon *member, const char *key)
{
    return strtoull(entry(d, member, key), NULL, 10);
}

static uint64_t signatures_of(const struct daemon *member)
{
    const char *key = "\"signed\":", *at = strstr(status_of(member), key);
    SIM_CHECK(at, "%s does not report its signatures", member->machine->name);
    return strtoull(at + strlen(key), NULL, 10);
}

static void both_report(const struct daemon *member, const char *text)
{
    SIM_AWAIT(has_trouble(network.coordinator, member, text), MINUTE);
    SIM_AWAIT(has_trouble(follower, member, text), MINUTE);
}

static void both_count(const struct daemon *member, const char *key, uint64_t least)
{
    SIM_AWAIT(figure(network.coordinator, member, key) >= least, MINUTE);
    SIM_AWAIT(figure(follower, member, key) >= least, MINUTE);
}

static void heal(struct daemon *member)
{
    member->machine->on_response = NULL;
    both_report(member, "null");
}

/* ---- the network ---- */

static void begin(uint64_t seed, bool emergency, uint64_t drill_s)
{
    network_create(seed, (struct network_plan){.validators = 3, .emergency = emergency, .parameters = "origin_lag_max=60"});
    follower = daemon_new(DAEMON_VALIDATOR, "follower");
    struct coordinator_options *o = &network.coordinator->options.coordinator;
    o->idle_ms = BATCH_MS;
    o->warning_ms = 15 * SECOND;
    o->look_ms = SECOND;
    o->fallback_s = 30;
    o->drill_s = drill_s;
    sim_set_idle(250);
    network_start();
    sim_run(MINUTE);
}

/* Eight more batches come at nearly the usual rate, and the follower has them soon after. */
static void log_grows(const char *despite)
{
    uint64_t goal = daemon_log(network.coordinator).next + 8;
    sim_note("the log must grow despite %s", despite);
    SIM_AWAIT(daemon_log(network.coordinator).next >= goal, 10 * BATCH_MS);
    SIM_AWAIT(daemon_log(follower).next >= goal, BATCH_MS);
}

static void begin_outage(void)
{
    celestia.down = true;
    SIM_AWAIT(coordinator_says("\"markers\":{\"state\":\"open\""), 5 * MINUTE);
    log_grows("the outage");
}

/* Celestia receives every batch that was certified without it. */
static void end_outage(void)
{
    uint64_t certified = daemon_log(network.coordinator).next;
    celestia.down = false;
    SIM_AWAIT(coordinator_says("\"markers\":{\"state\":\"reconciled\""), 30 * MINUTE);
    SIM_CHECK(daemon_log(network.coordinator).included >= certified, "Celestia lacks certified batches");
    network_end();
}

/* One member has signed the batch of a failover test when the others fall silent.  Celestia then goes on for more than
 * origin_lag_max blocks, and fails.  What that member signed must not keep it and a second member from certifying batches. */
SCENARIO(partly_signed_batch, 2)
{
    begin(seed, false, 1);
    struct daemon *first = network.validators[0], *second = network.validators[1];
    machine_forget_log(network.coordinator->machine);
    SIM_AWAIT(machine_logged(network.coordinator->machine, "a failover test succeeded"), 5 * MINUTE);
    second->machine->on_response = network.validators[2]->machine->on_response = silent;
    uint64_t before = signatures_of(first);
    SIM_AWAIT(signatures_of(first) > before, MINUTE);
    sim_run((ORIGIN_LAG_MAX + 5) * CELESTIA_BLOCK_MS);
    SIM_CHECK(machine_logged(network.coordinator->machine, "a failover test failed"), "one member's signature was enough");
    second->machine->on_response = NULL;
    begin_outage();
    SIM_CHECK(coordinator_says("\"route\":\"quorum\""), "the quorum certifies nothing");
    end_outage();
}

/* A follower reads from whichever member has a batch first, and might never ask the one that lies.  NULL restores all links. */
static void leave_follower_with(const struct daemon *member)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        machine_cut(follower->machine, network.daemons[i]->machine, member && network.daemons[i] != member);
}

SCENARIO(bad_quorum_member, 3)
{
    begin(seed, true, 0);
    struct daemon *member = network.validators[seed % 3];
    begin_outage();

    member->machine->on_response = silent;
    both_report(member, "the request timed out");
    log_grows("a silent member");
    heal(member);

    member->machine->on_response = slow;
    both_count(member, "\"took_ms\":", SLOW_MS);
    log_grows("a slow member");
    heal(member);

    member->machine->on_response = lies;
    leave_follower_with(member);
    both_count(member, "\"false_answers\":", 1);
    leave_follower_with(NULL);
    log_grows("a member that lies");
    heal(member);

    member->machine->on_response = hangs_up;
    both_report(member, "the connection broke");
    log_grows("a member that closes connections");
    heal(member);

    SIM_CHECK(coordinator_says("\"route\":\"quorum\""), "batches left the quorum, though two of its members worked");
    for (uint32_t i = 0; i < 3; i++) {
        const struct daemon *d = network.validators[i];
        if (d == member) continue;
        SIM_CHECK(!figure(network.coordinator, d, "\"false_answers\":") && !figure(follower, d, "\"false_answers\":"),
                  "%s is blamed for the responses of another member", d->machine->name);
    }
    end_outage();
}

/* The quorum is gone too, so the log stands still while the store is faulty. */
SCENARIO(bad_emergency_store, 2)
{
    static const struct {
        fault *apply;
        const char *report;
    } cases[] = {{fails, "HTTP status 500"}, {oversized, "exceeds the size limit"}, {silent, "the request timed out"}};
    begin(seed, true, 0);
    struct daemon *store = network.emergency;
    begin_outage();
    daemon_kill(network.validators[0]);
    daemon_kill(network.validators[1]);
    network.validators[2]->machine->on_response = hangs_up;
    SIM_AWAIT(coordinator_says("\"route\":\"emergency\""), 5 * MINUTE);
    log_grows("the loss of the quorum");
    uint64_t coordinator_bytes = process_memory_bytes(network.coordinator->process);
    uint64_t follower_bytes = process_memory_bytes(follower->process);

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        store->machine->on_response = cases[i].apply;
        both_report(store, cases[i].report);
        sim_run(2 * MINUTE);
        heal(store);
        log_grows(cases[i].report);
    }
    store->machine->disk_full = true;
    SIM_AWAIT(has_trouble(network.coordinator, store, "No space left"), MINUTE);
    store->machine->disk_full = false;
    heal(store);
    log_grows("a disk that was full");

    SIM_CHECK(process_memory_bytes(network.coordinator->process) < coordinator_bytes + MEMORY_GROWTH_MAX &&
                  process_memory_bytes(follower->process) < follower_bytes + MEMORY_GROWTH_MAX,
              "the responses of the faulty store were kept in memory");
    end_outage();
}
