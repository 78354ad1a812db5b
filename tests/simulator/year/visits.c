/* visits.c: users come back from time to time to read, delete and upload files and to pay rent.  Every read is compared
 * with what was uploaded.  A call may fail only during an outage; the user then tries again later. */
#include "tests/simulator/year/year.h"

#include "tests/simulator/platform/buckets.h"

#include <stdio.h>

enum { FILES_MAX = 24, REGULARS = 5, SMALL_BYTES = 40000 };

enum file_state { FILE_NONE, FILE_UPLOADING, FILE_STORED, FILE_DELETING };

enum habit {
    HABIT_REGULAR, /* comes every few days */
    HABIT_RARE,    /* stays away for longer than Celestia keeps blocks, and pays in advance */
    HABIT_ONCE     /* uploads for a day and never pays again: the network must delete these files */
};

struct visitor {
    struct user *user;
    enum habit habit;
    struct test_file files[FILES_MAX];
    enum file_state states[FILES_MAX];
    bool has_bucket, has_lease; /* each has its own rent */
    struct process *visit;
    uint64_t due_ms, begun_ms, last_ms;
    uint64_t absence_ms; /* after this visit */
};

static struct visitor visitors[YEAR_USERS];
static uint64_t span, gateway_due_ms;
static struct {
    uint64_t uploads, reads, bucket_reads, deletions, gateway_reads, returns, retries, files_made;
} counts;

/* ---- one visit ---- */

static uint32_t days_to_pay(const struct visitor *v)
{
    return v->habit == HABIT_ONCE ? 1 : (uint32_t)(2 * v->absence_ms / DAY + 30);
}

static void plan_upload(struct visitor *v, uint32_t slot)
{
    struct test_file *f = &v->files[slot];
    *f = (struct test_file){.seed = sim_random(UINT64_MAX), .is_public = sim_chance(40)};
    f->in_bucket = v->habit != HABIT_ONCE && !f->is_public && sim_chance(50);
    f->size = sim_between(1, v->habit == HABIT_REGULAR && sim_chance(10) ? 6000000 : SMALL_BYTES);
    (void)snprintf(f->name, sizeof f->name, "file-%llu", (unsigned long long)counts.files_made++);
    v->states[slot] = FILE_UPLOADING;
    v->has_bucket |= f->in_bucket;
    v->has_lease |= !f->in_bucket;
}

/* Large files do not stay long, because every probe of a node that holds one hashes 256 KiB. */
static void plan_changes(struct visitor *v)
{
    for (uint32_t slot = 0; slot < FILES_MAX; slot++)
        if (v->states[slot] == FILE_STORED && v->files[slot].size > SMALL_BYTES) v->states[slot] = FILE_DELETING;
    for (uint64_t left = v->habit == HABIT_REGULAR && v->last_ms ? sim_between(1, 2) : 4; left; left--) {
        uint32_t slot = (uint32_t)sim_random(v->habit == HABIT_REGULAR && span < 30 * DAY ? 6 : FILES_MAX);
        if (v->states[slot] == FILE_NONE)
            plan_upload(v, slot);
        else if (v->states[slot] == FILE_STORED)
            v->states[slot] = FILE_DELETING;
    }
}

static int tend_file(struct dsdn *client, struct visitor *v, uint32_t slot, struct dsdn_error *error)
{
    struct test_file *f = &v->files[slot];
    enum file_state *state = &v->states[slot];
    int rc = DSDN_OK;
    f->days = days_to_pay(v);
    if (*state == FILE_UPLOADING) {
        if (!(rc = action_put(client, f, error))) *state = FILE_STORED;
        counts.uploads += !rc;
    } else if (*state == FILE_DELETING) {
        rc = action_delete(client, f, error);
        if (rc == DSDN_E_NOT_FOUND && v->begun_ms > v->due_ms + HOUR) rc = DSDN_OK; /* an attempt that timed out did it */
        if (!rc) *state = FILE_NONE;
        counts.deletions += !rc;
    } else if (*state == FILE_STORED && (v->habit != HABIT_REGULAR || sim.now_ms >= span || sim_chance(25))) {
        rc = action_get(client, f, error);
        counts.reads += !rc;
        counts.bucket_reads += !rc && f->in_bucket;
    }
    return rc;
}

static int visit(struct dsdn *client, void *visitor, struct dsdn_error *error)
{
    struct visitor *v = visitor;
    int rc = v->habit == HABIT_ONCE ? dsdn_set_renewal(client, false, error) : DSDN_OK;
    for (uint32_t slot = 0; slot < FILES_MAX && !rc; slot++) rc = tend_file(client, v, slot, error);
    if (rc || v->habit == HABIT_ONCE) return rc;
    if (v->has_bucket) rc = test_bucket_renew(client, days_to_pay(v), error);
    return rc || !v->has_lease ? rc : dsdn_renew_rent(client, NULL, days_to_pay(v), 0, NULL, error);
}

/* ---- the schedule ---- */

static uint64_t next_absence(const struct visitor *v)
{
    if (v->habit == HABIT_REGULAR) return sim_between(DAY, 5 * DAY);
    if (v->habit == HABIT_ONCE) return span;
    return span < 300 * DAY ? sim_between(8 * DAY, 8 * DAY + span / 4) : sim_between(60 * DAY, 150 * DAY);
}

void visits_begin(uint64_t span_ms)
{
    span = span_ms;
    gateway_due_ms = DAY;
    memset(&counts, 0, sizeof counts);
    for (uint32_t i = 0; i < YEAR_USERS; i++)
        visitors[i] = (struct visitor){.user = network.users[i],
                                       .habit = i < REGULARS ? HABIT_REGULAR : i + 1 < YEAR_USERS ? HABIT_RARE : HABIT_ONCE,
                                       .due_ms = sim_between(HOUR, DAY)};
}

static void start_visit(struct visitor *v)
{
    if (v->begun_ms < v->due_ms) { /* not a second attempt */
        v->absence_ms = next_absence(v);
        if (sim.now_ms < span) plan_changes(v);
    }
    v->begun_ms = sim.now_ms;
    v->visit = user_start(v->user, visit, v);
}

static void finish_visit(struct visitor *v)
{
    const struct process_status *status = process_status(v->visit);
    v->visit = NULL;
    if (status->rc) {
        SIM_CHECK(incidents_excuse(NULL, v->begun_ms), "a call of %s failed without an outage: %s", v->user->machine->name,
                  status->error.message);
        counts.retries++;
        return;
    }
    SIM_CHECK(!status->leaked, "the client library leaked %llu bytes", (unsigned long long)status->leaked);
    counts.returns += v->last_ms && v->begun_ms - v->last_ms > celestia.retention_ms;
    v->last_ms = sim.now_ms;
    v->due_ms = sim.now_ms + v->absence_ms;
}

static void read_through_gateway(void)
{
    const struct visitor *v = &visitors[sim_random(YEAR_USERS - 1)];
    char target[80] = "/object/";
    for (uint32_t slot = 0; slot < FILES_MAX && !v->visit; slot++) {
        const struct test_file *f = &v->files[slot];
        uint64_t begun_ms = sim.now_ms;
        if (v->states[slot] != FILE_STORED || !f->is_public || v->last_ms + MINUTE > sim.now_ms) continue;
        dsdn_hex_encode(f->object, 32, target + strlen("/object/"));
        struct response r = http_get(v->user->machine, network.gateway, target);
        if (r.status != 200 && incidents_excuse(network.gateway->machine, begun_ms)) return;
        SIM_CHECK(r.status == 200, "the gateway responded %ld to %s: %.200s", r.status, f->name, r.body);
        SIM_CHECK(r.len == f->size && test_file_matches(f, 0, (const uint8_t *)r.body, r.len), "the gateway sent other bytes");
        counts.gateway_reads++;
    }
}

void visits_step(void)
{
    for (struct visitor *v = visitors; v < visitors + YEAR_USERS; v++) {
        if (v->visit && !process_status(v->visit)->running) finish_visit(v);
        if (!v->visit && sim.now_ms >= v->due_ms && sim.now_ms > v->begun_ms + HOUR) start_visit(v);
    }
    if (sim.now_ms < gateway_due_ms) return;
    read_through_gateway();
    gateway_due_ms = sim.now_ms + sim_random(DAY);
}

bool visits_open(void)
{
    for (const struct visitor *v = visitors; v < visitors + YEAR_USERS; v++)
        if (v->visit && process_status(v->visit)->running) return true;
    return false;
}

/* ---- the verdict ---- */

static int check_replicas(struct dsdn *client, void *visitor, struct dsdn_error *error)
{
    struct visitor *v = visitor;
    int rc = DSDN_OK;
    for (uint32_t slot = 0; slot < FILES_MAX && !rc; slot++)
        if (v->states[slot] == FILE_STORED && !v->files[slot].in_bucket)
            rc = action_verify(client, &v->files[slot], error);
    return rc;
}

static int check_expired(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    struct dsdn_rent_info rent = {.struct_size = sizeof rent};
    (void)unused;
    int rc = dsdn_get_rent(client, NULL, &rent, error);
    SIM_CHECK(rc || (rent.expired_cnt && !rent.bytes), "unpaid files are still stored: %llu bytes", (unsigned long long)rent.bytes);
    return rc;
}

void visits_end(void)
{
    sim_run(2 * HOUR);
    for (struct visitor *v = visitors; v < visitors + YEAR_USERS; v++) {
        if (v->habit == HABIT_ONCE) {
            USER_DOES(v->user, check_expired, NULL);
            continue;
        }
        if (v->visit) finish_visit(v);
        v->begun_ms = sim.now_ms;
        USER_DOES(v->user, visit, v);
        USER_DOES(v->user, check_replicas, v);
    }
    SIM_CHECK(counts.returns && counts.deletions && counts.gateway_reads && counts.bucket_reads,
              "the users did too little");
    printf("%6llu  uploads, %llu deletions, %llu reads (%llu from buckets), %llu reads through the gateway\n"
           "%6llu  returns after more than seven days, %llu visits repeated because of an outage\n",
           (unsigned long long)counts.uploads, (unsigned long long)counts.deletions,
           (unsigned long long)counts.reads, (unsigned long long)counts.bucket_reads,
           (unsigned long long)counts.gateway_reads, (unsigned long long)counts.returns,
           (unsigned long long)counts.retries);
}
