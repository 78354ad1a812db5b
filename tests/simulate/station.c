#include "tests/simulate/world.h"

#include "roles/dsdn.h"

enum { LOOK_MS = 1000, QUIET_MS = 6000, UPGRADE_MS = 20000 };

const char *station_path(const struct station *st, const char *name)
{
    static char path[256];
    snprintf(path, sizeof path, "%s/%s", disk_root(st->disk), name);
    return path;
}

bool alive_at(const struct station *st, int rc, const char *call)
{
    if (disk_stopped(st->disk)) return false;
    if (rc == DSDN_E_UPGRADE_REQUIRED && st->old) return false;
    need_at(rc, call);
    return true;
}

/* ---- starting and stopping ---- */

static bool publishes(const struct station *st)
{
    return st->number == AUTHORITY || st->number == TWIN || st->number == HEIR;
}

static bool open_signing(struct station *st, bool *fresh)
{
    struct dsdn_signer_options signer = {
        .io = disk_io(st->disk), .genesis = world->genesis.hash, .key = st->key, .witness = !publishes(st)};
    struct dsdn_signer_report report;
    if (!alive(st, dsdn_shelf_open(disk_io(st->disk), station_path(st, "certificates"), world->genesis.hash,
                                   &st->shelf, &error)))
        return false;
    signer.path = station_path(st, "signed");
    if (!alive(st, dsdn_signer_open(&signer, &st->signer, &report, &error))) return false;
    *fresh = report.fresh;
    return true;
}

/* The program before protocol version 2. */
const struct dsdn_catalogue *station_program(const struct station *st)
{
    static const uint64_t versions[] = {DSDN_PROTOCOL(1, 0, 0), 0};
    static struct dsdn_catalogue old;
    old = dsdn_catalogue;
    old.version = versions[0];
    old.versions = versions;
    return st->old ? &old : &dsdn_catalogue;
}

/* For whoever reads the trace: events that did not count. */
static void tell_refused(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    (void)self, (void)e;
    for (uint32_t i = 0; world->sim->print && i < p->op_cnt; i++) {
        dsdn_outcome said = p->outcomes[i];
        if (DSDN_OUTCOME_NUMBER(said) == DSDN_OUTCOME_OK) continue;
        fprintf(stderr, "%8" PRIu64 " ms  refused: %s %s %s\n", world->sim->now_ms,
                dsdn_event_table.events[p->ops[i].event].name, dsdn_outcome_name(DSDN_OUTCOME_NUMBER(said)),
                DSDN_OUTCOME_CODE(said) ? dsdn_code_name(&dsdn_catalogue, DSDN_OUTCOME_CODE(said)) : "");
    }
}

/* All operators agree. */
static bool heir(void *self, uint8_t key[32])
{
    (void)self;
    memcpy(key, world->heir.public_key, 32);
    return true;
}

static bool open_all(struct station *st)
{
    bool fresh = false;
    char dir[256];
    snprintf(dir, sizeof dir, "%s", station_path(st, "log"));
    struct dsdn_follow_options follow = {.catalogue = station_program(st),
                                         .dir = dir,
                                         .genesis = {world->genesis.bytes, world->genesis.len},
                                         .io = disk_io(st->disk),
                                         .keep_direct = publishes(st) || st->number == OBSERVER,
                                         .checkpoint_every = 16,
                                         .applied = st->number == world->seat ? tell_refused : NULL,
                                         .no_index = true};
    int rc = dsdn_follow_open(&follow, &st->follow, NULL, &error);
    if (rc == DSDN_E_UPGRADE_REQUIRED && st->old) {
        st->old = false;
        return open_all(st);
    }
    if (!alive(st, rc) || (st->key && st->number < OTHERS && !open_signing(st, &fresh))) return false;
    if (st->layers && !alive(st, fallback_open(&st->fallback, &st->router, "quorum emergency", world->genesis.hash,
                                               st->follow, st->shelf, &error)))
        return false;
    if (publishes(st)) return authority_start(st, fresh);
    if (st->key && st->number >= OTHERS) keeper_start(st);
    if (!st->key || st->number >= OTHERS) return true;
    struct dsdn_witness_options witness = {.catalogue = station_program(st),
                                           .genesis = world->genesis.hash,
                                           .follow = st->follow,
                                           .shelf = st->shelf,
                                           .signer = st->signer,
                                           .key = st->key,
                                           .heir = heir};
    st->witness = dsdn_witness_new(&witness);
    return true;
}

static void again(void *self)
{
    station_start(self);
}

/* The process is dead by now: whatever it would still write fails. */
static void bury(struct station *st)
{
    struct sim *s = world->sim;
    struct dsdn_publisher_status publisher = {.flight = 0};
    if (st->publisher) dsdn_publisher_status(st->publisher, &publisher);
    seen->cases[CASE_sign_and_post] += publisher.flight > publisher.posted;
    sim_kill(s, st->number);
    SAW(killed);
    if (st->power) {
        uint64_t random = sim_random(s) | 1;
        disk_lose(st->disk, (enum disk_loss)sim_below(s, DISK_LOSSES), &random);
        SAW(lost_power);
    }
    if (st->down_ms != UINT64_MAX) sim_at(s, s->now_ms + st->down_ms, (sim_action){again, st});
}

static void on_start(void *self, struct sim *s, uint32_t number)
{
    struct station *st = self;
    if (st->absent) return;
    world->at_work = st;
    disk_start(st->disk);
    st->newest = 0;
    st->worked_ms = clock_ticks();
    if (!open_all(st)) fail("station %u does not start", number);
    struct dsdn_follow_status log;
    dsdn_follow_status(st->follow, &log);
    if (log.settled < st->kept)
        fail("batch %" PRIu64 " was settled on disk, and is not any more", st->kept - 1);
    st->settled = log.settled; /* what was not synced is found out again */
    sim_wake(s, number, s->now_ms + 1 + sim_below(s, LOOK_MS));
}

static void on_stop(void *self, struct sim *s, uint32_t number)
{
    struct station *st = self;
    (void)s, (void)number;
    world->at_work = st;
    disk_stop(st->disk, 0);
    fallback_close(&st->fallback);
    authority_stop(st);
    keeper_stop(st);
    dsdn_witness_free(st->witness);
    dsdn_signer_close(st->signer);
    dsdn_shelf_close(st->shelf);
    dsdn_follow_close(st->follow);
    st->witness = NULL, st->signer = NULL, st->shelf = NULL, st->follow = NULL;
}

void station_kill(struct station *st, uint64_t operations, bool power, uint64_t down_ms)
{
    if (!st->follow || disk_stopped(st->disk)) return;
    st->power = power;
    st->down_ms = down_ms;
    disk_stop(st->disk, operations);
    if (!operations) bury(st);
}

static void upgraded(void *self)
{
    struct station *st = self;
    if (!st->old) return;
    st->old = false;
    seen->cases[CASE_two_binaries]++;
    station_kill(st, 0, false, 1000);
}

void station_upgrade(struct station *st)
{
    sim_at(world->sim, world->sim->now_ms + UPGRADE_MS, (sim_action){upgraded, st});
}

void station_start(struct station *st)
{
    if (!st->follow && !st->absent) sim_start(world->sim, st->number);
}

void station_enter(struct station *st)
{
    st->absent = false;
    sim_kill(world->sim, st->number); /* up and absent until now */
    sim_start(world->sim, st->number);
}

void station_leave(struct station *st)
{
    if (st->follow) sim_kill(world->sim, st->number);
    st->absent = true;
}

void station_soon(const struct station *st, uint64_t ms)
{
    struct sim *s = world->sim;
    if (st->follow && ms < s->hosts[st->number].wake_ms) sim_wake(s, st->number, ms);
}

/* ---- going round ---- */

void station_listen(struct station *st)
{
    struct dsdn_follow_event e;
    while (dsdn_follow_event(st->follow, &e)) {
        st->unsynced = true;
        if (st->witness && e.kind == DSDN_FOLLOW_APPLIED) dsdn_witness_applied(st->witness, e.sequence, e.hash);
        check_event(st, &e);
    }
}

static bool read_primary(struct station *st)
{
    uint64_t newest = primary_read(st), want;
    while ((want = dsdn_follow_want(st->follow)) <= newest) {
        const struct dsdn_da_height *h = &primary_block(want)->header;
        if (!alive(st, dsdn_follow_height(st->follow, h, &error))) return false;
        for (uint32_t i = 0; st->publisher && i < h->blob_cnt; i++)
            if (h->blobs[i].bytes)
                dsdn_signer_saw(st->signer, st->follow, h->blobs[i].bytes, h->blobs[i].len, want, h->time_ms, LAG);
        for (uint32_t i = 0; st->witness && i < h->blob_cnt; i++)
            if (h->blobs[i].bytes) dsdn_witness_saw(st->witness, h->blobs[i].bytes, h->blobs[i].len);
        if (want > st->newest) st->newest = want, st->worked_ms = clock_ticks();
        st->unsynced = true;
        station_listen(st);
    }
    return true;
}

/* As services/host/follower.c goes round, and the programs around it. */
static void turn(struct station *st)
{
    bool away = clock_ticks() - st->worked_ms > AWAY_MS;
    if (!read_primary(st)) return;
    if (st->publisher) {
        authority_turn(st);
    } else if (st->layers) {
        if (!alive(st, fallback_resume(&st->fallback, &error)) ||
            !alive(st, fallback_turn(&st->fallback, away, &error)))
            return;
        station_listen(st);
    }
    if (st->witness && (away ? fallback_current(&st->fallback) : st->newest == primary_read(st)))
        dsdn_witness_current(st->witness);
    if (st->witness && !alive(st, dsdn_witness_turn(st->witness, clock_time(), away, &error))) return;
    if (st->unsynced && alive(st, dsdn_follow_sync(st->follow, &error))) {
        st->unsynced = false;
        st->kept = st->settled;
    }
    if (st->keeper && !away) keeper_turn(st);
    seen->things[SEEN_certified] += st->fallback.certified;
    seen->things[SEEN_read] += st->fallback.read;
    st->fallback.certified = st->fallback.read = 0;
    station_soon(st, world->sim->now_ms +
                         (st->publisher || away ? LOOK_MS / 2 + sim_below(world->sim, LOOK_MS) : QUIET_MS));
}

/* After each step: what must hold, and whether it was the last one. */
static void step_ends(struct station *st)
{
    if (disk_stopped(st->disk))
        bury(st);
    else
        check_station(st);
}

static void on_wake(void *self, struct sim *s, uint32_t number)
{
    struct station *st = self;
    (void)s, (void)number;
    world->at_work = st;
    turn(st);
    step_ends(st);
}

static void answer(struct station *st, uint32_t from, struct letter letter, const uint8_t *frame, size_t len)
{
    if (!alive(st, dsdn_witness_answer(st->witness, from, frame, len, clock_time(), &st->answer, &error))) return;
    station_listen(st);
    enum dsdn_witness_answer said = st->answer.bytes[5];
    seen->things[SEEN_waits] += said == DSDN_ANSWER_WAITS;
    seen->things[SEEN_refused] += said == DSDN_ANSWER_REFUSED;
    if (said == DSDN_ANSWER_SIGNED) check_vouch(st, frame, len);
    if (st->lies) {
        st->answer.bytes[8 + sim_below(world->sim, (uint32_t)st->answer.len - 8)] ^= 1;
        SAW(lied);
    }
    letter.answer = 1;
    letter_send(st, from, letter, (struct dsdn_view){st->answer.bytes, st->answer.len},
                (struct dsdn_view){NULL, 0});
}

static void on_message(void *self, struct sim *s, uint32_t number, uint32_t from, const uint8_t *bytes,
                       size_t len)
{
    struct station *st = self;
    struct letter letter;
    (void)number;
    if (len < sizeof letter || !st->follow) return;
    world->at_work = st;
    memcpy(&letter, bytes, sizeof letter);
    bytes += sizeof letter;
    len -= sizeof letter;
    if (letter.answer) {
        for (uint32_t i = DSDN_DA_QUORUM; i <= st->fallback.cnt; i++)
            if (layer_answered(dsdn_fallback_members(st->router.layers[i]), &letter, bytes, len))
                station_soon(st, s->now_ms + 10);
    } else if (st->witness) {
        answer(st, from, letter, bytes, len);
        step_ends(st);
    }
}

const struct sim_host_ops station_ops = {on_start, on_stop, on_message, on_wake};
