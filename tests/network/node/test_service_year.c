/* link: --wrap=open --wrap=follower_state --wrap=follower_address --wrap=clock_ticks --wrap=clock_time
 * --wrap=remote_calls --wrap=statvfs --wrap=follower_behind --wrap=instance_restored */
/* A service runs for a year without its owner, while its nodes die one after another.  The nodes, their
 * guests and the reducers are real, and the storage network is in memory.  The nodes are stepped only while
 * something happens to them, and the days between pass in the log alone. */
#include "tests/support/rent_util.h"
#include "tests/support/skip.h"

#include "net/link/identity.h"
#include "products/compute/node/image_task.h"
#include "products/compute/node/service_changes.h"
#include "products/compute/node/service_instance.h"
#include "products/storage/buckets/seal.h"
#include "products/compute/runtimes/vm/identity.h"
#include "products/compute/service/places.h"
#include "products/compute/service/snapshots.h"
#include "tests/support/fail_call.h"
#include "tests/support/fake_remote.h"
#include "tests/support/logged_lines.h"
#include "tests/support/running_clock.h"
#include "tests/support/scale.h"
#include "tests/support/scratch.h"

#include <sys/statvfs.h>

enum { OWNER = BOB, MACHINES = 7, SLOT_MB = 128, HOURLY = TOKEN / 100, LIMIT = 900 * 2 * HOURLY };
enum { WINDOW_MS = 900000, DAY_WINDOWS = 96, AWAIT_MS = 120000, STEP_MS = 100 };

static struct chain chain;
static struct machine {
    bool lives;
    struct node_service node;
    struct node_options options;
    struct path dir;
    struct identity *identity;
    struct listener *listener;
} machines[MACHINES];
static struct {
    uint64_t ticks, generation;
    struct fake_net *net;
    struct dsdn_layer layer;
    struct service_listing listing; /* as the owner has left it for gateways */
    struct service_body settings;   /* of the next deployment */
    uint8_t seed[32];
    uint32_t offers, old_starts;
    bool has_old_guests;
} t;

/* The guest of an old machine ends its restore without a word about its disk. */
INSTEAD(int, instance_restored, (struct instance * i, struct dsdn_view reply, struct dsdn_error *why))
{
    t.old_starts += t.has_old_guests;
    return __real_instance_restored(i, t.has_old_guests ? (struct dsdn_view){reply.bytes, 0} : reply, why);
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(bool, follower_behind, (const struct follower *f))
{
    return (void)f, false;
}

INSTEAD(bool, follower_address, (const struct follower *f, const uint8_t node[32], char *out, size_t cap))
{
    char text[IP_TEXT_CAP];
    for (const struct machine *m = machines; m < machines + MACHINES; m++) {
        if (!m->lives || !dsdn_equal32(m->node.key.public_key, node)) continue;
        const struct ip_port address = listener_address(m->listener);
        return snprintf(out, cap, "%s", ip_format(&address, text)) > 0;
    }
    return (void)f, false;
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return t.ticks;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return chain.time_ms + t.ticks;
}

INSTEAD(const struct bucket_remote *, remote_calls, (const struct remote *remote))
{
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, t.seed);
    return (void)remote, &fake_join(t.net, key.public_key)->remote;
}

INSTEAD(int, statvfs, (const char *path, struct statvfs *about))
{
    *about = (struct statvfs){.f_bavail = 1 << 30, .f_frsize = 512};
    return (void)path, 0;
}

/* ---- machines ---- */

static int person_of(const struct machine *m)
{
    return NODE_0 + (int)(m - machines);
}

/* It has only the superblock of EROFS. */
static void cache_layer(const struct machine *m)
{
    static const uint8_t bytes[DSDN_LAYER_BLOCK] = {[1024] = 0xe2, 0xe1, 0xf5, 0xe0, [1036] = 12};
    char hex[65], name[100];
    t.layer.size = sizeof bytes;
    dsdn_sha256(bytes, sizeof bytes, t.layer.hash);
    dsdn_hex_encode(t.layer.hash, 32, hex);
    (void)snprintf(name, sizeof name, "layers/%s.%zu.0", hex, sizeof bytes);
    assert_int_equal(mkdir(sub(&m->dir, "layers").text, 0700), 0);
    spew(sub(&m->dir, name).text, bytes, sizeof bytes);
}

/* The self-test looks for fsck.erofs, and does not run it. */
/* The process that starts a guest is this program again, and learns of it through its PATH. */
static bool lacks_fuse;
#define WITHOUT_FUSE ":/without-fuse"

static void boot(struct machine *m)
{
    struct node_service *p = &m->node;
    uv_loop_t *loop = &p->host.loop.uv;
    m->dir = scratch_make();
    cache_layer(m);
    assert_false(symlink("/bin/false", sub(&m->dir, "fsck.erofs").text) ||
                 setenv("PATH", lacks_fuse ? sub(&m->dir, WITHOUT_FUSE).text : m->dir.text, 1));
    m->options =
        (struct node_options){.host.data = m->dir.text, .computes = 1, .compute_mb = SLOT_MB, .images = true};
    *p = (struct node_service){.options = &m->options,
                               .key = chain.keys[person_of(m)],
                               .host = {.has_state = true,
                                        .phase = HOST_LIVE,
                                        .options = &m->options.host,
                                        .lines = logged_lines(),
                                        .follower.genesis = chain.log.genesis}};
    p->host.follower.genesis.event.chain_profile = DSDN_PROFILE_DEVNET;
    assert_false(uv_loop_init(loop) || uv_async_init(loop, &p->host.loop.wake, NULL));
    p->node = dsdn_node_new(&(struct dsdn_node_options){.key = &p->key, .genesis = chain.log.genesis.hash});
    assert_int_equal(identity_new(&p->key, IDENTITY_NO_EXPIRY, &m->identity, NULL), 0);
    p->host.identity = m->identity;
    const struct listener_options listening = {
        .loop = loop, .address = "127.0.0.1:0", .identity = m->identity};
    assert_int_equal(listener_open(&listening, &m->listener, NULL), 0);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){0}, &p->carrier, NULL), 0);
    assert_false(dsdn_carry_serve(p->carrier, m->listener, NULL) || compute_open(p, NULL) ||
                 hosting_open(p, NULL));
    for (images_step(p); images_status(p, NULL) == DSDN_E_AGAIN; images_step(p)) {
        uv_run(loop, UV_RUN_NOWAIT);
        usleep(1000);
    }
    m->lives = true;
}

/* Its disk goes with it. */
static void destroy(struct machine *m)
{
    struct node_service *p = &m->node;
    hosting_close(p);
    compute_close(p);
    dsdn_carry_free(p->carrier);
    listener_close(m->listener);
    uv_close((uv_handle_t *)&p->host.loop.wake, NULL);
    uv_run(&p->host.loop.uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&p->host.loop.uv), 0);
    identity_free(m->identity);
    dsdn_node_free(p->node);
    free(p->computer);
    scratch_remove(&m->dir);
    m->lives = false;
}

static struct hosted *service_on(const struct machine *m)
{
    return m->lives ? TAILQ_FIRST(&m->node.hosting->services) : NULL;
}

static struct service_status status_of(const struct machine *m)
{
    struct service_status s = {.running = 0};
    if (service_on(m)) hosted_status(service_on(m), &s);
    return s;
}

static struct machine *find(enum service_role role)
{
    struct machine *found = NULL;
    for (struct machine *m = machines; m < machines + MACHINES; m++) {
        if (!service_on(m) || service_on(m)->decision.role != role) continue;
        assert_true(role != SERVICE_SERVING || !found);
        found = m;
    }
    return found;
}

#define AWAIT(condition)                                                                                     \
    for (uint64_t begun_ms = running_ms(); !(condition);) step(begun_ms, #condition)

/* The clock stands still while a node waits for a guest. */
static void step(uint64_t begun_ms, const char *awaited)
{
    bool waits = false;
    if (running_ms() - begun_ms > AWAIT_MS) fail_msg("not %s\n%s", awaited, logged_text);
    fake_turn(t.net);
    for (struct machine *m = machines; m < machines + MACHINES; m++) {
        if (!m->lives) continue;
        images_step(&m->node);
        m->node.hosting->woken = true;
        hosting_step(&m->node);
        uv_run(&m->node.host.loop.uv, UV_RUN_NOWAIT);
        const struct hosted *h = service_on(m);
        const struct instance *i = !h ? NULL : h->rehearsal ? h->rehearsal : h->instance;
        waits |= i && (!i->listening_ms || i->save || i->checks.stream);
    }
    if (!waits) t.ticks += STEP_MS;
    usleep(1000);
}

static bool has_printed(const struct machine *m, const char *text)
{
    const struct dsdn_view log = service_output_peek(&service_on(m)->output, &(uint64_t){0});
    return log.len && memmem(log.bytes, log.len, text, strlen(text));
}

/* ---- the log ---- */

static void offer(struct machine *m, uint64_t price)
{
    uint8_t id[32];
    made_key(++t.offers, id);
    const struct dsdn_ev_offer_posted e = {.id = id,
                                           .programs = 1,
                                           .images = 1,
                                           .slots = 1,
                                           .hours = 720,
                                           .price = {0, price},
                                           .expiry = chain.time_ms + 3 * WINDOW_MS};
    gives(OK, chain_event(&chain, person_of(m), dsdn_EVENT_offer_posted, &e));
}

static uint32_t paid_nodes(void)
{
    struct service_listing now = t.listing;
    uint32_t cnt = 0;
    service_listing_follow(chain_state(&chain), &now);
    for (uint32_t i = 0; i < now.place_cnt; i++)
        for (const struct machine *m = machines; m < machines + MACHINES; m++)
            cnt += m->lives && dsdn_equal32(m->node.key.public_key, now.places[i].node) &&
                   dsdn_contract_running(chain_state(&chain), now.places[i].contract);
    return cnt;
}

static void pass_window(void)
{
    static const uint8_t zero[32];
    for (const struct machine *m = machines; m < machines + MACHINES; m++)
        if (m->lives && dsdn_book_awaits_heartbeat(chain_state(&chain), m->node.key.public_key,
                                                   dsdn_clock_latest(chain_state(&chain))))
            chain_add(&chain, person_of(m), dsdn_EVENT_node_heartbeat,
                      &(struct dsdn_ev_node_heartbeat){m->node.key.public_key, 0, zero});
    chain_apply(&chain);
    chain_at(&chain, chain.time_ms + WINDOW_MS);
}

static void pass_days(uint32_t days)
{
    for (uint32_t window = 0; window < days * DAY_WINDOWS; window++) {
        pass_window();
        assert_int_equal(paid_nodes(), 2);
    }
    t.net->time_ms += days * DSDN_DAY_MS;
}

static void open_chain(void)
{
    rent_open(&chain, (struct chain_options){.version = 7, .parameters = {{"clock_step_ms", 86400000}}});
    chain_set(&chain, "contract_hour_ms", 4 * WINDOW_MS);
    chain.unchecked = true;
    for (int person = NODE_0; person < NODE_0 + MACHINES; person++) {
        struct dsdn_ev_worker_declared worker = rent_worker(&chain, person);
        const struct dsdn_ev_transfer funds = {
            .to = worker.node_id, .amount = {0, 10 * TOKEN}, .max_fee = {0, TOKEN}};
        if (person >= NODE_0 + NODES) {
            dsdn_node_ring(chain_state(&chain), chain_node(&chain, worker.node_id, 1, 0, DSDN_NODE_ACTIVE));
            dsdn_state_settle(chain_state(&chain));
        }
        worker.images = 1;
        gives(OK, chain_event(&chain, ALICE, dsdn_EVENT_transfer, &funds));
        gives(OK, chain_deposit(&chain, ALICE, worker.node_id, DSDN_NODE_ROLE_STORAGE, 100 * TOKEN));
        gives(OK, chain_event(&chain, person, dsdn_EVENT_worker_declared, &worker));
    }
}

/* ---- all that the owner does ---- */

static void rent(uint8_t place, struct machine *m)
{
    struct service_place *rented = &t.listing.places[t.listing.place_cnt++];
    const struct dsdn_ev_order_posted order = {.id = t.listing.id,
                                               .programs = 1,
                                               .images = 1,
                                               .slots = 1,
                                               .hours = 720,
                                               .price = {0, HOURLY},
                                               .node = m->node.key.public_key};
    const struct dsdn_ev_renewal_set renewal = {.id = t.listing.id,
                                                .place = place,
                                                .limit = {0, LIMIT},
                                                .price = {0, 2 * HOURLY},
                                                .programs = 2,
                                                .slots = 1,
                                                .hours = 720,
                                                .contract = rented->contract};
    struct dsdn_walk walk;
    offer(m, HOURLY);
    gives(OK, chain_event(&chain, OWNER, dsdn_EVENT_order_posted, &order));
    dsdn_contracts_of_node(&walk, chain_state(&chain), order.node);
    memcpy(rented->node, order.node, 32);
    memcpy(rented->contract, dsdn_contract_at(chain_state(&chain), dsdn_walk_next(&walk))->contract, 32);
    gives(OK, chain_event(&chain, OWNER, dsdn_EVENT_renewal_set, &renewal));
}

static void deploy(struct dsdn_image_manifest manifest)
{
    uint8_t sealed[SERVICE_DESCRIPTION_MAX], *bytes;
    struct service_header header = {.name = "shop", .generation = ++t.generation, .place_cnt = 2};
    struct service_body body = {.secrets = {(const uint8_t *)"TOKEN=+secret", sizeof "TOKEN=+secret"},
                                .memory_mb = SLOT_MB,
                                .speaks_http = t.settings.speaks_http,
                                .schedule = t.settings.schedule,
                                .creates_data = t.generation == 1};
    size_t len;
    manifest.layers[manifest.layer_cnt++] = t.layer;
    assert_int_equal(dsdn_image_manifest_write(&manifest, &bytes, &body.manifest.len, NULL), 0);
    body.manifest.bytes = bytes;
    memcpy(header.places, t.listing.places, sizeof header.places);
    assert_int_equal(service_description_seal(&header, &body, chain.log.genesis.hash, &chain.keys[OWNER],
                                              sealed, &len, NULL),
                     0);
    free(bytes);
    t.ticks += 1000;
    for (struct node_service *p = &machines[0].node; p;
         p = p == &machines[0].node ? &machines[1].node : NULL) {
        struct service_description *d;
        assert_int_equal(service_description_open((struct dsdn_view){sealed, len}, chain.log.genesis.hash,
                                                  &p->key, &d, NULL),
                         0);
        assert_int_equal(hosting_admit(p->hosting, d, NULL, NULL), 0);
        service_description_free(d);
    }
}

static void pay_for_data(void)
{
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, t.seed);
    const struct dsdn_ev_transfer funds = {
        .to = key.public_key, .amount = {0, 100 * TOKEN}, .max_fee = {0, TOKEN}};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_transfer, &funds));
}

/* The last version fails, so a successor needs the keys of two descriptions. */
static void launch(void)
{
    if (dsdn_run_able(NULL, NULL)) skip_without(THE_SANDBOX);
    service_id(key_bytes(&chain, OWNER), "shop", t.listing.id);
    dsdn_quote_key(key_bytes(&chain, OWNER), t.listing.id, t.listing.order);
    for (uint8_t place = 0; place < 2; place++) {
        boot(&machines[place]);
        rent(place, &machines[place]);
    }
    pay_for_data();
    deploy((struct dsdn_image_manifest){
        .entrypoint = {"/do", "open", "/data/note", "write", "kept", "listen", "0", "sleep", "290000"}});
    AWAIT(status_of(machines).running == 1);
    deploy((struct dsdn_image_manifest){
        .entrypoint = {"/do", "cat", "/data/note", "env", "TOKEN", "listen", "0", "sleep", "290000"}});
    AWAIT(status_of(machines).running == 2);
    deploy((struct dsdn_image_manifest){.entrypoint = {"/do", "exit", "7"}});
    AWAIT(service_on(machines + 1)->failed == 3 && find(SERVICE_SERVING) && find(SERVICE_STANDBY));
}

/* ---- the year ---- */

static void check_service(void)
{
    struct service_listing now = t.listing;
    AWAIT(find(SERVICE_SERVING) && find(SERVICE_STANDBY) &&
          has_printed(find(SERVICE_SERVING), "kept+secret"));
    assert_int_equal(status_of(find(SERVICE_SERVING)).running, 2);
    service_listing_follow(chain_state(&chain), &now);
    const uint8_t *serving = find(SERVICE_SERVING)->node.key.public_key;
    assert_true(dsdn_equal32(now.places[0].node, serving) || dsdn_equal32(now.places[1].node, serving));
}

static void replace(struct machine *dead, struct machine *spare, uint64_t price)
{
    char hex[65], reason[120];
    dsdn_hex_encode(dead->node.key.public_key, 32, hex);
    (void)snprintf(reason, sizeof reason, "node %.16s is replaced: the log has had no heartbeat from it",
                   hex);
    destroy(dead);
    AWAIT(find(SERVICE_SERVING));
    boot(spare);
    pass_window();
    offer(spare, price);
    for (int window = 0; window < 3 && paid_nodes() < 2; window++) pass_window();
    assert_int_equal(paid_nodes(), 2);
    check_service();
    if (!strstr(logged_text, reason)) fail_msg("no '%s' in:\n%s", reason, logged_text);
}

static size_t count_snapshots(const char *prefix)
{
    struct hosted *h = service_on(find(SERVICE_SERVING));
    struct bucket_history history = {.commits = NULL};
    size_t cnt = 0;
    AWAIT(bucket_history_read(h->data.bucket, &history, NULL) != DSDN_E_AGAIN);
    for (size_t i = 0; i < history.snapshot_cnt; i++)
        cnt += strncmp(history.snapshots[i].name, prefix, strlen(prefix)) == 0;
    bucket_history_free(&history);
    return cnt;
}

static void a_service_runs_for_a_year_without_its_owner_while_its_nodes_die(void **unused)
{
    const uint32_t days = test_stride() > 1 ? 31 : 92;
    (void)unused;
    launch();
    const uint64_t nonce = chain.nonces[OWNER];
    assert_in_range(count_snapshots("deploy-"), 1, 2);
    for (int quarter = 0; quarter < 4; quarter++) {
        pass_days(days);
        check_service();
        service_on(find(SERVICE_SERVING))->data.snapshots.due_ms = 1;
        AWAIT(count_snapshots("daily-"));
        replace(find(quarter == 1 ? SERVICE_STANDBY : SERVICE_SERVING), &machines[2 + quarter],
                quarter == 2 ? 2 * HOURLY : HOURLY);
        if (quarter == 0) { /* a successor reads the description from its disk too */
            hosting_close(&machines[2].node);
            assert_int_equal(hosting_open(&machines[2].node, NULL), 0);
            assert_non_null(service_on(&machines[2]));
            check_service();
        }
    }
    assert_false(machines[0].lives || machines[1].lives);
    assert_int_equal(chain.nonces[OWNER], nonce);
    for (uint32_t place = 0; place < 2; place++)
        assert_true(service_renewal(chain_state(&chain), t.listing.order, place)->bought >= 4 * days / 30);
}

static void a_service_on_an_old_machine_lasts_through_a_renewal_and_a_takeover(void **unused)
{
    (void)unused;
    t.has_old_guests = true;
    launch();
    pass_days(31);
    assert_true(service_renewal(chain_state(&chain), t.listing.order, 0)->bought >= 1);
    check_service();
    const uint32_t starts = t.old_starts;
    replace(find(SERVICE_SERVING), &machines[2], HOURLY);
    assert_true(t.old_starts > starts);
    assert_false(service_on(find(SERVICE_SERVING))->instance->has_disk);
}

/* The nodes keep the description, however long nobody pays, and give it to those that the log then rents. */
static void a_service_returns_when_its_account_is_refilled(void **unused)
{
    (void)unused;
    launch();
    const uint64_t savings = chain_balance(&chain, OWNER) - TOKEN;
    struct dsdn_ev_transfer transfer = {
        .to = key_bytes(&chain, DAVE), .amount = {0, savings}, .max_fee = {0, TOKEN}};
    gives(OK, chain_event(&chain, OWNER, dsdn_EVENT_transfer, &transfer));
    while (paid_nodes()) pass_window();
    for (int i = 0; i < 2; i++) service_on(machines + i)->places.paid_ms = 1;
    t.ticks += 600000;
    AWAIT(!service_on(machines)->instance && status_of(machines).probe.role == SERVICE_ENDED);
    t.ticks += DSDN_DAY_MS;
    AWAIT(service_on(machines)->rests && service_on(machines + 1)->rests);

    destroy(machines);
    transfer.to = key_bytes(&chain, OWNER);
    gives(OK, chain_event(&chain, DAVE, dsdn_EVENT_transfer, &transfer));
    for (int i = 2; i < 4; i++) {
        boot(machines + i);
        offer(machines + i, HOURLY);
    }
    for (int window = 0; window < 3 && paid_nodes() < 2; window++) pass_window();
    check_service();
    AWAIT(!service_on(machines + 1));
}

/* ---- single events ---- */

/* The time passes even while a node waits for its guest. */
static void pass_until(uint64_t time_ms)
{
    while (clock_time() < time_ms) {
        step(running_ms(), "");
        t.ticks += STEP_MS;
    }
}

static size_t count_logged(const char *text)
{
    size_t cnt = 0;
    for (const char *at = logged_text; (at = strstr(at, text)); at++) cnt++;
    return cnt;
}

/* The new version listens, but answers no request.  It has no rehearsal, so it runs on the real /data. */
static void the_writes_of_a_trial_reach_neither_the_standby_nor_the_bucket(void **unused)
{
    (void)unused;
    launch();
    struct machine *active = find(SERVICE_SERVING);
    struct hosted *h = service_on(active), *standby = service_on(find(SERVICE_STANDBY));
    const uint64_t saved = h->data.lease.spooled.save_id;
    t.settings.speaks_http = 1;
    h->rehearsed = 4;
    deploy((struct dsdn_image_manifest){
        .entrypoint = {"/do", "open", "/data/note", "write", "spoiled", "listen", "0", "sleep", "290000"}});
    AWAIT(h->instance && h->instance->on_trial && h->instance->listening_ms);
    for (const uint64_t end = clock_time() + 100000; clock_time() < end; pass_until(clock_time() + 1000)) {
        assert_null(find(SERVICE_SERVING));
        assert_int_equal(h->data.lease.spooled.save_id, saved);
        assert_false(hosted_has_unsaved_changes(h) || hosted_has_unsaved_changes(standby));
    }
    pass_until(clock_time() + 30000);
    AWAIT(standby->failed == 4 && find(SERVICE_SERVING));
    destroy(active);
    AWAIT(find(SERVICE_SERVING) && has_printed(find(SERVICE_SERVING), "+secret"));
    assert_true(has_printed(find(SERVICE_SERVING), "kept+secret"));
}

static struct dsdn_da_health no_responses(const struct dsdn_da *da)
{
    return (void)da, (struct dsdn_da_health){.responses = 0};
}

/* The follower gives up its DA node between two ticks, and the host's phase follows only at the next. */
static void an_isolated_node_does_not_serve_again_when_it_gives_up_the_log(void **unused)
{
    static const struct dsdn_da_ops ops = {.health = no_responses};
    struct dsdn_da da = {.ops = &ops};
    (void)unused;
    launch();
    struct machine *active = find(SERVICE_SERVING);
    struct follower *f = &active->node.host.follower;
    destroy(find(SERVICE_STANDBY));
    f->da = &da;
    f->options.url = "http://da.test";
    f->why.code = DSDN_E_IO;
    pass_until(clock_time() + FAILOVER_STALE_MS + 1000);
    const enum service_role role = service_on(active)->decision.role;
    f->da = NULL;
    assert_int_equal(role, SERVICE_CUT_OFF);
}

static struct dsdn_da_head peers_head;

static struct dsdn_da_head head_of_peers(const struct dsdn_da *da)
{
    return (void)da, peers_head;
}

/* The peers on its side go on answering, and the phase stays HOST_LIVE. */
static struct dsdn_da_health many_responses(const struct dsdn_da *da)
{
    return (void)da, (struct dsdn_da_health){.responses = clock_ticks()};
}

/* Returns the role after some seconds in which the peers report such a head, which rises by `step`. */
static enum service_role role_after(struct machine *m, struct dsdn_da_head head, uint64_t step)
{
    static const struct dsdn_da_ops ops = {.head = head_of_peers, .health = many_responses};
    struct dsdn_da da = {.ops = &ops, .from_peers = true};
    struct follower *f = &m->node.host.follower;
    f->da = f->router.layers[DSDN_DA_PRIMARY] = &da;
    peers_head = head;
    for (uint64_t ms = 0; ms < FAILOVER_STALE_MS + 2000; ms += 2000, peers_head.height += step) {
        dsdn_router_watch_head(&f->router);
        pass_until(clock_time() + 2000);
    }
    f->da = f->router.layers[DSDN_DA_PRIMARY] = NULL;
    return service_on(m)->decision.role;
}

static void a_node_that_follows_peers_serves_alone_only_while_blocks_arrive(void **unused)
{
    (void)unused;
    launch();
    struct machine *active = find(SERVICE_SERVING);
    destroy(find(SERVICE_STANDBY));
    assert_int_equal(role_after(active, (struct dsdn_da_head){100, 1}, 1), SERVICE_SERVING);
    assert_int_equal(role_after(active, (struct dsdn_da_head){105, 1}, 0), SERVICE_CUT_OFF);
    assert_int_equal(role_after(active, (struct dsdn_da_head){106, 0}, 1), SERVICE_CUT_OFF); /* mere claims */
    assert_int_equal(role_after(active, (struct dsdn_da_head){106, 1}, 1), SERVICE_SERVING);
}

/* pass_until does not wait for a guest that is starting. */
static bool is_listening(const struct machine *m)
{
    return m && service_on(m)->instance && service_on(m)->instance->listening_ms;
}

static void a_scheduled_run_in_a_move_or_a_restart_comes_late_and_once(void **unused)
{
    enum { MINUTE_MS = 60000 };
    char lines[100];
    (void)unused;
    t.ticks = DSDN_DAY_MS; /* the clock begins in 1970 */
    launch();
    const uint64_t first = clock_time() / MINUTE_MS + 3;
    (void)snprintf(lines, sizeof lines, "%u * * * * early\n%u * * * * moved\n%u * * * * restarted",
                   (unsigned)((first - 1) % 60), (unsigned)(first % 60), (unsigned)((first + 2) % 60));
    t.settings.schedule = bucket_key_of(lines);
    deploy((struct dsdn_image_manifest){.entrypoint = {"/do", "listen", "0", "sleep", "290000"}});
    *logged_text = 0;
    AWAIT(find(SERVICE_SERVING) && status_of(find(SERVICE_SERVING)).running == 4);
    pass_until(first * MINUTE_MS - 10000);
    char stored[HOSTED_PATH_CAP]; /* as if the standby had been active before `early` ran */
    uint8_t minute[8];
    hosted_path(service_on(find(SERVICE_STANDBY)), "scheduled", stored);
    dsdn_store64(minute, first - 2);
    spew(stored, minute, sizeof minute);
    destroy(find(SERVICE_SERVING));
    AWAIT(is_listening(find(SERVICE_SERVING)));
    struct node_service *p = &find(SERVICE_SERVING)->node;
    pass_until((first + 2) * MINUTE_MS - 10000);
    assert_int_equal(count_logged("`moved`, as scheduled"), 1);

    for (int restart = 0; restart < 2; restart++) {
        hosting_close(p);
        t.ticks += 20000;
        assert_int_equal(hosting_open(p, NULL), 0);
        AWAIT(is_listening(find(SERVICE_SERVING)));
        pass_until(clock_time() + 5000);
        assert_int_equal(count_logged("`restarted`, as scheduled"), 1);
    }
    assert_int_equal(count_logged("as scheduled"), 3);
}

INSTEAD(int, open, (const char *path, int flags, ...))
{
    va_list arguments;
    va_start(arguments, flags);
    mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(arguments, mode_t) : 0;
    va_end(arguments);
    const char *search = getenv("PATH");
    const bool hides = search && strstr(search, WITHOUT_FUSE);
    return __real_open(hides && strcmp(path, "/dev/fuse") == 0 ? "/nonexistent" : path, flags, mode);
}

static void a_restart_that_loses_data_in_memory_loses_no_scheduled_run(void **unused)
{
    lacks_fuse = true;
    a_scheduled_run_in_a_move_or_a_restart_comes_late_and_once(unused);
    lacks_fuse = false;
    assert_true(count_logged("in the memory of a guest that has ended"));
}

static size_t count_locked(struct hosted *h)
{
    struct bucket_history history = {.commits = NULL};
    size_t cnt = 0;
    AWAIT(bucket_history_read(h->data.bucket, &history, NULL) != DSDN_E_AGAIN);
    for (size_t i = 0; i < history.snapshot_cnt; i++)
        cnt += seal_holds_snapshot(h->data.bucket, &history.snapshots[i]);
    bucket_history_free(&history);
    return cnt;
}

/* The first node fails before the log has its lock. */
static void the_log_locks_snapshots_whichever_node_took_them(void **unused)
{
    (void)unused;
    t.ticks = DSDN_DAY_MS;
    launch();
    struct hosted *h = service_on(find(SERVICE_SERVING));
    h->data.snapshots.due_ms = 1;
    AWAIT(count_snapshots("weekly-"));
    assert_int_equal(count_locked(h), 0);
    destroy(find(SERVICE_SERVING));
    AWAIT(find(SERVICE_SERVING));
    h = service_on(find(SERVICE_SERVING));
    h->data.snapshots.due_ms = 1;
    AWAIT(count_locked(h) == 2);
    assert_true(count_snapshots("weekly-") == 1 && count_snapshots("daily-") == 1);
}

/* The owner changes the renewals only after the new node has come up. */
static void a_renewal_does_not_bring_back_a_node_that_the_owner_has_replaced(void **unused)
{
    (void)unused;
    service_id(key_bytes(&chain, OWNER), "shop", t.listing.id);
    dsdn_quote_key(key_bytes(&chain, OWNER), t.listing.id, t.listing.order);
    for (uint8_t place = 0; place < 3; place++) {
        machines[place].node.key = chain.keys[person_of(machines + place)];
        t.listing.place_cnt = place > 0;
        chain_at(&chain, chain.time_ms + 1000);
        rent(place, machines + place);
    }
    struct service_listing now = t.listing;
    service_listing_follow(chain_state(&chain), &now);
    assert_int_equal(now.place_cnt, 2);
    assert_memory_equal(now.places, t.listing.places, sizeof now.places);
}

static int set_up(void **unused)
{
    (void)unused;
    memset(&t, 0, sizeof t);
    t.ticks = 1;
    t.net = fake_new();
    open_chain();
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    for (struct machine *m = machines; m < machines + MACHINES; m++)
        if (m->lives) destroy(m);
    fake_free(t.net);
    chain_close(&chain);
    return 0;
}

/* In place of fsck.erofs, a node's child process makes a tree with tests/vm/command.c. */
static int perform_task(void)
{
    static struct image_task task;
    const uid_t user = dsdn_vm_host_user();
    size_t len;
    if (pread(IMAGE_TASK_FD, &task, sizeof task, 0) != sizeof task || task.kind != IMAGE_TASK_EXTRACT)
        return image_task_main(NULL) != DSDN_OK;
    if (mkdir(task.extract.tree, 0755) || chdir(task.extract.tree)) return 1;
    uint8_t *program = slurp(DSDN_VM_COMMAND, &len);
    spew("do", program, len);
    free(program);
    task.finished = true;
    return chmod("do", 0755) || (user != geteuid() && chown(".", user, user)) ||
           pwrite(IMAGE_TASK_FD, &task, sizeof task, 0) != sizeof task;
}

int main(int argc, char **argv)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_service_runs_for_a_year_without_its_owner_while_its_nodes_die),
        TEST(a_service_on_an_old_machine_lasts_through_a_renewal_and_a_takeover),
        TEST(a_service_returns_when_its_account_is_refilled),
        TEST(the_writes_of_a_trial_reach_neither_the_standby_nor_the_bucket),
        TEST(an_isolated_node_does_not_serve_again_when_it_gives_up_the_log),
        TEST(a_node_that_follows_peers_serves_alone_only_while_blocks_arrive),
        TEST(a_scheduled_run_in_a_move_or_a_restart_comes_late_and_once),
        TEST(a_restart_that_loses_data_in_memory_loses_no_scheduled_run),
        TEST(a_renewal_does_not_bring_back_a_node_that_the_owner_has_replaced),
        TEST(the_log_locks_snapshots_whichever_node_took_them),
    };
    if (argc == 3 && strcmp(argv[2], IMAGE_TASK_ARGUMENT) == 0) return perform_task();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
