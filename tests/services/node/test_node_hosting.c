/* link: --wrap=follower_state --wrap=clock_ticks --wrap=clock_time --wrap=remote_calls --wrap=statvfs */
/* Which services a node admits and whom it answers, over loopback and against the reducers; and what
 * becomes of their versions and /data, with real guests and a storage network in memory. */
#include "tests/support/rent_util.h"

#include "log/store/remove_tree.h"
#include "net/link/identity.h"
#include "roles/book/queries.h"
#include "services/node/image_task.h"
#include "services/node/image_workload.h"
#include "services/node/service_instance.h"
#include "sinks/exec/vm/identity.h"
#include "tests/support/fail_call.h"
#include "tests/support/fake_remote.h"
#include "tests/support/logged_lines.h"
#include "tests/support/running_clock.h"
#include "tests/support/scratch.h"

#include <glob.h>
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
} t;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return t.ticks;
}

uint64_t __real_clock_time(void);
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
static void cache_layer(void)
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

static void set_manifest(const struct dsdn_image_manifest *manifest)
{
    free(t.manifest);
    assert_int_equal(dsdn_image_manifest_write(manifest, &t.manifest, &t.body.manifest.len, NULL), 0);
    t.body.manifest.bytes = t.manifest;
}

static void on_turn(uv_timer_t *timer)
{
    (void)timer;
    images_step(&node);
    hosting_requests_step(node.hosting);
}

/* The next description names this contract, which has one slot. */
static void buy(int buyer, int seller, bool images)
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

static void end_contracts(void)
{
    chain_at(&chain, chain.time_ms + 3 * (uint64_t)DSDN_SETTING(chain_state(&chain), contract_hour_ms));
}

static void open_chain(void)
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

static void open_node(void)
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

static int set_up(void **unused)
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

static int tear_down(void **unused)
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

static void await_self_test(void)
{
    if (dsdn_run_able(NULL, NULL)) skip();
    while (images_status(&node, NULL) == DSDN_E_AGAIN) uv_run(&node.host.loop.uv, UV_RUN_ONCE);
}

static void restart_hosting(void)
{
    hosting_close(&node);
    assert_int_equal(hosting_open(&node, NULL), 0);
}

/* ---- its callers ---- */

static enum mux_code call(int person, uint8_t kind, struct dsdn_view body)
{
    const struct ip_port address = listener_address(t.listener);
    char text[IP_TEXT_CAP];
    uint8_t id[32];
    struct mux_target target = {.address = ip_format(&address, text), .dialer = dialer_new(1u << WAY_TCP)};
    t.ticks += 1000;
    free(t.response.bytes);
    memcpy(target.key, node.key.public_key, 32);
    service_id(key_bytes(&chain, OWNER), t.header.name, id);
    assert_int_equal(identity_new(&chain.keys[person], IDENTITY_NO_EXPIRY, &target.identity, NULL), 0);
    struct mux_link *link = mux_link_dial(&(struct mux_link_options){.loop = &node.host.loop.uv}, &target);
    (void)mux_call(link, &(struct mux_request){kind, {id, 32}, body, SERVICE_DESCRIPTION_MAX, PATIENT_MS},
                   &t.response);
    mux_link_close(link);
    uv_run(&node.host.loop.uv, UV_RUN_NOWAIT);
    dialer_free(target.dialer);
    identity_free(target.identity);
    return t.response.code;
}

static enum mux_code ask(int person, uint8_t kind)
{
    return call(person, kind, (struct dsdn_view){0});
}

/* The other node delivers it.  Returns the reason of a refusal. */
static const char *describe(int signer)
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

static void expect(const char *outcome)
{
    const char *found = describe(OWNER);
    if (!strstr(found, outcome)) fail_msg("expected \"%s\", but got \"%s\"", outcome, found);
    t.header.generation++;
}

static void stop(void)
{
    t.header.place_cnt = 0;
    expect("admitted");
    t.header.place_cnt = 1;
}

/* ---- admission ---- */

static void only_the_owner_manages_a_service_or_visits_a_private_one(void **unused)
{
    (void)unused;
    for (int is_public = 0; is_public < 2; is_public++) {
        t.body.is_public = is_public;
        expect("admitted");
        assert_int_equal(ask(STRANGER, SERVICE_PROBE), MUX_OK);
        assert_int_equal(ask(STRANGER, SERVICE_HTTP), is_public ? MUX_ELSEWHERE : MUX_REFUSED);
        assert_int_equal(ask(OWNER, SERVICE_HTTP), MUX_ELSEWHERE); /* this node is not active */
        for (int kind = SERVICE_STATUS; kind <= SERVICE_RESTART; kind++) {
            assert_int_equal(ask(STRANGER, (uint8_t)kind), MUX_REFUSED);
            assert_int_equal(ask(OWNER, (uint8_t)kind), kind < SERVICE_EXEC ? MUX_OK : MUX_ELSEWHERE);
        }
    }
    assert_int_equal(ask(OWNER, UINT8_MAX), MUX_REFUSED);
    assert_int_equal(ask(OWNER, SERVICE_CHANGES), MUX_ELSEWHERE); /* it does not hold the lease */
    t.header.place_cnt = 0;
    assert_non_null(strstr(describe(STRANGER), "does not match"));
}

static void a_service_needs_a_running_contract_for_images_between_its_owner_and_the_node(void **unused)
{
    (void)unused;
    buy(STRANGER, ME, true);
    expect("not between");
    buy(OWNER, OTHER, true);
    expect("not between");
    buy(OWNER, ME, false);
    expect("do not run images");
    buy(OWNER, ME, true);
    end_contracts();
    expect("has ended");
    assert_int_equal(ask(OWNER, SERVICE_PROBE), MUX_ELSEWHERE);
}

static void a_slot_holds_one_service_until_that_stops(void **unused)
{
    (void)unused;
    expect("admitted");
    t.header.name[0]++;
    expect("used by other services");
    t.header.name[0]--;
    stop();
    t.header.name[0]++;
    expect("admitted");
    t.header.name[0]--;
    expect("used by other services");
    buy(OWNER, ME, true);
    expect("admitted");
}

static void a_version_must_fit_and_keep_its_data_key(void **unused)
{
    (void)unused;
    expect("admitted");
    t.body.data_seed[31]++;
    expect("cannot change");
    t.body.manifest.len--;
    expect("manifest");
    t.body.disk_mb = 4097;
    expect("a `disk` of 4097 MiB, but this node allows 4096");
    t.body.disk_mb = 0;
    t.options.compute_disk_mb = 1000;
    expect("a `disk` of 1024 MiB, but this node allows 1000");
    t.body.memory_mb++;
    expect("MiB of memory");
}

static void an_old_description_stays_refused_while_the_owner_has_a_contract(void **unused)
{
    char folder[HOSTED_PATH_CAP];
    (void)unused;
    expect("admitted");
    stop();
    restart_hosting();
    struct hosted *service = TAILQ_FIRST(&node.hosting->services);
    assert_non_null(service);
    hosted_path(service, "", folder);
    hosted_rest(service);
    hosting_step(&node);
    t.header.generation = 5;
    expect("generation 6 of the service already");
    expect("generation 6 of the service already");
    end_contracts();
    hosting_step(&node);
    assert_int_equal(ask(OWNER, SERVICE_PROBE), MUX_ELSEWHERE);
    assert_int_equal(access(folder, F_OK), -1);
}

static void a_damaged_description_does_not_stop_the_node(void **unused)
{
    char path[HOSTED_PATH_CAP];
    (void)unused;
    expect("admitted");
    hosted_path(TAILQ_FIRST(&node.hosting->services), "program", path);
    assert_int_equal(truncate(path, 100), 0);
    restart_hosting();
    assert_int_equal(ask(OWNER, SERVICE_PROBE), MUX_ELSEWHERE);
    expect("admitted");
}

static void declines(struct compute_order order, int code)
{
    static const uint8_t workload[32], objects[COMPUTE_PARTS][32];
    struct image_failure failure = {0};
    struct image_workload *w = image_workload_new(&node, workload, t.dir.text, &order, objects);
    assert_int_equal(image_workload_step(w, &failure), code);
    assert_true(failure.is_final && failure.why == DSDN_NODE_NOT_TAKEN);
    image_workload_free(w);
}

static void a_workload_needs_a_published_machine_and_memory_that_no_service_has(void **unused)
{
    const uint64_t all_mb = images_workload_memory_mb(&node);
    (void)unused;
    await_self_test();
    declines((struct compute_order){.program = {1}, .memory_mb = SLOT_MB}, DSDN_E_NOT_FOUND);
    assert_true(images_reserve_memory(&node, all_mb - 1));
    assert_false(images_reserve_memory(&node, 2));
    declines((struct compute_order){.memory_mb = SLOT_MB}, DSDN_E_NO_MEMORY);
    images_release_memory(&node, all_mb - 1);
    assert_true(images_reserve_memory(&node, all_mb));
}

static void a_node_that_fails_its_self_test_takes_nothing(void **unused)
{
    (void)unused;
    images_close(&node);
    t.options.isolation = "kvm";
    assert_int_equal(images_open(&node, NULL), 0);
    expect("needs a machine");
    declines((struct compute_order){.memory_mb = SLOT_MB}, DSDN_E_IO);
}

/* ---- a running service ---- */

#define AWAIT(condition)                                                                                     \
    for (uint64_t begun_ms = running_ms(); !(condition);) step(begun_ms, #condition)

static struct hosted *service(void)
{
    return TAILQ_FIRST(&node.hosting->services);
}

static struct service_status status(void)
{
    struct service_status s;
    hosted_status(service(), &s);
    return s;
}

/* The clock stands still while the node waits for the guest. */
static void step(uint64_t begun_ms, const char *awaited)
{
    const struct instance *i = service()->rehearsal ? service()->rehearsal : service()->instance;
    if (running_ms() - begun_ms > AWAIT_MS)
        fail_msg("not %s: %s\n%s", awaited, status().waiting, logged_text);
    bool is_checking = i && i->checks.stream && !t.is_impatient;
    if (i ? i->listening_ms && !i->save && !is_checking : !node.host.loop.stopped) t.ticks += STEP_MS;
    fake_turn(t.net);
    node.hosting->woken = true;
    hosting_step(&node);
    uv_run(&node.host.loop.uv, UV_RUN_ONCE);
}

/* Since the last deployment. */
static bool has_printed(const char *text)
{
    const struct dsdn_view log = service_output_peek(&service()->output, &t.log_position);
    return log.len && memmem(log.bytes, log.len, text, strlen(text));
}

/* The program prints the note in /data and a secret, and replaces the note. */
static void deploy(const char *note, bool works)
{
    const struct dsdn_image_manifest manifest = {
        .entrypoint = {"/do", "cat", "/data/note", "env", "TOKEN", "open", "/data/note", "write", note,
                       works ? "listen" : "exit", works ? "0" : "7", "sleep", "290000"},
        .layers = {t.layer},
        .layer_cnt = 1};
    set_manifest(&manifest);
    t.body.secrets = (struct dsdn_view){(const uint8_t *)"TOKEN=+secret", sizeof "TOKEN=+secret"};
    expect("admitted");
    t.log_position = service()->output.end;
    t.body.creates_data = false;
}

static void serve(const char *note, const char *printed)
{
    deploy(note, true);
    AWAIT(status().running == t.header.generation - 1 && has_printed("+secret;"));
    if (!has_printed(printed)) fail_msg("the program did not print %s", printed);
    AWAIT(status().probe.role == SERVICE_SERVING);
}

/* Only what the network has survives. */
static void lose_spool(void)
{
    char spool[HOSTED_PATH_CAP];
    hosted_path(service(), "space", spool);
    restart_hosting();
    assert_int_equal(dsdn_remove_tree(spool, NULL), 0);
    hosted_path(service(), "disk", spool);
    assert_int_equal(dsdn_remove_tree(spool, NULL), 0);
    hosted_path(service(), "changes", spool);
    assert_int_equal(dsdn_remove_tree(spool, NULL), 0);
}

static void a_version_that_fails_leaves_the_previous_one_and_its_data(void **unused)
{
    (void)unused;
    serve("one", "");
    serve("two", "one+");
    deploy("bad", false);
    AWAIT(status().failed);
    t.log_position = service()->output.end;
    assert_int_equal(status().probe.role, SERVICE_SERVING);
    assert_int_equal(ask(OWNER, SERVICE_RESTART), MUX_OK);
    AWAIT(status().probe.role == SERVICE_SERVING && has_printed("+secret;"));
    assert_non_null(strstr(status().failure, "status 7"));
    assert_int_equal(status().running, status().failed - 1);
    assert_true(has_printed("two+"));
}

static void data_is_saved_at_a_stop_a_shutdown_and_the_end_of_the_contract(void **unused)
{
    const uint64_t all_mb = images_workload_memory_mb(&node);
    (void)unused;
    serve("one", "");
    stop();
    AWAIT(status().probe.role == SERVICE_ENDED);
    assert_int_equal(images_workload_memory_mb(&node), all_mb);
    lose_spool();
    serve("two", "one+");
    node.host.loop.stopped = true;
    AWAIT(!hosting_draining(&node));
    node.host.loop.stopped = false;
    lose_spool();
    serve("end", "two+");
    end_contracts();
    AWAIT(status().probe.role == SERVICE_ENDED);
    lose_spool();
    buy(OWNER, ME, true);
    serve("new", "end+");
}

static void a_periodic_save_waits_for_tokens_and_survives_a_crash(void **unused)
{
    (void)unused;
    t.body.save_s = SERVICE_TIME_MIN_S;
    serve("one", "");
    AWAIT(strstr(status().save_failure, "needs more tokens"));
    const struct dsdn_ev_transfer funds = {
        .to = service()->data.key.public_key, .amount = {0, 100 * TOKEN}, .max_fee = {0, TOKEN}};
    gives(OK, chain_event(&chain, OWNER, dsdn_EVENT_transfer, &funds));
    AWAIT(status().saved_ms);
    assert_int_equal(status().loss.term, 0);
    lose_spool();
    serve("two", "one+");
    assert_true(status().loss.term && status().loss.from_ms && status().loss.from_ms <= status().loss.until_ms);
}

static void a_service_whose_data_is_gone_does_not_start_empty(void **unused)
{
    (void)unused;
    serve("one", "");
    fake_end_lease(t.net, service()->data.key.public_key);
    lose_spool();
    AWAIT(service()->instance || strstr(status().waiting, "does not have the bucket"));
    assert_null(service()->instance);
}

static void outbound_calls_need_the_consent_of_the_operator(void **unused)
{
    const struct ip_port address = listener_address(t.listener);
    static char own[IP_TEXT_CAP];
    (void)unused;
    t.body.outbound = ip_format(&address, own);
    set_manifest(&(struct dsdn_image_manifest){
        .entrypoint = {"/do", "tunnel", own, "say", "done"}, .layers = {t.layer}, .layer_cnt = 1});
    expect("admitted");
    AWAIT(has_printed("done;"));
    assert_true(has_printed("operator allows no outbound calls"));
}

/* A visitor may have written to it. */
static void the_data_of_a_version_is_kept_once_it_takes_visitors(void **unused)
{
    (void)unused;
    serve("one", "");
    deploy("two", true);
    AWAIT(instance_admits(service()->instance) && service()->instance->version == service()->next);
    stop();
    AWAIT(status().probe.role == SERVICE_ENDED);
    serve("new", "two+");
}

/* ---- the disk ---- */

static struct path on_disk(const char *name)
{
    char disk[HOSTED_PATH_CAP];
    struct path path;
    hosted_path(service(), "disk", disk);
    assert_true(snprintf(path.text, sizeof path.text, "%s/%s", disk, name) < (int)sizeof path.text);
    return path;
}

/* The node dies with a note that only its disk has. */
static void crash_with(const char *note)
{
    const struct path file = on_disk("files/data/note"), seal = on_disk("files/unchanged");
    if (!service()->instance->has_disk) skip();
    restart_hosting();
    (void)unlink(seal.text);
    spew(file.text, (const uint8_t *)note, strlen(note));
}

static void comes_back_with(const char *printed)
{
    t.log_position = service()->output.end;
    AWAIT(status().probe.role == SERVICE_SERVING && has_printed("+secret;"));
    if (!has_printed(printed)) fail_msg("the program did not print %s\n%s", printed, logged_text);
}

static bool has_trash(void)
{
    glob_t found;
    bool any = glob(sub(&t.dir, "services/trash-*").text, 0, NULL, &found) == 0;
    if (any) globfree(&found);
    return any;
}

static void what_only_the_disk_has_survives_crashes_a_bad_version_and_a_stop(void **unused)
{
    (void)unused;
    serve("one", "");
    crash_with("1st");
    comes_back_with("1st+");
    crash_with("2nd");
    deploy("bad", false);
    AWAIT(status().failed);
    comes_back_with("2nd+");
    crash_with("dam");
    char description[HOSTED_PATH_CAP];
    hosted_path(service(), "program", description);
    assert_int_equal(truncate(description, 100), 0);
    restart_hosting();
    serve("one", "dam+");
    crash_with("3rd");
    stop();
    AWAIT(status().probe.role == SERVICE_ENDED && !hosted_disk_term(service()) && !has_trash());
    assert_int_equal(access(on_disk("").text, F_OK), -1);
    lose_spool();
    serve("new", "3rd+");
}

static void a_disk_without_a_stamp_or_of_another_term_is_not_used(void **unused)
{
    (void)unused;
    serve("one", "");
    t.body.restarts++;
    serve("one", "one+");
    assert_int_equal(status().probe.term, 1);
    for (uint64_t term = 0; term < 3; term += 2) {
        const struct disk_stamp stamp = {.term = term};
        crash_with("old");
        spew(on_disk("stamp").text, (const uint8_t *)&stamp, sizeof stamp);
        restart_hosting();
        comes_back_with("one+");
    }
}

/* ---- supervision ---- */

/* The program's arguments are those of tests/vm/command.c. */
static void deploy_line(const char *line)
{
    set_manifest(&(struct dsdn_image_manifest){
        .entrypoint = {"/bin/sh", "-c", line}, .layers = {t.layer}, .layer_cnt = 1});
    expect("admitted");
    t.log_position = service()->output.end;
    t.body.creates_data = false;
}

static bool is_up(void)
{
    return status().running == t.header.generation - 1 && status().probe.role == SERVICE_SERVING;
}

#define PRINTS_NOTE  "say note cat /data/note say end "
#define WRITES(note) "open /data/note write " note " "
#define ANSWERS(n)   "listen 0 http " #n

static void serve_with_health(void)
{
    t.body.health = bucket_key_of("/health");
    t.body.start_s = 20;
    deploy_line(PRINTS_NOTE WRITES("old") ANSWERS(200));
    AWAIT(is_up());
}

static void leave_no_room_for_a_rehearsal(void)
{
    assert_true(images_reserve_memory(&node, images_workload_memory_mb(&node)));
}

/* Only the version that has come up may take a visitor. */
static bool is_refused(uint64_t good)
{
    const struct instance *i = service()->instance;
    if (i && i->version->generation != good && i->checks.stream)
        assert_int_equal(ask(STRANGER, SERVICE_HTTP), MUX_UNAVAILABLE);
    assert_true(!instance_admits(i) || i->version->generation == good);
    return status().failed == t.header.generation - 1;
}

static void expect_old_note(const char *failure)
{
    if (!strstr(status().failure, failure)) fail_msg("it has failed with: %s", status().failure);
    AWAIT(status().probe.role == SERVICE_SERVING && instance_admits(service()->instance));
    t.log_position = service()->output.end;
    assert_int_equal(ask(OWNER, SERVICE_RESTART), MUX_OK);
    AWAIT(has_printed("end;") && instance_admits(service()->instance));
    assert_true(has_printed("note;oldend;"));
}

static void a_bad_version_fails_on_a_copy_while_the_old_one_serves(void **unused)
{
    (void)unused;
    serve_with_health();
    const uint64_t listening_ms = service()->instance->listening_ms;
    deploy_line(WRITES("bad") ANSWERS(500));
    AWAIT(status().failed);
    assert_true(instance_admits(service()->instance) && service()->instance->listening_ms == listening_ms);
    assert_int_equal(status().crashes, 0);
    expect_old_note("/health gives status 500");
}

static void a_bad_version_gets_no_visitor_and_takes_its_changes_with_it(void **unused)
{
    (void)unused;
    t.body.save_s = SERVICE_TIME_MIN_S;
    serve_with_health();
    const uint64_t good = status().running;
    leave_no_room_for_a_rehearsal();
    deploy_line(WRITES("bad") ANSWERS(500));
    AWAIT(is_refused(good));
    expect_old_note("/health gives status 500");
    t.body.release = bucket_key_of(WRITES("bad") "exit 3");
    deploy_line(ANSWERS(200));
    AWAIT(is_refused(good));
    expect_old_note("the release command ended with status 3");
}

static void a_failing_worker_is_reported_and_refused_once_workers_have_run(void **unused)
{
    (void)unused;
    t.body.workers = bucket_key_of("exit 4");
    serve_with_health();
    AWAIT(strstr(status().unhealthy, "`exit 4` ended with status 4"));
    t.body.workers = bucket_key_of("sleep 290000");
    deploy_line(PRINTS_NOTE ANSWERS(200));
    AWAIT(is_up());
    assert_string_equal(status().unhealthy, "");
    t.body.workers = bucket_key_of(WRITES("bad") "exit 5");
    deploy_line("sleep 290000");
    AWAIT(status().failed);
    expect_old_note("ended with status 5");
}

static void a_release_command_runs_once_and_is_undone_by_a_crash(void **unused)
{
    (void)unused;
    serve_with_health();
    leave_no_room_for_a_rehearsal();
    t.body.secrets = (struct dsdn_view){(const uint8_t *)"STEP=half", sizeof "STEP=half"};
    t.body.release = bucket_key_of(PRINTS_NOTE WRITES("bad") "env STEP sleep 290000");
    deploy_line(ANSWERS(200));
    AWAIT(has_printed("half;"));
    assert_int_equal(ask(STRANGER, SERVICE_HTTP), MUX_UNAVAILABLE);
    restart_hosting();
    t.log_position = service()->output.end;
    AWAIT(has_printed("half;"));
    assert_true(has_printed("note;oldend;"));
    t.body.release = bucket_key_of("say release " PRINTS_NOTE WRITES("new"));
    deploy_line("say program " PRINTS_NOTE ANSWERS(200));
    AWAIT(is_up());
    assert_true(has_printed("release;note;oldend;") && has_printed("program;note;newend;"));
    restart_hosting();
    t.log_position = service()->output.end;
    AWAIT(is_up());
    assert_true(has_printed("program;note;newend;") && !has_printed("release;"));
}

static void a_hung_server_is_reported_and_restarted_each_time(void **unused)
{
    (void)unused;
    t.time_of_day = 20000 * DSDN_DAY_MS;
    t.body.schedule = bucket_key_of("* * * * * open /tmp/hang");
    serve_with_health();
    for (uint64_t round = 1; round <= 2; round++) {
        t.log_position = service()->output.end;
        t.time_of_day += 60000;
        AWAIT(has_printed("ended with status 0"));
        t.is_impatient = true;
        AWAIT(*status().unhealthy);
        assert_string_equal(status().unhealthy, "/health does not answer");
        AWAIT(has_printed("restarting the program"));
        t.is_impatient = false;
        AWAIT(has_printed("note;oldend;") && is_up());
        assert_true(status().crashes == round && !*status().unhealthy);
    }
}

static void workers_and_schedules_need_no_port(void **unused)
{
    (void)unused;
    t.time_of_day = 20000 * DSDN_DAY_MS;
    t.body.has_no_port = 1;
    t.body.workers = bucket_key_of("say first sleep 290000\nsay second sleep 290000");
    t.body.schedule = bucket_key_of("2 0 * * * say two exit 5\n3 0 * * * say three");
    deploy_line("sleep 290000");
    AWAIT(is_up() && has_printed("first;") && has_printed("second;"));
    assert_int_equal(ask(OWNER, SERVICE_HTTP), MUX_UNAVAILABLE);
    t.log_position = service()->output.end;
    assert_int_equal(ask(OWNER, SERVICE_RESTART), MUX_OK);
    t.time_of_day += 2 * 60000; /* while it restarts */
    AWAIT(is_up() && has_printed("first;") && has_printed("two;") && has_printed("ended with status 5"));
    assert_false(has_printed("three"));
}

static void the_log_outlives_the_node_and_is_not_readable_on_its_disk(void **unused)
{
    char path[HOSTED_PATH_CAP], line[1000];
    size_t len;
    (void)unused;
    expect("admitted");
    hosted_path(service(), "log", path);
    for (int round = 0; round < 3; round++) {
        for (int n = 0; n < 900; n++) {
            (void)snprintf(line, sizeof line, "%900s secret %d.%d", "", round, n);
            service_output_add_line(&service()->output, line);
        }
        restart_hosting();
        t.log_position = service()->output.end - strlen(line) - 1;
        assert_true(has_printed(line));
        uint8_t *bytes = slurp(path, &len);
        assert_true(len < 2 * SERVICE_OUTPUT_MAX && !memmem(bytes, len, "secret", strlen("secret")));
        free(bytes);
        assert_int_equal(truncate(path, (off_t)len - 1), 0); /* as after a power cut */
        restart_hosting();
        assert_true(service()->output.end > 800 * 900);
    }
}

/* ---- the node's child processes ---- */

/* In place of fsck.erofs, it makes a tree with tests/vm/command.c. */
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
    return chmod("do", 0755) || mkdir("bin", 0755) || symlink("/do", "bin/sh") ||
           (user != geteuid() && chown(".", user, user)) ||
           pwrite(IMAGE_TASK_FD, &task, sizeof task, 0) != sizeof task;
}

int main(int argc, char **argv)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(only_the_owner_manages_a_service_or_visits_a_private_one),
        TEST(a_service_needs_a_running_contract_for_images_between_its_owner_and_the_node),
        TEST(a_slot_holds_one_service_until_that_stops),
        TEST(a_version_must_fit_and_keep_its_data_key),
        TEST(an_old_description_stays_refused_while_the_owner_has_a_contract),
        TEST(a_damaged_description_does_not_stop_the_node),
        TEST(a_workload_needs_a_published_machine_and_memory_that_no_service_has),
        TEST(a_node_that_fails_its_self_test_takes_nothing),
        TEST(a_version_that_fails_leaves_the_previous_one_and_its_data),
        TEST(data_is_saved_at_a_stop_a_shutdown_and_the_end_of_the_contract),
        TEST(a_periodic_save_waits_for_tokens_and_survives_a_crash),
        TEST(a_service_whose_data_is_gone_does_not_start_empty),
        TEST(what_only_the_disk_has_survives_crashes_a_bad_version_and_a_stop),
        TEST(a_disk_without_a_stamp_or_of_another_term_is_not_used),
        TEST(outbound_calls_need_the_consent_of_the_operator),
        TEST(the_data_of_a_version_is_kept_once_it_takes_visitors),
        TEST(a_bad_version_fails_on_a_copy_while_the_old_one_serves),
        TEST(a_bad_version_gets_no_visitor_and_takes_its_changes_with_it),
        TEST(a_failing_worker_is_reported_and_refused_once_workers_have_run),
        TEST(a_release_command_runs_once_and_is_undone_by_a_crash),
        TEST(a_hung_server_is_reported_and_restarted_each_time),
        TEST(workers_and_schedules_need_no_port),
        TEST(the_log_outlives_the_node_and_is_not_readable_on_its_disk),
    };
    if (argc == 3 && strcmp(argv[2], IMAGE_TASK_ARGUMENT) == 0) return perform_task();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
