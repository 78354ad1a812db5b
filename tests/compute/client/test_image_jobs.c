/* link: dsdn_catalog dsdn_wallet --wrap=agent_open_transfers --wrap=dsdn_client_fetch --wrap=dsdn_client_push
 --wrap=client_probe_nodes
 --wrap=client_probe_refuses --wrap=client_upload_for_workload --wrap=dsdn_program_load
 --wrap=dsdn_program_check_processor
 --wrap=dsdn_program_run --wrap=dsdn_program_end
 --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open
 --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
 --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* Images as workloads, against the reducers: their limits, the life of their layers, and the way to a
 * catalog. */
#include "tests/support/workload_rig.h"

#include "products/compute/client/catalog/publish.h"
#include "products/compute/client/images/javascript.h"
#include "log/store/system/remove_tree.h"

#include <sys/stat.h>

#define OPTIONS(...) ((struct dsdn_run_options){.struct_size = sizeof(struct dsdn_run_options), __VA_ARGS__})

static struct path layer_path;
static struct dsdn_image_defaults defaults;

static struct path write_text(const char *name, const char *text)
{
    const struct path path = sub(&rig.home, name);
    succeeds(dsdn_io_write_file(&dsdn_io_system, path.text, text, strlen(text), no_error()));
    return path;
}

static int prepare(const void *mode, struct job *j, struct dsdn_error *why)
{
    int rc = client_job_limit_image(j, *(const enum dsdn_image_preference *)mode, why);
    j->image->files[0] = layer_path.text;
    j->ids.program[0] = j->image->exact;
    return rc;
}

/* The image has one layer of so many blocks. */
static int run_image(struct work_terms terms, struct dsdn_run_options options, uint8_t blocks)
{
    const struct dsdn_image_manifest manifest = {
        .entrypoint = {"true"},
        .layers = {{.hash = {blocks}, .size = blocks * DSDN_LAYER_BLOCK}},
        .layer_cnt = 1,
        .defaults = defaults};
    uint8_t *bytes;
    layer_path = write_text("layer", "x");
    assert_int_equal(truncate(layer_path.text, (off_t)manifest.layers[0].size), 0);
    succeeds(dsdn_image_manifest_write(&manifest, &bytes, &options.program_len, no_error()));
    options.program_bytes = bytes;
    int rc = run_on(terms, &options);
    free(bytes);
    return rc;
}

#define MODE(name, ...)                                                                                      \
    ((struct work_terms){.prepare_image = prepare,                                                           \
                         .self = &(enum dsdn_image_preference){DSDN_IMAGE_PREFERS_##name},                   \
                         __VA_ARGS__})
#define USUAL MODE(NONE, .auction = false)

static void declare_image_workers(void)
{
    chain.time_ms += MINUTE_MS;
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        struct dsdn_ev_worker_declared e = rent_worker(&chain, node);
        e.images = 1;
        rig_event(node, dsdn_EVENT_worker_declared, &e);
    }
}

static void assert_asks(bool exact, uint64_t seconds, uint32_t memory_mb, uint16_t cpu, uint8_t replicas)
{
    const struct dsdn_row_workload *w = workload();
    assert_true(w->kind == DSDN_WORK_IMAGE && dsdn_work_exact(w) == exact && w->cpu == cpu);
    assert_int_equal(w->steps_max, seconds * SECOND_NS);
    assert_int_equal(w->memory_mb, memory_mb);
    assert_int_equal(w->replicas, replicas);
    assert_described(exact ? "\"kind\":\"image\",\"mode\":\"exact\"" : "\"mode\":\"fast\"", NULL);
}

static void options_override_the_manifest_and_that_the_defaults(void **unused)
{
    (void)unused;
    declare_image_workers();
    succeeds(run_image(USUAL, OPTIONS(PLAIN), 1));
    assert_asks(true, 300, 512, 1, 2);
    succeeds(run_image(MODE(FAST, .auction = false), OPTIONS(.processes = 2), 1));
    assert_asks(false, 60, 512, 2, 2);
    defaults = (struct dsdn_image_defaults){DSDN_IMAGE_PREFERS_FAST, 1, 900, 3, 70};
    succeeds(run_image(USUAL, OPTIONS(PLAIN), 1));
    assert_asks(false, 70, 900, 3, 0);
    succeeds(run_image(MODE(EXACT, .auction = false),
                       OPTIONS(.steps = 200000000, .memory_mb = 2048, .nodes = 3), 1));
    assert_asks(true, 2, 2048, 1, 3);
    defaults = (struct dsdn_image_defaults){0};
}

static void a_refused_image_costs_nothing(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    uint64_t nonce = nonce_of(BOB);
    fails(INCOMPLETE, "--compute-images", run_image(USUAL, OPTIONS(PLAIN), 1));
    declare_image_workers();
    fails(USAGE, "at most --memory 2048", run_image(USUAL, OPTIONS(.memory_mb = 2049), 1));
    fails(USAGE, "at most --seconds 1800", run_image(USUAL, OPTIONS(.seconds = 1801), 1));
    fails(USAGE, "give only one", run_image(USUAL, OPTIONS(.seconds = 1, .steps = 1), 1));
    fails(USAGE, "cannot be auctioned", run_image(MODE(NONE, .auction = true), OPTIONS(PLAIN), 1));
    fails(FORMAT, "use `dsdn run`", run_image((struct work_terms){0}, OPTIONS(PLAIN), 1));
    fails(FORMAT, "use `dsdn run`", run(&OPTIONS(.program = "oci:image")));
    fails(FORMAT, "use `dsdn run`", run(PROGRAM("print(1)", .program = "a.py")));
    assert_true(nodes.upload_cnt == 0 && nonce_of(BOB) == nonce);
}

static void an_exact_result_stays_within_its_limit_and_names_its_machine(void **unused)
{
    static const uint8_t other[32] = {9};
    (void)unused;
    declare_image_workers();
    succeeds(run_image(USUAL, OPTIONS(.nodes = 1), 1));
    assign();
    const struct dsdn_row_workload w = *workload();
    struct dsdn_ev_execution_committed e = {.workload = key,
                                            .input_hash = w.input_hash,
                                            .state_root_before = w.state_root_before,
                                            .state_root_after = other,
                                            .output_hash = other,
                                            .trace_root = w.program,
                                            .instructions = w.steps_max + 1};
    assert_int_not_equal(chain_event(&chain, worker(), dsdn_EVENT_execution_committed, &e), OK);
    e.instructions--;
    e.trace_root = other;
    assert_int_not_equal(chain_event(&chain, worker(), dsdn_EVENT_execution_committed, &e), OK);
    e.trace_root = w.program;
    gives(OK, chain_event(&chain, worker(), dsdn_EVENT_execution_committed, &e));
}

static void an_image_that_fails_does_not_shorten_its_contract(void **unused)
{
    enum { HOURS = 24 };
    const uint8_t *node = rig_key(NODE_0);
    (void)unused;
    declare_image_workers();
    const struct dsdn_ev_offer_posted offer = {.id = node,
                                               .images = 1,
                                               .slots = 1,
                                               .hours = HOURS,
                                               .price = {0, TOKEN},
                                               .expiry = chain.time_ms + HOUR_MS};
    const struct dsdn_ev_order_posted order = {
        .id = node, .images = 1, .slots = 1, .hours = HOURS, .price = offer.price, .node = node};
    rig_event(NODE_0, dsdn_EVENT_offer_posted, &offer);
    rig_event(BOB, dsdn_EVENT_order_posted, &order);
    const char *contract = hex_of(dsdn_contract_at(rig_state(), 0)->contract, 64);
    succeeds(run_image(MODE(FAST, .contract = contract), OPTIONS(PLAIN), 1));
    for (unsigned try = 0; try < DSDN_WORK_TRIES; try++) {
        assign();
        rig_pass(11 * MINUTE_MS);
    }
    assert_true(workload()->state == DSDN_WORK_FAILED && workload()->tries == DSDN_WORK_TRIES);
    assert_int_equal(dsdn_contract_at(rig_state(), 0)->hours, HOURS);
}

/* The client refuses these first, so the test sends the events itself. */
static void the_rules_keep_images_from_auctions_and_ordinary_slots(void **unused)
{
    const uint8_t *node = rig_key(NODE_0);
    struct dsdn_ev_offer_posted offer = {.id = node,
                                         .programs = 1,
                                         .images = 1,
                                         .slots = 1,
                                         .hours = 1,
                                         .price = {0, TOKEN},
                                         .expiry = chain.time_ms + HOUR_MS};
    (void)unused;
    rent_workers(&chain);
    gives(DSDN_UNMET(SLOTS_COMMITTED), chain_event(&chain, NODE_0, dsdn_EVENT_offer_posted, &offer));
    offer.images = 0;
    rig_event(NODE_0, dsdn_EVENT_offer_posted, &offer);
    declare_image_workers();
    succeeds(run_image(USUAL, OPTIONS(PLAIN), 1));
    rig_event(BOB, dsdn_EVENT_order_posted,
              &(struct dsdn_ev_order_posted){
                  .id = node, .programs = 1, .slots = 1, .hours = 1, .price = offer.price, .node = node});

    const struct dsdn_row_workload w = *workload();
    struct dsdn_ev_workload_submitted e = {.workload = node,
                                           .kind = w.kind,
                                           .module = w.module,
                                           .input = w.input,
                                           .store = w.store,
                                           .program = w.program,
                                           .input_hash = w.input_hash,
                                           .state_root_before = w.state_root_before,
                                           .cpu = 2,
                                           .memory_mb = w.memory_mb,
                                           .steps_max = w.steps_max,
                                           .deadline = w.deadline};
    gives(DSDN_UNMET(WORKLOAD_SHAPE), chain_event(&chain, BOB, dsdn_EVENT_workload_submitted, &e));
    e.cpu = 1;
    e.pricing = DSDN_PRICING_AUCTION;
    gives(DSDN_UNMET(WORKLOAD_SHAPE), chain_event(&chain, BOB, dsdn_EVENT_workload_submitted, &e));
    e.pricing = DSDN_PRICING_CONTRACT;
    e.contract = dsdn_contract_at(rig_state(), 0)->contract;
    gives(DSDN_UNMET(CONTRACT_UNSUITED), chain_event(&chain, BOB, dsdn_EVENT_workload_submitted, &e));
}

/* ---- layers ---- */

static bool has_layer(uint8_t blocks)
{
    struct file f;
    file_make(&f, FILE_OWNER, blocks * DSDN_LAYER_BLOCK);
    uint32_t row = dsdn_query_object(rig_state(), rig_key(FILE_OWNER), f.id);
    return row != DSDN_NO_ROW && !dsdn_object_gone(rig_state(), dsdn_object_at(rig_state(), row));
}

static void renew_after(uint64_t days)
{
    for (; days; days--) rig_pass(DAY_MS);
    succeeds(dsdn_renew_rent(rig.client, NULL, 0, 0, NULL, no_error()));
}

static void use_layer(uint8_t blocks)
{
    succeeds(run_image(USUAL, OPTIONS(PLAIN), blocks));
    succeeds(cancel());
}

static void a_layer_stays_for_30_days_after_its_last_use(void **unused)
{
    (void)unused;
    declare_image_workers();
    use_layer(1);
    use_layer(2);
    renew_after(20);
    use_layer(2);
    renew_after(9);
    assert_true(has_layer(1) && has_layer(2));
    renew_after(2);
    assert_true(!has_layer(1) && has_layer(2));
}

static void no_cleanup_deletes_a_layer_that_a_workload_needs(void **unused)
{
    (void)unused;
    declare_image_workers();
    use_layer(1);
    renew_after(2);
    succeeds(run_image(USUAL, OPTIONS(PLAIN), 1));
    succeeds(dsdn_withdraw_rent(rig.client, 0, no_error()));
    assert_true(has_layer(1));
    succeeds(
        dsdn_remove_tree(sub(&rig.home, WORK_ACCOUNT_DIR "/used").text, no_error())); /* as in another home */
    renew_after(0);
    assert_true(has_layer(1));
    succeeds(cancel());
    use_layer(1);
    succeeds(dsdn_withdraw_rent(rig.client, 0, no_error()));
    assert_false(has_layer(1));
}

static int check_layer(const struct file *f, uint64_t size)
{
    struct dsdn_layer layer = {.size = size};
    memcpy(layer.object,
           dsdn_object_at(rig_state(), dsdn_query_object(rig_state(), rig_key(f->owner), f->id))->object, 32);
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    return agent_end(rig.client, client_layer_check(rig.client, &layer, "the base", no_error()));
}

static void a_published_layer_must_be_there(void **unused)
{
    struct file f;
    (void)unused;
    file_make(&f, ALICE, 1);
    chain.nonces[ALICE] = nonce_of(ALICE);
    chain.time_ms += HOUR_MS;
    gives(OK, file_declare(&chain, &f, 1));
    fails(INCOMPLETE, "has no live copy", check_layer(&f, FILE_SIZE));
    file_place(&chain, &f);
    succeeds(check_layer(&f, FILE_SIZE));
    fails(INCOMPLETE, "another size", check_layer(&f, FILE_SIZE + 1));
    rig_event(ALICE, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = f.id});
    fails(INCOMPLETE, "no longer stored", check_layer(&f, FILE_SIZE));
}

/* ---- catalogs ---- */

static void a_delegation_leads_to_the_catalog_of_another_account(void **unused)
{
    static const uint8_t catalog[32] = {7};
    uint8_t found[32];
    (void)unused;
    fails(USAGE, "has no catalog", catalog_delegate(rig.client, NULL, rig_key(CAROL), no_error()));
    rig_event(CAROL, dsdn_EVENT_object_declared,
              &(struct dsdn_ev_object_declared){
                  .object = dsdn_catalog_pointer, .owner = rig_key(CAROL), .rf = 1, .manifest = catalog});
    assert_false(dsdn_catalog_locate(rig_state(), rig_key(BOB), found));
    chain_set(&chain, "storage_price", 1000000);
    succeeds(catalog_delegate(rig.client, NULL, rig_key(CAROL), no_error()));
    for (int days = 0; days < 400; days += 10) rig_pass(10 * DAY_MS); /* it needs no rent */
    assert_true(dsdn_catalog_locate(rig_state(), rig_key(BOB), found) && dsdn_equal32(found, catalog));
    succeeds(catalog_delegate(rig.client, NULL, rig_key(BOB), no_error()));
    assert_false(dsdn_catalog_locate(rig_state(), rig_key(BOB), found));
}

/* ---- JavaScript ---- */

static void a_script_takes_only_the_files_that_it_imports(void **unused)
{
    static const char *const expected[] = {"src/main.mjs", "src/a.js", "data.json", "package.json"};
    struct word_list names = {0};
    char root[PATH_MAX];
    (void)unused;
    assert_false(mkdir(sub(&rig.home, "app").text, 0700) || mkdir(sub(&rig.home, "app/src").text, 0700));
    (void)write_text("app/package.json", "{}");
    (void)write_text("app/data.json", "{}");
    (void)write_text("app/src/secret.js", "1");
    (void)write_text("app/src/a.js", "require('./absent'); require('../data'); import('./main.mjs')");
    const struct path script =
        write_text("app/src/main.mjs", "import a from \"./a.js\"\n // require('./secret')\nf('./secret.js')");
    succeeds(javascript_list_files(script.text, root, &names, no_error()));
    assert_int_equal(names.cnt, 4);
    for (size_t i = 0; i < 4; i++) assert_string_equal(names.items[i], expected[i]);
    (void)write_text("application.js", "1");
    (void)write_text("app/src/a.js", "require('../../application')");
    fails(USAGE, "outside its project", javascript_list_files(script.text, root, &names, no_error()));
    word_list_free(&names);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(options_override_the_manifest_and_that_the_defaults),
        TEST(a_refused_image_costs_nothing),
        TEST(an_exact_result_stays_within_its_limit_and_names_its_machine),
        TEST(an_image_that_fails_does_not_shorten_its_contract),
        TEST(the_rules_keep_images_from_auctions_and_ordinary_slots),
        TEST(a_layer_stays_for_30_days_after_its_last_use),
        TEST(no_cleanup_deletes_a_layer_that_a_workload_needs),
        TEST(a_published_layer_must_be_there),
        TEST(a_delegation_leads_to_the_catalog_of_another_account),
        TEST(a_script_takes_only_the_files_that_it_imports),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
