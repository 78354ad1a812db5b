/* traffic.c: what users do during the faults, and what they are owed afterwards.
 *
 * Each transfer goes to a new account, whose balance therefore shows how often it was applied. */
#include "tests/simulator/faults/world.h"

#include "net/http.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"
#include "roles/storage/queries.h"
#include "tests/simulator/platform/private.h"

enum { REQUEST_MS = 5000, DIRECT_PERCENT = 12, COPIES = 3, BODY_CAP = 400 };

static uint64_t next_ms, direct_height;

long traffic_exchange(const struct daemon *to, const char *target, struct dsdn_view body, char *text, size_t cap)
{
    char url[100];
    struct dsdn_http *http;
    struct dsdn_http_call *call;
    struct dsdn_http_answer answer;
    (void)snprintf(url, sizeof url, "%s%s", to->url, target);
    MUST(dsdn_http_new(1, &http, &failure));
    const struct dsdn_http_request request = {.url = url, .body = body, .binary = true, .get = !body.len, .timeout_ms = REQUEST_MS};
    MUST(dsdn_http_start(http, &request, &call, &failure));
    while (!dsdn_http_done(call, &answer)) MUST(dsdn_http_run(http, REQUEST_MS, &failure));
    long status = answer.end == DSDN_HTTP_ANSWERED ? answer.status : 0;
    (void)snprintf(text, cap, "%.*s", status ? (int)answer.body.len : 0, status ? (const char *)answer.body.bytes : "");
    dsdn_http_end_call(http, call);
    dsdn_http_free(http);
    return status;
}

/* ---- transfers ---- */

struct transfer *traffic_new_transfer(void)
{
    SIM_CHECK(world->transfer_cnt < TRANSFERS_MAX, "too many transfers");
    struct transfer *t = &world->transfers[world->transfer_cnt++];
    memset(t->recipient, 0x77, 32);
    dsdn_store32(t->recipient, world->transfer_cnt);
    return t;
}

static struct transfer *build_transfer(uint32_t user, uint8_t kind)
{
    struct transfer *t = traffic_new_transfer();
    dsdn_batch_builder_reset(builder);
    forge_transaction(&network.users[user]->key, kind, ++world->nonces[user], dsdn_EVENT_transfer,
                      &(struct dsdn_ev_transfer){.to = t->recipient, .amount = {0, TRANSFER_UNITS}, .max_fee = {0, TOKEN}});
    return t;
}

struct offering {
    struct transfer *transfer;
    size_t len;
    uint8_t bytes[BODY_CAP];
};

static int submit(void *offer, struct dsdn_error *error)
{
    struct offering s = *(struct offering *)offer;
    const struct daemon *to = s.transfer->by;
    char text[8];
    (void)error;
    free(offer);
    uint64_t lock_lost_height = subject_of(to->machine)->lock_lost_height;
    if (traffic_exchange(to, "/bundles", (struct dsdn_view){s.bytes, s.len}, text, sizeof text) != 202) return DSDN_OK;
    SIM_CHECK(to != world->successor || world->takeover, "a coordinator that is not the sequencer accepted a transaction");
    s.transfer->acknowledged = lock_lost_height == subject_of(to->machine)->lock_lost_height;
    return DSDN_OK;
}

void traffic_submit(uint32_t user, struct daemon *to)
{
    struct offering s = {.transfer = build_transfer(user, DSDN_BUNDLE_POOL)};
    struct dsdn_view body = forge_body();
    s.transfer->by = to;
    memcpy(s.bytes, body.bytes, s.len = body.len);
    process_start(network.users[user]->machine, submit, sim_duplicate(&s, sizeof s));
}

/* An author keeps to one coordinator, so that a transfer which waits there is not overtaken until its nonce is too old. */
void traffic_submit_anywhere(void)
{
    uint32_t i = (uint32_t)sim_random(world->plan.hosts ? SPARE + 1 : POOL_USERS);
    if (world->plan.hosts)
        traffic_submit(USER_OF_HOST + i, network.members[i]);
    else
        traffic_submit(USER_POOL + i, world->plan.committee ? network.members[i % world->plan.committee] : world->sequencer);
}

/* A batch takes only four transactions of one author and height, so there is one for each block. */
void traffic_post_direct(void)
{
    direct_height = celestia.height;
    build_transfer(USER_DIRECT, DSDN_BUNDLE_DIRECT)->acknowledged = true;
    forge_post_direct();
}

/* ---- files ---- */

static bool uploading(void)
{
    return world->upload_cnt && process_status(world->uploads[world->upload_cnt - 1].process)->running;
}

static int put(struct dsdn *client, void *upload, struct dsdn_error *error)
{
    struct upload *u = upload;
    int rc = action_put(client, &u->file, error);
    u->took_ms = sim.now_ms - u->begun_ms;
    return rc;
}

static void upload(bool in_bucket)
{
    struct upload *u = &world->uploads[world->upload_cnt++];
    u->file = (struct test_file){.seed = world->upload_cnt,
                                 .size = sim_between(20000, 60000),
                                 .copies = COPIES,
                                 .in_bucket = in_bucket};
    (void)snprintf(u->file.name, sizeof u->file.name, "file-%u", world->upload_cnt);
    u->begun_ms = sim.now_ms;
    u->process = user_start(network.users[USER_FILES], put, u);
}

static bool can_upload(void)
{
    if (dsdn_protocol_is_outdated(dsdn_head(observer_state())->version)) return false;
    return world->plan.nodes >= COPIES && world->upload_cnt < UPLOADS_MAX && !uploading();
}

/* The first upload shows the usual time.  The others wait for the faults, and most go to a bucket. */
static void upload_at_random(void)
{
    if (!can_upload()) return;
    if (!world->upload_cnt)
        upload(false);
    else if (world->disturbed && sim_chance(5))
        upload(sim_chance(60));
}

bool traffic_timed_upload(struct attempt *a)
{
    if (world->disturbed) return true;
    if (!a->stage) {
        if (!world->upload_cnt || !can_upload()) return false;
        upload(false);
        a->stage++;
    }
    const struct upload *u = &world->uploads[world->upload_cnt - 1];
    uint64_t usual_ms = world->uploads[0].took_ms,
             took_ms = uploading() ? sim.now_ms - u->begun_ms : u->took_ms;
    SIM_CHECK(took_ms <= usual_ms + 5 * CELESTIA_BLOCK_MS,
              "a sick node holds up an upload, which usually takes %llu ms", (unsigned long long)usual_ms);
    if (uploading()) return false;
    SIM_CHECK(!process_status(u->process)->rc, "an upload fails because a node is sick");
    sim_note("the upload took %llu ms, and the first one %llu", (unsigned long long)took_ms,
             (unsigned long long)usual_ms);
    OCCURRED(timed_upload);
    return true;
}

/* A rollback may undo an upload that was reported as done, if a key was misused. */
static bool is_promised(const struct upload *u)
{
    uint32_t object = dsdn_query_object(observer_state(), network.users[USER_FILES]->key.public_key, u->file.object);
    return !process_status(u->process)->rc && (!world->misused || object != DSDN_NO_ROW);
}

static bool is_replicated(const struct dsdn_state *s, const struct upload *u)
{
    uint32_t object = dsdn_query_object(s, network.users[USER_FILES]->key.public_key, u->file.object);
    for (uint32_t i = 0; object != DSDN_NO_ROW && i < dsdn_object_at(s, object)->chunk_count; i++) {
        uint32_t chunk = dsdn_query_chunk(s, object, i);
        if (chunk == DSDN_NO_ROW || dsdn_chunk_at(s, chunk)->live_cnt < COPIES) return false;
    }
    return object != DSDN_NO_ROW;
}

/* ---- reading ---- */

/* No response that depends on the state may come from an older one than the coordinator had shown before the request. */
static void read_state(const struct daemon *d, const char *target)
{
    static char text[8192];
    const struct subject *s = subject_of(d->machine);
    uint64_t shown = s->shown, retractions = s->retractions;
    if (traffic_exchange(d, target, (struct dsdn_view){NULL, 0}, text, sizeof text) != 200 || strstr(text, "\"pending\":null")) return;
    const char *next = strstr(text, "\"audit\":{\"next\":");
    SIM_CHECK(next, "%s has no audit member: %s", target, text);
    uint64_t batches = strtoull(next + strlen("\"audit\":{\"next\":"), NULL, 10);
    if (batches >= shown) return;
    sim_run(SECOND); /* its next tick may find a valid reason */
    SIM_CHECK(s->retractions != retractions, "%s answered %s as of batch %llu, after it had shown batch %llu", d->machine->name, target,
              (unsigned long long)batches, (unsigned long long)shown);
}

/* Polls most often while the coordinator is starting. */
static int reader(void *unused, struct dsdn_error *error)
{
    (void)unused, (void)error;
    for (uint64_t read_ms = 0; !world->quiet; sim_run(100)) {
        const struct host *host = daemon_host(world->sequencer);
        if (!host || (host->has_state && sim.now_ms < read_ms + 20 * SECOND)) continue;
        read_ms = sim.now_ms;
        read_state(world->sequencer, sim_chance(50) ? "/nodes" : "/fallback/status");
    }
    return DSDN_OK;
}

/* ---- the interface ---- */

void traffic_begin(void)
{
    next_ms = direct_height = 0;
    process_start(network.operator->machine, reader, NULL);
}

void traffic_step(void)
{
    if (!world->quiet && world->plan.hosts) light_user_step();
    if (world->quiet || sim.now_ms < next_ms) return;
    next_ms = sim.now_ms + sim_between(SECOND / 2, world->plan.mainnet && !plan_lasting(&world->plan) ? 50 * SECOND : 9 * SECOND);
    upload_at_random();
    if (world->successor && world->successor != world->sequencer && daemon_running(world->successor))
        traffic_submit(USER_STRAY, world->successor);
    if (direct_height != celestia.height && sim_chance(DIRECT_PERCENT)) {
        traffic_post_direct();
        return;
    }
    traffic_submit_anywhere();
}

uint64_t traffic_received(const struct dsdn_state *s, const struct transfer *t)
{
    uint32_t row = dsdn_account_find(s, t->recipient);
    return row == DSDN_NO_ROW ? 0 : dsdn_account_at(s, row)->balance;
}

const char *traffic_owed(const struct dsdn_state *s)
{
    static char text[100];
    for (const struct transfer *t = world->transfers; t < world->transfers + world->transfer_cnt; t++) {
        if (!t->acknowledged || traffic_received(s, t)) continue;
        (void)snprintf(text, sizeof text, "transfer %u, accepted by %s, is not applied", dsdn_load32(t->recipient),
                       t->by ? t->by->machine->name : "Celestia or a peer");
        return text;
    }
    if (light_user_is_busy()) return "a light client neither succeeds nor fails";
    if (uploading()) return "an upload neither succeeds nor fails";
    for (const struct upload *u = world->uploads; u < world->uploads + world->upload_cnt; u++)
        if (!world->misused && is_promised(u) && !u->file.in_bucket && !is_replicated(s, u))
            return "a file lacks replicas";
    return NULL;
}

/* The copies that the log shows must also be on the disks. */
static void check_file(struct upload *u)
{
    struct user *owner = network.users[USER_FILES];
    if (!u->file.in_bucket && !is_replicated(observer_state(), u)) return;
    USER_DOES(owner, action_get, &u->file);
    if (u->file.in_bucket)
        OCCURRED(bucket);
    else
        for (uint64_t begun_ms = sim.now_ms; user_run(owner, action_verify, &u->file, NULL);
             world_run(MINUTE))
            SIM_CHECK(sim.now_ms - begun_ms < 10 * MINUTE, "a node lacks its copy of %s", u->file.name);
}

void traffic_check(void)
{
    for (const struct transfer *t = world->transfers; t < world->transfers + world->transfer_cnt; t++) {
        uint64_t units = traffic_received(observer_state(), t);
        SIM_CHECK(units == TRANSFER_UNITS || (!units && !t->acknowledged), "transfer %u was applied %llu times", dsdn_load32(t->recipient),
                  (unsigned long long)(units / TRANSFER_UNITS));
    }
    for (struct upload *u = world->uploads; u < world->uploads + world->upload_cnt; u++)
        if (is_promised(u)) check_file(u);
}
