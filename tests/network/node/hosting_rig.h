/* hosting_rig.h: a node that hosts services, over loopback and against the reducers, with real guests and
 * a storage network in memory.  The test's `link:` comment wraps each function that has a mock here. */
#ifndef DSDN_TESTS_NETWORK_NODE_HOSTING_RIG_H
#define DSDN_TESTS_NETWORK_NODE_HOSTING_RIG_H

#include "tests/support/rent_util.h"
#include "tests/support/skip.h"

#include "log/store/system/remove_tree.h"
#include "net/link/identity.h"
#include "roles/book/queries.h"
#include "products/compute/node/image_task.h"
#include "products/compute/node/service_instance.h"
#include "products/compute/runtimes/vm/identity.h"
#include "tests/support/fail_call.h"
#include "tests/support/fake_remote.h"
#include "tests/support/logged_lines.h"
#include "tests/support/running_clock.h"
#include "tests/support/scratch.h"

#include <sys/statvfs.h>

enum { ME = NODE_0, OTHER, OWNER = BOB, STRANGER = CAROL, SLOT_MB = 128 };
enum { PATIENT_MS = 600000, AWAIT_MS = 120000, STEP_MS = 100 };

static struct chain chain;
static struct node_service node;
static struct {
    struct path dir;
    struct node_options options;
    struct identity *identity;
    struct listener *listener;
    uv_timer_t turn;
    uint64_t ticks, log_position;
    uint64_t time_of_day; /* 0: the real one */
    bool is_impatient;    /* time passes while a health check waits */
    struct fake_net *net;
    struct dsdn_layer layer;
    uint8_t *manifest, order[32];
    struct service_header header;
    struct service_body body;
    struct mux_response response;
    const char *after_id; /* in the head of a request; may be NULL */
} t;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return t.ticks;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return t.time_of_day ? t.time_of_day : __real_clock_time();
}

INSTEAD(const struct bucket_remote *, remote_calls, (const struct remote *remote))
{
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, t.body.data_seed);
    return (void)remote, &fake_join(t.net, key.public_key)->remote;
}

INSTEAD(int, statvfs, (const char *path, struct statvfs *about))
{
    *about = (struct statvfs){.f_bavail = 1 << 30, .f_frsize = 512};
    return (void)path, 0;
}

/* ---- the node ---- */

/* It has only the superblock of EROFS. */
static inline void cache_layer(void)
{
    static const uint8_t bytes[DSDN_LAYER_BLOCK] = {[1024] = 0xe2, 0xe1, 0xf5, 0xe0, [1036] = 12};
    char hex[65], name[100];
    t.layer.size = sizeof bytes;
    dsdn_sha256(bytes, sizeof bytes, t.layer.hash);
    dsdn_hex_encode(t.layer.hash, 32, hex);
    (void)snprintf(name, sizeof name, "layers/%s.%zu.0", hex, sizeof bytes);
    assert_int_equal(mkdir(sub(&t.dir, "layers").text, 0700), 0);
    spew(sub(&t.dir, name).text, bytes, sizeof bytes);
}

static inline void set_manifest(const struct dsdn_image_manifest *manifest)
{
    free(t.manifest);
    assert_int_equal(dsdn_image_manifest_write(manifest, &t.manifest, &t.body.manifest.len, NULL), 0);
    t.body.manifest.bytes = t.manifest;
}

static inline void on_turn(uv_timer_t *timer)
{
    (void)timer;
    images_step(&node);
    hosting_requests_step(node.hosting);
}

/* The next description names this contract, which has one slot. */
static inline void buy(int buyer, int seller, bool images)
{
    struct dsdn_walk walk;
    uint8_t order[32];
    t.order[0]++;
    const struct dsdn_ev_offer_posted offer = {.id = t.order,
                                               .programs = 1,
                                               .images = images,
                                               .slots = 1,
                                               .hours = 1,
                                               .price = {0, TOKEN},
                                               .expiry = chain.time_ms + 3600000};
    const struct dsdn_ev_order_posted wish = {.id = t.order,
                                              .programs = 1,
                                              .images = images,
                                              .slots = 1,
                                              .hours = 1,
                                              .price = offer.price,
                                              .node = key_bytes(&chain, seller)};
    gives(OK, chain_event(&chain, seller, dsdn_EVENT_offer_posted, &offer));
    gives(OK, chain_event(&chain, buyer, dsdn_EVENT_order_posted, &wish));
    dsdn_quote_key(key_bytes(&chain, buyer), t.order, order);
    dsdn_contracts_of_buyer(&walk, chain_state(&chain), key_bytes(&chain, buyer));
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_contract *k = dsdn_contract_at(chain_state(&chain), row);
        if (dsdn_equal32(k->order_key, order)) memcpy(t.header.places[0].contract, k->contract, 32);
    }
}

static inline void end_contracts(void)
{
    chain_at(&chain, chain.time_ms + 3 * (uint64_t)DSDN_SETTING(chain_state(&chain), contract_hour_ms));
}

static inline void open_chain(void)
{
    rent_open(&chain, (struct chain_options){.version = 6, .parameters = {{"clock_step_ms", 86400000}}});
    chain.unchecked = true;
    for (int seller = ME; seller <= OTHER; seller++) {
        struct dsdn_ev_worker_declared worker = rent_worker(&chain, seller);
        const struct dsdn_ev_transfer funds = {
            .to = worker.node_id, .amount = {0, 10 * TOKEN}, .max_fee = {0, TOKEN}};
        worker.images = 1;
        gives(OK, chain_event(&chain, ALICE, dsdn_EVENT_transfer, &funds));
        gives(OK, chain_deposit(&chain, ALICE, worker.node_id, DSDN_NODE_ROLE_STORAGE, 100 * TOKEN));
        gives(OK, chain_event(&chain, seller, dsdn_EVENT_worker_declared, &worker));
    }
}

static inline void open_node(void)
{
    uv_loop_t *loop = &node.host.loop.uv;
    t.options =
        (struct node_options){.host.data = t.dir.text, .computes = 1, .compute_mb = SLOT_MB, .images = true};
    node = (struct node_service){.options = &t.options,
                                 .key = chain.keys[ME],
                                 .host = {.has_state = true,
                                          .phase = HOST_LIVE,
                                          .options = &t.options.host,
                                          .lines = logged_lines(),
                                          .follower.genesis = chain.log.genesis}};
    node.host.follower.genesis.event.chain_profile = DSDN_PROFILE_DEVNET;
    assert_false(uv_loop_init(loop) || uv_async_init(loop, &node.host.loop.wake, NULL) ||
                 uv_timer_init(loop, &t.turn) || uv_timer_start(&t.turn, on_turn, 1, 1));
    node.node =
        dsdn_node_new(&(struct dsdn_node_options){.key = &node.key, .genesis = chain.log.genesis.hash});
    assert_int_equal(identity_new(&node.key, IDENTITY_NO_EXPIRY, &t.identity, NULL), 0);
    assert_int_equal(
        listener_open(
            &(struct listener_options){.loop = loop, .address = "127.0.0.1:0", .identity = t.identity},
            &t.listener, NULL),
        0);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){0}, &node.carrier, NULL), 0);
    assert_int_equal(dsdn_carry_serve(node.carrier, t.listener, NULL), 0);
    assert_int_equal(compute_open(&node, NULL), 0);
    assert_int_equal(hosting_open(&node, NULL), 0);
}

static inline int set_up(void **unused)
{
    static const struct dsdn_image_manifest manifest = {
        .entrypoint = {"serve"}, .layers = {{.size = DSDN_LAYER_BLOCK}}, .layer_cnt = 1};
    (void)unused;
    memset(&t, 0, sizeof t);
    t.dir = scratch_make();
    t.ticks = 1;
    t.net = fake_new();
    cache_layer();
    open_chain();
    open_node();
    t.header = (struct service_header){.name = "shop", .generation = 5, .place_cnt = 1};
    t.body = (struct service_body){
        .memory_mb = SLOT_MB, .is_public = true, .creates_data = true, .save_s = SERVICE_TIME_MAX_S};
    memcpy(t.header.places[0].node, node.key.public_key, 32);
    set_manifest(&manifest);
    buy(OWNER, ME, true);
    /* The self-test looks for this tool, and does not run it. */
    return symlink("/bin/false", sub(&t.dir, "fsck.erofs").text) || setenv("PATH", t.dir.text, 1);
}

static inline int tear_down(void **unused)
{
    (void)unused;
    uv_close((uv_handle_t *)&t.turn, NULL);
    hosting_close(&node);
    compute_close(&node);
    dsdn_carry_free(node.carrier);
    listener_close(t.listener);
    uv_close((uv_handle_t *)&node.host.loop.wake, NULL);
    uv_run(&node.host.loop.uv, UV_RUN_DEFAULT);
    identity_free(t.identity);
    dsdn_node_free(node.node);
    fake_free(t.net);
    free(node.computer);
    free(t.manifest);
    free(t.response.bytes);
    scratch_remove(&t.dir);
    chain_close(&chain);
    return uv_loop_close(&node.host.loop.uv);
}

static inline void await_self_test(void)
{
    if (dsdn_run_able(NULL, NULL)) skip_without(THE_SANDBOX);
    while (images_status(&node, NULL) == DSDN_E_AGAIN) uv_run(&node.host.loop.uv, UV_RUN_ONCE);
}

static inline void restart_hosting(void)
{
    hosting_close(&node);
    assert_int_equal(hosting_open(&node, NULL), 0);
}

/* ---- its callers ---- */

static inline enum mux_code call(int person, uint8_t kind, struct dsdn_view body)
{
    const struct ip_port address = listener_address(t.listener);
    char text[IP_TEXT_CAP];
    uint8_t id[128];
    const size_t len =
        32 + (size_t)snprintf((char *)id + 32, sizeof id - 32, "%s", t.after_id ? t.after_id : "");
    struct mux_target target = {.address = ip_format(&address, text), .dialer = dialer_new(1u << WAY_TCP)};
    t.ticks += 1000;
    free(t.response.bytes);
    memcpy(target.key, node.key.public_key, 32);
    service_id(key_bytes(&chain, OWNER), t.header.name, id);
    assert_int_equal(identity_new(&chain.keys[person], IDENTITY_NO_EXPIRY, &target.identity, NULL), 0);
    struct mux_link *link = mux_link_dial(&(struct mux_link_options){.loop = &node.host.loop.uv}, &target);
    (void)mux_call(link, &(struct mux_request){kind, {id, len}, body, SERVICE_DESCRIPTION_MAX, PATIENT_MS},
                   &t.response);
    mux_link_close(link);
    uv_run(&node.host.loop.uv, UV_RUN_NOWAIT);
    dialer_free(target.dialer);
    identity_free(target.identity);
    return t.response.code;
}

static inline enum mux_code ask(int person, uint8_t kind)
{
    return call(person, kind, (struct dsdn_view){0});
}

/* The other node delivers it.  Returns the reason of a refusal. */
static inline const char *describe(int signer)
{
    uint8_t bytes[SERVICE_DESCRIPTION_MAX];
    size_t len;
    bool starts = t.header.place_cnt;
    await_self_test();
    assert_int_equal(service_description_seal(&t.header, starts ? &t.body : NULL, chain.log.genesis.hash,
                                              &chain.keys[signer], bytes, &len, NULL),
                     0);
    return call(OTHER, starts ? SERVICE_START : SERVICE_STOP, (struct dsdn_view){bytes, len})
               ? t.response.reason
               : "admitted";
}

static inline void expect(const char *outcome)
{
    const char *found = describe(OWNER);
    if (!strstr(found, outcome)) fail_msg("expected \"%s\", but got \"%s\"", outcome, found);
    t.header.generation++;
}

static inline void stop(void)
{
    t.header.place_cnt = 0;
    expect("admitted");
    t.header.place_cnt = 1;
}

/* ---- a running service ---- */

#define AWAIT(condition)                                                                                     \
    for (uint64_t begun_ms = running_ms(); !(condition);) step(begun_ms, #condition)

static inline struct hosted *service(void)
{
    return TAILQ_FIRST(&node.hosting->services);
}

static inline struct service_status status(void)
{
    struct service_status s;
    hosted_status(service(), &s);
    return s;
}

static inline bool is_being_checked(const struct instance *i)
{
    return i && i->checks.stream;
}

/* The clock stands still while the node waits for a guest, also for the old version's during a rehearsal. */
static inline void step(uint64_t begun_ms, const char *awaited)
{
    const struct instance *i = service()->rehearsal ? service()->rehearsal : service()->instance;
    if (running_ms() - begun_ms > AWAIT_MS)
        fail_msg("not %s: %s\n%s", awaited, status().waiting, logged_text);
    bool is_checking = (is_being_checked(i) || is_being_checked(service()->instance)) && !t.is_impatient;
    if (i ? i->listening_ms && !i->save && !is_checking : !node.host.loop.stopped) t.ticks += STEP_MS;
    fake_turn(t.net);
    node.hosting->woken = true;
    hosting_step(&node);
    uv_run(&node.host.loop.uv, UV_RUN_ONCE);
}

/* Since the last deployment. */
static inline bool has_printed(const char *text)
{
    const struct dsdn_view log = service_output_peek(&service()->output, &t.log_position);
    return log.len && memmem(log.bytes, log.len, text, strlen(text));
}

/* ---- the node's child processes ---- */

/* In place of fsck.erofs, it makes a tree with tests/vm/command.c. */
static inline int perform_task(void)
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
    return chmod("do", 0755) || mkdir("bin", 0755) || symlink("/do", "bin/sh") ||
           (user != geteuid() && chown(".", user, user)) ||
           pwrite(IMAGE_TASK_FD, &task, sizeof task, 0) != sizeof task;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
