/* link: dsdn_deploy dsdn_folders dsdn_wallet --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep
 --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up
 --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=dsdn_engine_genesis --wrap=follower_away --wrap=follower_behind
 --wrap=remote_open --wrap=workers_add --wrap=waker_wait --wrap=dsdn_carry_wait
 */
/* An account pays for a server's locked nights, a bucket, a file and a service until it is empty.  The real
 * clients write through the reducers.  Each day's forecasts are then compared with what has happened, and the
 * invoice with the tokens that are gone.  DSDN_SHOW=1 prints the forecasts. */
#include "tests/support/holders_rig.h"

#include "products/storage/client/backup/costs.h"
#include "products/storage/client/backup/enrol.h"
#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "client/money/funds.h"
#include "client/money/rent.h"
#include "client/wallet/history.h"
#include "roles/book/queries.h"

enum { OWNER = BOB, SPACE = 10, SERVER, DAYS_MAX = 500, SYNC_EVERY_DAYS = 3, CONTRACT_DAYS = 4 };
#define PUBLIC_RENT 66666666

struct story {
    uint64_t tokens, lock_days;
    int64_t storage_price;
    uint64_t service_per_day;
    size_t steady_bytes, nightly_bytes;
};

static struct {
    struct story story;
    struct path homes[PEOPLE], genesis;
    uint64_t start_ms, empty_ms; /* of the first night, and of the first payment that failed */
    uint32_t day;
    struct told {
        uint64_t by_owner, by_server, by_gateway, kept_until;
        bool warned;
    } days[DAYS_MAX];
} y;

static const int family[] = {OWNER, SPACE, SERVER};

static void become(int person)
{
    y.homes[person] = sub(&rig.home, person == OWNER ? "owner" : "server");
    (void)mkdir(y.homes[person].text, 0700);
    rig.options.home = y.homes[person].text;
    rig_become(person);
    *rig.notices = 0;
}

/* ---- commands ---- */

struct command {
    struct client_space *space;
    struct folders folders;
    struct folder_bucket bucket;
};

static int on_wait(void *space, struct dsdn_error *error)
{
    return client_space_wait(space, error);
}

static int on_turn(void *space, struct dsdn_error *error)
{
    return client_space_turn(space, error);
}

static int on_flush(void *space, struct dsdn_error *error)
{
    return client_space_flush(space, error);
}

static int on_fund(void *space, uint64_t bytes, uint64_t files, const struct bucket_settings *settings,
                   struct dsdn_error *error)
{
    return client_space_fund(space, &(struct space_need){bytes, files, bucket_copies(settings), settings},
                             error);
}

static void on_event(void *space, const struct folder_event *event)
{
    (void)space, (void)event;
}

static void on_progress(void *space, uint64_t done, uint64_t total)
{
    (void)space, (void)done, (void)total;
}

static char *no_variable(const char *name)
{
    (void)name;
    return NULL;
}

static void begin(struct command *c, int person, bool writes)
{
    *c = (struct command){.space = NULL};
    become(person);
    succeeds(client_space_open(rig.client, &(struct client_space_options){.writes = writes}, &c->space,
                               no_error()));
    succeeds(client_bucket_settings("web", false, NULL, 0, &c->bucket.settings, no_error()));
    c->bucket.settings.keep_ms = DAY_MS;
    c->folders = (struct folders){
        .space = c->space->space,
        .key = &c->space->key,
        .home = rig.options.home,
        .host = {c->space, on_wait, on_turn, on_fund, on_flush, on_event, on_progress, NULL}};
}

static int put(struct command *c, const char *address, size_t len)
{
    struct folder_place place = {.bucket = NULL};
    uint8_t *bytes = malloc(len);
    if (!bytes) abort();
    memset(bytes, (int)y.day, len);
    int rc = folder_resolve(&c->folders, address, FOLDER_NEW, &place, no_error());
    if (!rc)
        rc = folder_send_bytes(&c->folders, (struct dsdn_view){bytes, len}, "", &place, &c->bucket,
                               no_error());
    folder_release(&place);
    free(bytes);
    return rc;
}

static int take_snapshot(struct command *c)
{
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    struct locked_snapshot locked;
    struct bucket *b = NULL;
    uint64_t expired, lock_ms = y.story.lock_days * DAY_MS;
    int rc;
    backup_name_write(chain.time_ms, (struct backup_label){lock_ms, true}, name);
    CLIENT_SPACE_AWAIT(rc, c->space, &rig.error, space_find(c->space->space, "web", &b, no_error()));
    if (!rc) rc = client_snapshot_lock(c->space, b, name, lock_ms / 1000, no_variable, &locked, no_error());
    if (!rc) rc = backup_delete_expired(&c->folders, b, &expired, no_error());
    if (!rc) client_space_tidy(c->space);
    if (!rc) backup_tell_costs(c->space, b, "web", true, false);
    bucket_release(b);
    return rc;
}

static void end(struct command *c, int rc)
{
    if (rc) fails(INCOMPLETE, "tokens", rc);
    if (rc && !y.empty_ms) y.empty_ms = chain.time_ms;
    client_rent_warn(rig.client);
    client_space_close(c->space);
}

static void back_up(void)
{
    struct command c;
    begin(&c, SERVER, true);
    backup_choose_layout(c.space, !y.day, true, &c.bucket);
    int rc = y.day ? DSDN_OK : put(&c, "dsdn://web/archive", y.story.steady_bytes);
    if (!rc) rc = put(&c, "dsdn://web/database", y.story.nightly_bytes);
    end(&c, rc ? rc : take_snapshot(&c));
    assert_lacks(rig.notices, "deleted earlier");
    y.days[y.day].warned = strstr(rig.notices, "[warning]") != NULL;
}

static void sync_notes(void)
{
    struct command c;
    begin(&c, OWNER, true);
    int rc = put(&c, "dsdn://web/notes", 5000);
    if (!rc) rc = folder_finish(&c.folders, no_error());
    if (!rc) client_space_tidy(c.space);
    end(&c, rc);
}

static uint64_t told_empty(void)
{
    struct forecast f;
    client_forecast_open(&f, rig.client, dsdn_public_key(rig.client), false);
    forecast_close(&f);
    return f.empty_ms;
}

/* A gateway for the server's space would report what that remote says. */
static void note_forecasts(struct told *told)
{
    struct command c;
    become(OWNER);
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    const struct dsdn_funds funds = client_funds(rig.client);
    const uint64_t backups_until = client_rent_outlook(rig.client, rig_key(SERVER)).deletion_ms;
    told->by_owner = told_empty();
    told->kept_until = funds.deletion_ms;
    succeeds(agent_end(rig.client, DSDN_OK));
    begin(&c, SERVER, false);
    told->by_server = told_empty();
    told->by_gateway = remote_dates(c.space->remote).funded_ms;
    assert_int_equal(client_funds(rig.client).deletion_ms, backups_until);
    client_space_close(c.space);
    if (getenv("DSDN_SHOW"))
        printf("day %u: balance %.3f, fees %.4f\n", y.day, (double)chain_balance(&chain, OWNER) / TOKEN,
               (double)funds.fees_per_day / TOKEN);
}

/* ---- the service's node ---- */

static void serve(void)
{
    static const uint8_t zero[32];
    const struct dsdn_state *s = rig_state();
    const struct dsdn_table *contracts = &s->tables[dsdn_TABLE_contract];
    rig_event(NODE_0, dsdn_EVENT_node_heartbeat, &(struct dsdn_ev_node_heartbeat){rig_key(NODE_0), 0, zero});
    for (uint32_t row = 0; row < contracts->row_end; row++) {
        const struct dsdn_row_contract k = *dsdn_contract_at(s, row);
        if (!dsdn_table_live(contracts, row) || k.state == DSDN_CONTRACT_RUNNING || !k.escrow) continue;
        rig_event(NODE_0, dsdn_EVENT_contract_collected, &(struct dsdn_ev_contract_collected){k.contract});
        uint32_t receipt = receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN);
        receipt_sign(&chain, receipt);
        gives(OK, receipt_claim(&chain, NODE_0, receipt, NULL));
    }
    if (!y.empty_ms && dsdn_zero32(dsdn_renewal_at(s, 0)->contract)) y.empty_ms = chain.time_ms;
}

static void deploy(void)
{
    static const uint8_t zero[32];
    const struct dsdn_amount price = {0, CONTRACT_DAYS * y.story.service_per_day};
    rig_event(NODE_0, dsdn_EVENT_offer_posted,
              &(struct dsdn_ev_offer_posted){
                  .id = zero, .slots = 1, .hours = 1, .price = price, .expiry = chain.time_ms + HOUR_MS});
    rig_event(OWNER, dsdn_EVENT_renewal_set,
              &(struct dsdn_ev_renewal_set){.id = zero,
                                            .limit = {0, 1000 * TOKEN},
                                            .price = price,
                                            .slots = 1,
                                            .hours = 1,
                                            .contract = zero});
    rig_pass(MINUTE_MS);
}

/* ---- the invoice ---- */

/* A contract's windows last a day, so that one heartbeat a day serves it. */
static void set_parameters(struct chain *c)
{
    chain_set(c, "clock_step_ms", NEVER_LATE);
    chain_set(c, "liveness_timeout_ms", NEVER_LATE);
    chain_set(c, "contract_hour_ms", CONTRACT_DAYS * DAY_MS);
    chain_set(c, "storage_price", y.story.storage_price);
    chain_set(c, "row_deposit", TOKEN / 100);
    chain_set(c, "row_fee", TOKEN / 100);
    chain_set(c, "rent_grace_ms", 30 * DAY_MS);
    chain_set(c, "gas_price_min", 8);
    chain_set(c, "stake_min_reguler", 0);
}

/* The replay needs the rows that were put there by hand. */
INSTEAD(int, dsdn_engine_genesis, (struct dsdn_engine * engine, const uint8_t *bytes, size_t len, ERROR))
{
    int rc = __real_dsdn_engine_genesis(engine, bytes, len, why);
    if (rc || !y.start_ms) return rc;
    struct chain replay = {.log.engine = engine, .time_ms = T0};
    replay.keys[ALICE] = chain.keys[ALICE];
    set_parameters(&replay);
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        dsdn_node_ring(chain_state(&replay), chain_node(&replay, rig_key(node), 1, 0, DSDN_NODE_ACTIVE));
        dsdn_state_settle(chain_state(&replay));
    }
    return DSDN_OK;
}

/* All that is not spent: balances, unused rent, deposits, and what waits for the service's node. */
static uint64_t unspent(void)
{
    const struct dsdn_state *s = rig_state();
    const struct dsdn_table *contracts = &s->tables[dsdn_TABLE_contract],
                            *receipts = &s->tables[dsdn_TABLE_receipt];
    uint64_t sum = 0;
    for (size_t i = 0; i < sizeof family / sizeof *family; i++) {
        struct dsdn_lease_now lease;
        sum += chain_balance(&chain, family[i]);
        if (dsdn_rent_lease(s, rig_key(family[i]), dsdn_head(s)->time_ms, &lease))
            sum += lease.left + dsdn_lease_at(s, dsdn_lease_find(s, rig_key(family[i])))->deposits;
    }
    for (uint32_t row = 0; row < contracts->row_end; row++)
        if (dsdn_table_live(contracts, row)) sum += dsdn_contract_at(s, row)->escrow;
    for (uint32_t row = 0; row < receipts->row_end; row++)
        if (dsdn_table_live(receipts, row)) sum += dsdn_receipt_at(s, row)->reward;
    return sum;
}

static void expect_invoice(uint64_t from_ms, uint64_t spent)
{
    static struct printed p;
    char total[64];
    const uint64_t next = dsdn_head(rig_state())->sequence;
    const struct wallet_log log = {rig_store(), rig.home.text, 0, next, next, NULL};
    struct statement m = {
        .type = STATEMENT_INVOICE, .is_period = true, .start_ms = from_ms, .end_ms = chain.time_ms + DAY_MS};
    memcpy(m.owner, rig_key(OWNER), 32);
    succeeds(dsdn_store_sync(rig_store(), no_error()));
    succeeds(wallet_statement(&log, &m, no_error()));
    assert_int_equal(m.part_cnt, 2);
    dsdn_text_init(&p.json, 1 << 24, 0);
    dsdn_text_open(&p.json, '{');
    FILE *text = fopen(sub(&rig.home, "invoice").text, "we");
    report_statement(&(struct report){.out = text, .json = &p.json}, &m);
    assert_int_equal(fclose(text), 0);
    (void)snprintf(total, sizeof total, "\"total\":{\"amount\":\"%llu\"", (unsigned long long)spent);
    assert_has(strstr(p.json.bytes, "grand_totals"), total);
    assert_has(strstr(p.json.bytes, "grand_totals"), "compute");
    printed_free(&p);
    statement_free(&m);
}

/* ---- the year ---- */

static void open_network(void)
{
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    dsdn_engine_observe(chain.log.engine, NULL, NULL);
    set_parameters(&chain);
    for (int node = NODE_0; node < NODE_0 + NODES; node++) rig_transfer(ALICE, rig_key(node), 200 * TOKEN);
    rig_transfer(OWNER, rig_key(DAVE), (1000 - y.story.tokens) * TOKEN);
    rent_workers(&chain);
    rig_pass(100 * DAY_MS);
    y.genesis = sub(&rig.home, "genesis.json");
    rig.options.genesis_file = y.genesis.text;
    rig.on_turn = holders_turn;
    rig.options.timeout_s = 600;
}

static void set_up_owner(void)
{
    static struct file file;
    struct enrolled_server server;
    bool is_new;
    become(OWNER);
    gives(OK, rent_pay(&chain, OWNER, OWNER,
                       dsdn_rent_cost(rig_state(), UINT64_C(3) * DSDN_RENT_LEAST, 60 * DAY_MS / 1000)));
    file_store(&chain, &file, OWNER, 1, 3);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    succeeds(
        agent_end(rig.client, backup_enrol(rig.client, "web", 500 * TOKEN, &server, &is_new, no_error())));
    bucket_space_key(&chain.keys[OWNER], 0, &chain.keys[SPACE]);
    bucket_space_key(&chain.keys[OWNER], server.space, &chain.keys[SERVER]);
    become(SERVER);
    succeeds(client_server_mark_home(rig.options.home, rig_key(SERVER), "web", no_error()));
    deploy();
}

/* Timers start a night at some time within an hour. */
static void pass_day(void)
{
    chain_at(&chain, y.start_ms + y.day * DAY_MS + y.day * 37 % 60 * MINUTE_MS);
    serve();
    back_up();
    if (y.day % SYNC_EVERY_DAYS == 0) sync_notes();
    rig_pass((2 + y.day * 7 % 20) * HOUR_MS);
    holders_clean_up();
    note_forecasts(&y.days[y.day]);
}

static bool has_lost_data(void)
{
    for (size_t i = 0; i < sizeof family / sizeof *family; i++)
        if (dsdn_rent_ended(rig_state(), rig_key(family[i]))) return true;
    return false;
}

static uint64_t day_of(uint64_t time_ms)
{
    return (time_ms - y.start_ms) / DAY_MS;
}

static void show_forecasts(uint64_t empty_day, uint64_t deletion_day)
{
    for (uint32_t day = 0; day < empty_day && getenv("DSDN_SHOW"); day++)
        printf(
            "day %u: empty on day %u, by the owner %u, by the gateway %u; deleted on day %u, by the owner %u\n",
            day, (unsigned)empty_day, (unsigned)day_of(y.days[day].by_owner),
            (unsigned)day_of(y.days[day].by_gateway), (unsigned)deletion_day,
            (unsigned)day_of(y.days[day].kept_until));
}

static void check_forecasts(uint64_t empty_day, uint64_t deletion_day)
{
    for (uint32_t day = 0; day < empty_day; day++) {
        const struct told *told = &y.days[day];
        assert_int_equal(told->by_server, told->by_owner);
        if (day + 40 < empty_day) assert_false(told->warned);
        if (day + 20 > empty_day) assert_true(told->warned);
        if (day < 3) continue; /* until use is steady */
        assert_in_range(day_of(told->by_owner), empty_day - empty_day / 10, empty_day + empty_day / 10);
        assert_in_range(day_of(told->by_gateway), empty_day - empty_day / 10, empty_day + empty_day / 10);
        assert_in_range(day_of(told->kept_until), deletion_day - deletion_day / 10,
                        deletion_day + deletion_day / 10);
    }
}

static void live(struct story story)
{
    memset(&y, 0, sizeof y);
    y.story = story;
    open_network();
    const uint64_t opening = chain_balance(&chain, OWNER), from_ms = chain.time_ms;
    set_up_owner();
    for (y.start_ms = chain.time_ms; !y.empty_ms; y.day++) {
        assert_true(y.day < DAYS_MAX);
        pass_day();
    }
    /* What is too little for a night would still pay the rent of a small file for years. */
    uint64_t rest = 0;
    for (; !has_lost_data(); rig_pass(DAY_MS)) {
        serve();
        const uint64_t available = dsdn_payer_available(rig_state(), rig_key(OWNER), chain.time_ms);
        if (available) rig_transfer(OWNER, rig_key(DAVE), available);
        rest += available;
    }
    show_forecasts(day_of(y.empty_ms), day_of(chain.time_ms));
    expect_invoice(from_ms, opening - rest - unspent());
    check_forecasts(day_of(y.empty_ms), day_of(chain.time_ms));
}

static void a_year_at_public_prices(void **unused)
{
    (void)unused;
    live((struct story){.tokens = 62,
                        .lock_days = 30,
                        .storage_price = PUBLIC_RENT,
                        .service_per_day = TOKEN / 20,
                        .steady_bytes = 1 << 20,
                        .nightly_bytes = 20000});
}

/* The price stands in for 150 times the data. */
static void a_year_in_which_rent_outweighs_fees(void **unused)
{
    (void)unused;
    live((struct story){.tokens = 450,
                        .lock_days = 14,
                        .storage_price = INT64_C(150) * PUBLIC_RENT,
                        .service_per_day = TOKEN / 10,
                        .steady_bytes = 20 << 20,
                        .nightly_bytes = 300000});
}

static int close_all(void **unused)
{
    holders_free();
    return rig_end(unused);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_year_at_public_prices, close_all),
        cmocka_unit_test_teardown(a_year_in_which_rent_outweighs_fees, close_all)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
