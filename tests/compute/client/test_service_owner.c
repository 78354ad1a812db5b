/* link: dsdn_deploy dsdn_wallet --wrap=agent_open_transfers --wrap=dsdn_client_fetch --wrap=dsdn_client_push
 --wrap=client_probe_nodes
 --wrap=client_probe_refuses --wrap=client_upload_for_workload --wrap=dsdn_program_load
 --wrap=dsdn_program_check_processor
 --wrap=dsdn_program_run --wrap=dsdn_program_end
 --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open
 --wrap=follower_close --wrap=follower_address
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
 --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* The nodes, contracts and tokens of a service, as its owner's client handles them; against the reducers. */
#include "tests/support/workload_rig.h"

#include "products/compute/client/deploy/service/contact.h"
#include "products/compute/client/work/privacy.h"
#include "roles/book/book.h"
#include "views/address.h"

enum { SLOT_PRICE = TOKEN / 20, HOURS = 48, SLOT_MB = 512, COMMIT_FEE = TOKEN / 1000 };

static struct owned shop, blog;
static struct slot_plan plan;

static void init(struct owned *s, const char *name)
{
    succeeds(owned_init(s, rig.client, &(struct deploy_options){.name = name}, no_error()));
    s->deployment.intent.type = INTENT_SERVICE;
    s->deployment.spec = intent_compile(s->deployment.intent);
    s->version = (struct service_version){
        .manifest_len = 1, .memory_mb = SLOT_MB, .max_price = TOKEN, .hours = HOURS, .save_s = 60};
    s->commit_fee = COMMIT_FEE;
    for (int i = 0; i < NODES; i++) owned_set_health(s, rig_key(NODE_0 + i), SLOT_ANSWERS);
    owned_remember(s, false);
}

/* Each node is dearer than the one before, and all operators are recommended. */
static int set_up_market(void **unused)
{
    int rc = set_up(unused);
    for (int i = 0; i < NODES; i++) {
        struct dsdn_ev_worker_declared e = rent_worker(&chain, NODE_0 + i);
        const struct dsdn_ev_offer_posted offer = {.id = e.node_id,
                                                   .images = 1,
                                                   .slots = 4,
                                                   .hours = DSDN_BOOK_HOURS_MAX,
                                                   .price = {0, (uint64_t)(i + 1) * SLOT_PRICE},
                                                   .expiry = chain.time_ms + 2 * HOUR_MS};
        e.images = 1;
        e.memory_mb = SLOT_MB;
        rig_event(NODE_0 + i, dsdn_EVENT_worker_declared, &e);
        rig_event(NODE_0 + i, dsdn_EVENT_offer_posted, &offer);
        recommend(i, true);
    }
    init(&shop, "shop");
    init(&blog, "blog");
    return rc;
}

static uint64_t tokens(void)
{
    return dsdn_chain_spendable(rig_state(), rig_key(BOB), chain.time_ms);
}

/* ---- contracts ---- */

static void place(struct owned *s)
{
    succeeds(owned_choose(s, &plan, no_error()));
    succeeds(owned_buy(s, &plan, no_error()));
    s->listed = s->recorded = s->deployment.service;
    succeeds(owned_cancel_unlisted(s, no_error()));
}

static uint32_t hours_left(const struct owned *s)
{
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    uint32_t sum = 0;
    for (uint32_t i = owned_contracts(s, contracts); i--;) sum += owned_hours_left(s, &contracts[i]);
    return sum;
}

static void a_service_pays_for_and_cancels_only_its_own_contracts(void **unused)
{
    const uint64_t before = tokens(), hourly = 3 * (uint64_t)SLOT_PRICE, fees = 8 * (uint64_t)ROW_FEE;
    (void)unused;
    place(&shop);
    place(&blog);
    assert_int_equal(before - tokens(), hourly * 2 * HOURS + fees);
    shop.listed.place_cnt = 0;
    succeeds(owned_cancel_unlisted(&shop, no_error()));
    assert_int_equal(before - tokens(), hourly * (HOURS + 1) + fees);
    assert_int_equal(hours_left(&shop), 2);
    assert_int_equal(hours_left(&blog), 2 * HOURS);
}

static void the_contracts_of_a_killed_command_are_used_and_longer_ones_replace_them(void **unused)
{
    (void)unused;
    place(&shop);
    const uint64_t before = tokens();
    init(&shop, "shop");
    place(&shop);
    assert_true(tokens() == before && shop.listed.place_cnt == 2);
    shop.days = 5;
    place(&shop);
    assert_int_equal(hours_left(&shop), 2 * (5 * 24 + 1));
    assert_int_equal(shop.deployment.ends_ms, chain.time_ms + 5 * DAY_MS);
}

static void no_remedy_is_advised_while_another_command_changes_the_service(void **unused)
{
    static const char advice[] = "`dsdn service renew shop` cancels what is not in use";
    int lock;
    (void)unused;
    succeeds(owned_choose(&shop, &plan, no_error()));
    succeeds(owned_buy(&shop, &plan, no_error()));
    succeeds(agent_lock_file(rig.client, CLIENT_SERVICE_NOTES "/.shop.lock", false, &lock, no_error()));
    services_warn(rig.client);
    assert_lacks(rig.notices, "service renew shop");
    close(lock);
    services_warn(rig.client);
    assert_has(rig.notices, advice);
}

static void later_commands_keep_to_the_named_nodes(void **unused)
{
    struct privacy named = {.on = (const char *[]){hex_of(rig_key(NODE_0 + 2), 16)}, .on_cnt = 1};
    (void)unused;
    shop.options.privacy = &named;
    for (int round = 0; round < 2; round++) {
        place(&shop);
        assert_true(shop.listed.place_cnt == 1 && owned_lists(&shop.listed, rig_key(NODE_0 + 2)));
        shop.options.privacy = NULL;
    }
    assert_has(rig.notices, "has no standby");
}

static void a_plan_needs_memory_a_fair_price_consent_and_tokens(void **unused)
{
    (void)unused;
    blog.version.max_price = SLOT_PRICE - 1;
    fails(INCOMPLETE, "raise `max_price`", owned_choose(&blog, &plan, no_error()));
    blog.version.memory_mb++;
    fails(INCOMPLETE, "lower `memory`", owned_choose(&blog, &plan, no_error()));
    rig_transfer(BOB, rig_key(ALICE), tokens() - 10 * TOKEN);
    succeeds(owned_choose(&shop, &plan, no_error()));
    assert_in_range(plan.cost, 4 * TOKEN, 5 * TOKEN);
    assert_true(rig.price.amount >= plan.cost + owned_data_need(&shop));
    rig.declines = true;
    fails(INTERRUPTED, "", owned_choose(&shop, &plan, no_error()));
    rig_transfer(BOB, rig_key(ALICE), 9 * TOKEN);
    fails(INCOMPLETE, "no contract was bought", owned_choose(&shop, &plan, no_error()));
}

/* ---- the account of /data ---- */

static void the_nodes_get_few_tokens_at_a_time(void **unused)
{
    const uint64_t gas = UINT64_C(16) * COMMIT_FEE;
    (void)unused;
    shop.unattended = true;
    succeeds(owned_fund_data(&shop, no_error()));
    assert_int_equal(owned_data_balance(&shop), gas);
    chain.keys[FILE_OWNER] = shop.data_key;
    rig_transfer(FILE_OWNER, rig_key(ALICE), gas);
    succeeds(owned_fund_data(&shop, no_error()));
    assert_int_equal(owned_data_balance(&shop), 0);
    rig_pass(DAY_MS);
    succeeds(owned_fund_data(&shop, no_error()));
    assert_int_equal(owned_data_balance(&shop), gas);
}

static void the_default_limit_pays_for_a_save_a_minute_only_without_a_standby(void **unused)
{
    const uint64_t every_minute = UINT64_C(30) * 24 * 60 * (shop.commit_fee = TOKEN / 20);
    (void)unused;
    shop.version.default_saves = 1;
    succeeds(owned_choose(&shop, &plan, no_error()));
    assert_in_range(owned_wanted_limit(&shop, true), 2 * every_minute / 15, every_minute / 4);
    shop.version.default_saves = 0;
    assert_in_range(owned_wanted_limit(&shop, true), every_minute, 2 * every_minute);
    shop.version.default_saves = 1;
    shop.version.max_price = SLOT_PRICE; /* only one node is so cheap */
    succeeds(owned_choose(&shop, &plan, no_error()));
    assert_in_range(owned_wanted_limit(&shop, true), every_minute, 2 * every_minute);
}

static void a_refund_leaves_the_data_and_its_rent_unless_it_is_to_delete_them(void **unused)
{
    struct file head, own;
    struct bucket_id id;
    (void)unused;
    chain.keys[FILE_OWNER] = shop.data_key;
    succeeds(owned_fund_data(&shop, no_error()));
    bucket_id_of(&shop.data_key, SERVICE_BUCKET, &id);
    file_make(&head, FILE_OWNER, 1);
    memcpy(head.id, id.head, 32);
    gives(OK, file_declare(&chain, &head, 1));
    chain.nonces[BOB] = nonce_of(BOB);
    file_store(&chain, &own, BOB, 2, 1);
    gives(OK, rent_pay(&chain, BOB, FILE_OWNER, TOKEN - 1)); /* setting the payer has paid one unit */
    const uint64_t before = tokens() + owned_data_balance(&shop);
    succeeds(owned_refund_data(&shop, false, no_error()));
    assert_true(owned_has_data(&shop));
    assert_in_range(tokens(), before - COMMIT_FEE, before);
    succeeds(owned_refund_data(&shop, true, no_error()));
    assert_false(owned_has_data(&shop));
    assert_in_range(tokens(), before + TOKEN - COMMIT_FEE, before + TOKEN);
    assert_int_not_equal(client_quote_object(rig.client, own.id), DSDN_NO_ROW);
    shop.deployed = true;
    fails(NOT_FOUND, "starts it with an empty one", owned_prepare(&shop, no_error()));
}

static void an_outdated_network_gets_the_rent_of_the_data_in_advance(void **unused)
{
    struct file head;
    struct bucket_id id;
    (void)unused;
    chain.keys[FILE_OWNER] = shop.data_key;
    rig_transfer(BOB, shop.data_key.public_key, TOKEN);
    chain_set(&chain, "storage_price", PRICE);
    gives(OK, rent_pay(&chain, ALICE, FILE_OWNER, 10 * DAY_MS / SECOND_MS));
    bucket_id_of(&shop.data_key, SERVICE_BUCKET, &id);
    file_make(&head, FILE_OWNER, 1);
    memcpy(head.id, id.head, 32);
    gives(OK, file_declare(&chain, &head, 1));
    assert_int_equal(file_place(&chain, &head), 1);
    dsdn_sys_head_edit(rig_state(), 0)->version = DSDN_PROTOCOL(6, 0, 0);
    dsdn_state_settle(rig_state());
    assert_true(owned_data_end(&shop) < chain.time_ms + 11 * DAY_MS);
    fails(USAGE, "must upgrade", owned_fund_data(&shop, no_error()));
    succeeds(owned_pay_data_rent(&shop, no_error()));
    assert_in_range(owned_data_end(&shop), chain.time_ms + 60 * DAY_MS, chain.time_ms + 68 * DAY_MS);
    assert_int_equal(owned_data_limit(&shop), 0);
}

/* ---- what the node is told; the test plays it ---- */

static struct service_description *received;
static struct service_status reported;
static bool is_old; /* it does not answer SERVICE_CALLS */

/* The link to the node is a pair of sockets. */
__typeof__(follower_address) __wrap_follower_address;
bool __wrap_follower_address(const struct follower *follower, const uint8_t node[32], char *address, size_t cap)
{
    (void)follower, (void)node;
    return snprintf(address, cap, "node.invalid:1") > 0;
}

static void on_request(void *self, struct mux_stream *s)
{
    uint8_t response[SERVICE_STATUS_MAX];
    struct dsdn_view body;
    (void)self;
    if (!mux_is_finished(s)) return;
    body.len = mux_peek(s, &body.bytes);
    if (body.len)
        succeeds(service_description_open(body, chain.log.genesis.hash, &chain.keys[NODE_0], &received,
                                          no_error()));
    mux_consume(s, body.len);
    (void)mux_write(s, response, service_status_encode(&reported, response));
    mux_close(s);
    rig.ticks += HOUR_MS;
}

static struct dsdn_view calls_response;

static void on_stream(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t len)
{
    assert_true(len == 32 + (kind == SERVICE_CALLS ? strlen(shop.version.outbound) : 0));
    assert_true(dsdn_equal32(head, shop.id));
    if (kind != SERVICE_CALLS) {
        mux_watch(s, on_request, self);
    } else if (is_old) {
        mux_reset(s, MUX_REFUSED, "this node does not know the request");
    } else {
        (void)mux_write(s, calls_response.bytes, calls_response.len);
        mux_close(s);
    }
}

static int with_node(int (*step)(struct contact *c, struct dsdn_error *error))
{
    struct contact c;
    int pair[2];
    succeeds(contact_open(&c, &shop, no_error()));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    const struct mux_link_options options = {.loop = &c.loop, .accept = on_stream};
    struct mux_link *far_end = mux_link_over(&options, pair[1], false);
    memcpy(c.links[0].node, rig_key(NODE_0), 32);
    c.links[c.link_cnt++].link = mux_link_over(&options, pair[0], true);
    int rc = step(&c, no_error());
    mux_link_close(far_end);
    return contact_close(&c, rc);
}

static void the_node_gets_a_newer_description_and_is_awaited_at_the_end(void **unused)
{
    struct dsdn_sign_key data_key;
    (void)unused;
    shop.deployment.intent.priority = INTENT_LOW;
    place(&shop);
    reported.probe = (struct service_probe){.role = SERVICE_LEAVING, .generation = chain.time_ms + HOUR_MS};
    succeeds(with_node(contact_announce));
    assert_true(received->has_body && received->header.generation > reported.probe.generation);
    assert_false(received->body.is_public || received->body.creates_data);
    dsdn_sign_key_from_seed(&data_key, received->body.data_seed);
    assert_memory_equal(data_key.public_key, shop.data_key.public_key, 32);
    service_description_free(received);
    fails(INCOMPLETE, "has not finished saving", with_node(contact_await_end));
    reported.probe.role = SERVICE_ENDED;
    succeeds(with_node(contact_await_end));
}

static enum slot_calls verdict;

static int check_node(struct contact *c, struct dsdn_error *error)
{
    return contact_check_node(c, rig_key(NODE_0), &verdict, error);
}

static void only_a_node_that_says_so_allows_calls(void **unused)
{
    static const struct {
        const char *response; /* NULL: the node is of release 0.4.0 */
        size_t len;
        enum slot_calls verdict;
    } cases[] = {{"\1", 1, SLOT_CALLS_ALLOWED},   {"\0api.test", 9, SLOT_CALLS_REFUSED},
                 {"", 0, SLOT_CALLS_UNCHECKED},    {"\2", 1, SLOT_CALLS_UNCHECKED},
                 {NULL, 0, SLOT_CALLS_UNCHECKED}};
    (void)unused;
    strcpy(shop.version.outbound, "api.test");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        calls_response = (struct dsdn_view){(const uint8_t *)cases[i].response, cases[i].len};
        is_old = !cases[i].response;
        succeeds(with_node(check_node));
        assert_int_equal(verdict, cases[i].verdict);
    }
    is_old = false;
}

/* ---- keys ---- */

static void the_nodes_of_a_record_with_an_earlier_key_count_as_holders(void **unused)
{
    struct service_listing record = {.place_cnt = 1, .order = {1}, .holder_cnt = 1, .holders = {{9}}};
    (void)unused;
    memcpy(record.places[0].node, rig_key(NODE_0), 32);
    shop.key_number = 1;
    owned_follow_holders(&shop, &record);
    shop.listed = record;
    assert_null(owned_former_holder(&shop));
    memcpy(shop.listed.places[0].node, rig_key(NODE_0 + 1), 32);
    assert_non_null(owned_former_holder(&shop));
    assert_memory_equal(owned_former_holder(&shop), rig_key(NODE_0), 32);
}

/* ---- operators ---- */

#define ON(...)                                                                                              \
    (&(struct privacy){.on = (const char *[]){__VA_ARGS__},                                                  \
                       .on_cnt = sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *)})

static int question_cnt, agreeing_cnt;

static bool answer(void *self, const char *question)
{
    (void)self;
    assert_has(question, "could read the code, the secrets and the data");
    return question_cnt++ < agreeing_cnt;
}

/* In sets of nodes or operators, each has the bit of its number. */
static unsigned places_of(const struct owned *s)
{
    unsigned set = 0;
    for (int i = 0; i < NODES; i++) set |= (unsigned)owned_lists(&s->listed, rig_key(NODE_0 + i)) << i;
    return set;
}

static unsigned successors_of(const struct owned *s)
{
    uint8_t order[32];
    unsigned set = 0;
    owned_order(s, order);
    for (uint32_t place = 0; place < SERVICE_NODES_MAX; place++) {
        const struct dsdn_row_renewal *r = service_renewal(rig_state(), order, place);
        for (int i = 0; r && i < NODES; i++)
            set |= (unsigned)dsdn_renewal_accepts(rig_state(), r, rig_key(NODE_0 + i), chain.time_ms) << i;
    }
    return set;
}

static void the_cheapest_stranger_gets_neither_the_service_nor_a_succession(void **unused)
{
    (void)unused;
    recommend_only(0);
    fails(USAGE, "`dsdn deploy --on NODE`", owned_choose(&shop, &plan, no_error()));
    recommend_only(0b110);
    place(&shop);
    assert_int_equal(places_of(&shop), 0b110);
    assert_int_equal(successors_of(&shop), 0b110);
    recommend_only(0b001); /* the renewals follow the list, and keep the present nodes */
    assert_int_equal(successors_of(&shop), 0b111);
}

static void on_protocol_7_renewals_name_the_nodes_of_the_chosen_operators(void **unused)
{
    (void)unused;
    dsdn_sys_head_edit(rig_state(), 0)->version = DSDN_PROTOCOL(7, 0, 0);
    place(&shop);
    assert_int_equal(successors_of(&shop), 0b111);
    const uint64_t nonce = nonce_of(BOB);
    succeeds(owned_cancel_unlisted(&shop, no_error()));
    assert_int_equal(nonce_of(BOB), nonce);
    recommend_only(0b011);
    succeeds(owned_cancel_unlisted(&shop, no_error()));
    assert_int_equal(successors_of(&shop), 0b011);
}

static bool is_accepted(int node)
{
    struct consent c = {.accepted = true};
    client_consent_add_answers(rig.client, &c);
    return client_consent_allows(rig.client, &c, rig_key(node));
}

static void an_answer_holds_for_other_services_private_runs_and_other_machines(void **unused)
{
    (void)unused;
    recommend_only(0);
    shop.options.ask = answer;
    question_cnt = agreeing_cnt = 0;
    fails(INTERRUPTED, "no node got the service", owned_choose(&shop, &plan, no_error()));
    assert_false(is_accepted(NODE_0));
    recommend_only(0b100);
    shop.has_declined = false;
    agreeing_cnt = 2;
    place(&shop);
    assert_int_equal(question_cnt, 2);
    assert_int_equal(places_of(&shop), 0b101);
    assert_int_equal(successors_of(&shop), 0b101);
    assert_true(is_accepted(NODE_0));
    const struct consent stored = client_consent_read(shop.version.on);
    assert_true(client_consent_allows(rig.client, &stored, rig_key(NODE_0)));
    place(&blog);
    assert_int_equal(places_of(&blog), 0b101);
    blog.options.privacy = ON("recommended");
    place(&blog);
    assert_int_equal(places_of(&blog), 0b100);
}

static void operators_are_named_by_address_or_digits(void **unused)
{
    char address[ADDRESS_TEXT_LEN], digits[17];
    (void)unused;
    dsdn_hex_encode(rig_key(OPERATOR_0 + 2), 8, digits);
    shop.options.privacy = ON("any", digits);
    fails(USAGE, "cannot be combined", owned_choose(&shop, &plan, no_error()));
    shop.options.privacy = ON("everybody");
    fails(USAGE, "--on takes", owned_choose(&shop, &plan, no_error()));
    shop.options.privacy = ON(address_text(rig_key(NODE_0), address));
    fails(NOT_FOUND, "no node or operator", owned_choose(&shop, &plan, no_error()));
    shop.options.privacy = ON(address_text(rig_key(OPERATOR_0 + 1), address), digits);
    place(&shop);
    assert_int_equal(places_of(&shop), 0b110);
    assert_int_equal(successors_of(&shop), 0b110);
}

/* As release 0.5.0 has left it. */
static void place_without_choice(void)
{
    recommend_only(0);
    shop.options.privacy = ON("any");
    place(&shop);
    assert_int_equal(successors_of(&shop), 0b111);
    shop.options.privacy = NULL;
    memset(shop.version.on, 0, sizeof shop.version.on);
    shop.deployed = true;
}

static void a_service_of_unchosen_operators_is_renewed_but_gets_nothing_new(void **unused)
{
    char address[ADDRESS_TEXT_LEN];
    (void)unused;
    place_without_choice();
    owned_warn_of_operators(&shop);
    assert_has(rig.notices, address_text(rig_key(OPERATOR_0 + 1), address));
    assert_has(rig.notices, "any node can become a successor");
    succeeds(owned_limit_renewals(&shop, no_error()));
    assert_int_equal(successors_of(&shop), 0b011);
    succeeds(owned_check_places(&shop, OWNED_NOTHING_NEW, no_error()));
    fails(USAGE, "was never chosen", owned_check_places(&shop, OWNED_NEW_CONTENT, no_error()));
    fails(USAGE, "`dsdn service renew shop --on NODE`", owned_choose(&shop, &plan, no_error()));
    recommend_only(0b100);
    shop.only_renews = true;
    place(&shop);
    assert_int_equal(places_of(&shop), 0b011);
    shop.only_renews = false;
    place(&shop);
    assert_int_equal(places_of(&shop), 0b100);
    assert_int_equal(successors_of(&shop), 0b100);
}

static void no_renewal_leads_a_new_description_to_a_node_that_is_left(void **unused)
{
    (void)unused;
    shop.deployment.intent.priority = INTENT_LOW;
    place(&shop);
    rig_pass(1000);
    shop.deployment.intent.priority = INTENT_NORMAL;
    place_without_choice(); /* the standby has the later contract */
    recommend_only(0b001);
    succeeds(owned_choose(&shop, &plan, no_error()));
    succeeds(owned_buy(&shop, &plan, no_error()));
    struct service_listing followed = shop.deployment.service;
    service_listing_follow(rig_state(), &followed);
    assert_true(shop.deployment.service.place_cnt == 1 && owned_lists(&followed, rig_key(NODE_0 + 1)));
    succeeds(owned_limit_renewals(&shop, no_error()));
    followed = shop.deployment.service;
    service_listing_follow(rig_state(), &followed);
    assert_false(owned_lists(&followed, rig_key(NODE_0 + 1)));
    assert_int_equal(successors_of(&shop), 0b001);
}

static void an_unchosen_node_gets_only_the_secrets_that_it_has(void **unused)
{
    static uint8_t stored[] = "KEY=new";
    struct service_description running = {.body.secrets = {(const uint8_t *)"KEY=old", sizeof "KEY=old"}};
    (void)unused;
    shop.deployment.intent.priority = INTENT_LOW;
    place(&shop);
    recommend_only(0);
    shop.secrets = (struct dsdn_buffer){.bytes = stored, .len = sizeof stored};
    shop.running = &running;
    succeeds(with_node(contact_announce));
    assert_string_equal((const char *)received->body.secrets.bytes, "KEY=old");
    service_description_free(received);

    /* The log has put it in the place of a lost node.  That it claims to serve proves nothing. */
    received = NULL;
    shop.recorded.place_cnt = 0;
    shop.has_live_holder = false;
    shop.generation = 0;
    reported.probe.role = SERVICE_SERVING;
    fails(USAGE, "was never chosen", with_node(contact_announce));
    assert_null(received);
    shop.only_renews = true;
    fails(INCOMPLETE, "--on", owned_choose(&shop, &plan, no_error()));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_market, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_service_pays_for_and_cancels_only_its_own_contracts),
        TEST(the_contracts_of_a_killed_command_are_used_and_longer_ones_replace_them),
        TEST(no_remedy_is_advised_while_another_command_changes_the_service),
        TEST(later_commands_keep_to_the_named_nodes),
        TEST(a_plan_needs_memory_a_fair_price_consent_and_tokens),
        TEST(the_nodes_get_few_tokens_at_a_time),
        TEST(the_default_limit_pays_for_a_save_a_minute_only_without_a_standby),
        TEST(a_refund_leaves_the_data_and_its_rent_unless_it_is_to_delete_them),
        TEST(an_outdated_network_gets_the_rent_of_the_data_in_advance),
        TEST(the_node_gets_a_newer_description_and_is_awaited_at_the_end),
        TEST(only_a_node_that_says_so_allows_calls),
        TEST(the_nodes_of_a_record_with_an_earlier_key_count_as_holders),
        TEST(the_cheapest_stranger_gets_neither_the_service_nor_a_succession),
        TEST(on_protocol_7_renewals_name_the_nodes_of_the_chosen_operators),
        TEST(an_answer_holds_for_other_services_private_runs_and_other_machines),
        TEST(operators_are_named_by_address_or_digits),
        TEST(a_service_of_unchosen_operators_is_renewed_but_gets_nothing_new),
        TEST(no_renewal_leads_a_new_description_to_a_node_that_is_left),
        TEST(an_unchosen_node_gets_only_the_secrets_that_it_has),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
